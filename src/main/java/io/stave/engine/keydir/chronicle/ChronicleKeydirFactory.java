package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.KeydirFactory;
import java.util.function.Consumer;

/** Creates Chronicle Map keydirs and owns their memory. Must not be used before {@link ChronicleRequirements#check}. */
public final class ChronicleKeydirFactory implements KeydirFactory<ChronicleKeydir>, AutoCloseable {

    private final MapAllocator maps;

    /**
     * Creates a factory.
     *
     * @param retire runs a task once all current readers have left
     */
    public ChronicleKeydirFactory(Consumer<Runnable> retire) {
        this.maps = new MapAllocator(retire);
    }

    @Override
    public boolean holdsKeys() {
        return true;
    }

    @Override
    public ChronicleFiller filler() {
        return new ChronicleFiller(maps);
    }

    /** Frees all memory. The keydirs must no longer be in use. */
    @Override
    public void close() {
        maps.close();
    }
}
