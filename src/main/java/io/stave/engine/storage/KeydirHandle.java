package io.stave.engine.storage;

import io.stave.Keydir;
import io.stave.KeydirUnavailableException;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactKeydirFactory;
import io.stave.engine.keydir.KeydirFactory;
import io.stave.engine.keydir.chronicle.ChronicleKeydirFactory;
import io.stave.engine.keydir.chronicle.ChronicleRequirements;
import java.util.function.Consumer;

/**
 * Creates the keydir implementation that the options select, and owns its off-heap memory. A hash table that a resize
 * has replaced is freed once no reader can still be using it, and all others by {@link #close}.
 */
public final class KeydirHandle {

    private final KeydirFactory<?> factory;
    private final Runnable close;

    private KeydirHandle(KeydirFactory<?> maker, Runnable close) {
        this.factory = maker;
        this.close = close;
    }

    /** Creates a handle. {@link #check} must have passed. */
    static KeydirHandle of(Keydir kind, StoreDirectory directory, Consumer<Runnable> retire) {
        return kind == Keydir.CHRONICLE ? chronicle(retire) : compact(directory, retire);
    }

    private static KeydirHandle compact(StoreDirectory directory, Consumer<Runnable> retire) {
        KeydirMemory memory = new KeydirMemory(directory, retire);
        return new KeydirHandle(new CompactKeydirFactory(memory), memory::close);
    }

    /** A separate method, so that the optional Chronicle classes are loaded only when it runs. */
    private static KeydirHandle chronicle(Consumer<Runnable> retire) {
        ChronicleKeydirFactory maker = new ChronicleKeydirFactory(retire);
        return new KeydirHandle(maker, maker::close);
    }

    /**
     * Checks, before any file is touched, that this JVM supports the keydir type.
     *
     * @throws KeydirUnavailableException if it does not
     */
    public static void check(Keydir kind) {
        if (kind == Keydir.CHRONICLE) {
            ChronicleRequirements.check();
        }
    }

    KeydirFactory<?> factory() {
        return factory;
    }

    /** Frees all memory. The keydirs must no longer be in use. */
    void close() {
        close.run();
    }
}
