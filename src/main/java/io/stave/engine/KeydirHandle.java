package io.stave.engine;

import io.stave.Keydir;
import io.stave.KeydirUnavailableException;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactMaker;
import io.stave.engine.keydir.KeydirMaker;
import io.stave.engine.keydir.chronicle.ChronicleMaker;
import io.stave.engine.keydir.chronicle.ChronicleRequirements;
import java.util.function.Consumer;

/**
 * Creates keydirs of the kind that the options ask for, and owns their memory. A table that was replaced is freed when
 * {@code retire} tells that no reader is left in it, all others by {@link #close}.
 */
final class KeydirHandle {

    private final KeydirMaker<?> maker;
    private final Runnable close;

    private KeydirHandle(KeydirMaker<?> maker, Runnable close) {
        this.maker = maker;
        this.close = close;
    }

    /** Creates a handle; {@link #check} must have passed. */
    static KeydirHandle of(Keydir kind, StoreDirectory directory, Consumer<Runnable> retire) {
        return kind == Keydir.CHRONICLE ? chronicle(retire) : compact(directory, retire);
    }

    private static KeydirHandle compact(StoreDirectory directory, Consumer<Runnable> retire) {
        KeydirMemory memory = new KeydirMemory(directory, retire);
        return new KeydirHandle(new CompactMaker(memory), memory::close);
    }

    /** The only place that uses classes of the Chronicle library, which are loaded when this runs. */
    private static KeydirHandle chronicle(Consumer<Runnable> retire) {
        ChronicleMaker maker = new ChronicleMaker(retire);
        return new KeydirHandle(maker, maker::close);
    }

    /**
     * Checks whether this JVM can run such a keydir, before any file is touched.
     *
     * @throws KeydirUnavailableException if not
     */
    static void check(Keydir kind) {
        if (kind == Keydir.CHRONICLE) {
            ChronicleRequirements.check();
        }
    }

    KeydirMaker<?> maker() {
        return maker;
    }

    /** Frees all memory; no keydir of this handle may be used any more. */
    void close() {
        close.run();
    }
}
