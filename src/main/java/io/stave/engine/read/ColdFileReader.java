package io.stave.engine.read;

import io.stave.engine.io.ColdReader;
import io.stave.engine.io.Mapping;
import java.nio.ByteBuffer;

/**
 * Applies {@link ColdReads} to mapped files other than segments. It keeps its own statistics, since hints are often
 * cached when records are not. Thread-safe.
 */
public final class ColdFileReader implements ColdReader {

    private final ColdReads cold = new ColdReads();

    @Override
    public boolean read(Mapping mapping, ByteBuffer target, int offset) {
        return cold.isCold(mapping, offset, target.remaining()) && cold.read(mapping, target, offset);
    }

    /** Whether many of the calling thread's recent reads were cold. */
    public boolean isOftenCold() {
        return cold.isOftenCold();
    }
}
