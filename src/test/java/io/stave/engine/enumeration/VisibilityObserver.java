package io.stave.engine.enumeration;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.lock.LockOrder;
import io.stave.engine.model.ModelValue;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Reads the store before each disk operation of a synced write. Whatever is visible then must survive a crash (I2). */
final class VisibilityObserver {

    private final Supplier<Map<Integer, ModelValue>> visible;
    private final Supplier<Map<Integer, ModelValue>> crashContents;

    /** The writing thread; operations of other threads are ignored. */
    private @Nullable Thread watched;

    private Map<Integer, ModelValue> before = Map.of();
    private @Nullable Throwable seenTooEarly;

    /**
     * Creates an observer.
     *
     * @param visible the store's visible contents
     * @param crashContents its contents if all unsynced data were lost
     */
    VisibilityObserver(Supplier<Map<Integer, ModelValue>> visible, Supplier<Map<Integer, ModelValue>> crashContents) {
        this.visible = visible;
        this.crashContents = crashContents;
    }

    /** Called before a synced write, when all earlier writes are durable. */
    void begin() {
        before = visible.get();
        watched = Thread.currentThread();
    }

    /** Called before each disk modification; always returns true. */
    boolean observe() {
        if (Thread.currentThread() == watched) {
            int[] held = LockOrder.suspend(); // this plays other threads
            try {
                Map<Integer, ModelValue> seen = visible.get();
                if (!seen.equals(before)) {
                    assertEquals(crashContents.get(), seen);
                }
            } catch (RuntimeException | Error e) {
                seenTooEarly = e; // not thrown here: the store would treat it as a disk failure
            } finally {
                LockOrder.resume(held);
            }
        }
        return true;
    }

    /** Called when the write is acknowledged. */
    void end() {
        watched = null;
        if (seenTooEarly != null) {
            throw new AssertionError("a write was visible before it was durable", seenTooEarly);
        }
    }
}
