package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.KeydirMaker;
import java.util.function.Consumer;

/**
 * Creates keydirs of Chronicle Maps, and owns their memory. To be used only after {@link ChronicleRequirements#check}.
 *
 * @since 0.1
 */
public final class ChronicleMaker implements KeydirMaker<ChronicleKeydir>, AutoCloseable {

    private final Maps maps;

    /**
     * Creates a maker.
     *
     * @param retire runs its argument when every present reader has left
     */
    public ChronicleMaker(Consumer<Runnable> retire) {
        this.maps = new Maps(retire);
    }

    @Override
    public boolean holdsKeys() {
        return true;
    }

    @Override
    public ChronicleFiller filler() {
        return new ChronicleFiller(maps);
    }

    /** Frees all memory; the keydirs must not be used any more. */
    @Override
    public void close() {
        maps.close();
    }
}
