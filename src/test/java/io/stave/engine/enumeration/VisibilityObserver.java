package io.stave.engine.enumeration;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.model.ModelValue;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Reads the store before each disk operation of a synced write. Whatever is visible then must survive a crash (I2). */
final class VisibilityObserver {

    private final Supplier<Map<Integer, ModelValue>> visible;
    private final Supplier<Map<Integer, ModelValue>> leftByACrash;

    /** The thread that writes; others do things of their own. */
    private @Nullable Thread watched;

    private Map<Integer, ModelValue> before = Map.of();
    private @Nullable Throwable seenTooEarly;

    /**
     * A watch.
     *
     * @param visible what the store shows
     * @param leftByACrash what it would show if all were lost that was not forced
     */
    VisibilityObserver(Supplier<Map<Integer, ModelValue>> visible, Supplier<Map<Integer, ModelValue>> leftByACrash) {
        this.visible = visible;
        this.leftByACrash = leftByACrash;
    }

    /** A write begins that will be forced; all before it is durable. */
    void begin() {
        before = visible.get();
        watched = Thread.currentThread();
    }

    /** The disk is about to be changed; returns true. */
    boolean look() {
        if (Thread.currentThread() == watched) {
            try {
                Map<Integer, ModelValue> seen = visible.get();
                if (!seen.equals(before)) {
                    assertEquals(leftByACrash.get(), seen);
                }
            } catch (RuntimeException | Error e) {
                seenTooEarly = e; // not thrown from here: the store would take it for a failure of its disk
            }
        }
        return true;
    }

    /** The write was acknowledged. */
    void end() {
        watched = null;
        if (seenTooEarly != null) {
            throw new AssertionError("seen before it was durable", seenTooEarly);
        }
    }
}
