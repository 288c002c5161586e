package io.stave.engine.read;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.TransferBuffers;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A range of a segment that {@link ReadAhead} reads with one call: a record, or several that are close together.
 * Published records never change, so its bytes are valid for any later lookup that leads to the same location.
 */
public final class Extent {

    /** A gap of less than a page adds no page to the read. */
    private static final int MAX_GAP = 4095;

    private final Mapping mapping;
    private int from;
    private int to;
    private byte @Nullable [] bytes;

    /** Creates an empty one. */
    Extent(Mapping mapping, int offset) {
        this.mapping = mapping;
        this.from = offset;
        this.to = offset;
    }

    Mapping mapping() {
        return mapping;
    }

    int length() {
        return to - from;
    }

    /** Whether a record is close enough to be read with the same call. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean isNear(Mapping source, int offset, int length) {
        return source == mapping
                && Math.max(to, offset + length) - Math.min(from, offset)
                        <= Math.min(TransferBuffers.LONG_LENGTH, length() + MAX_GAP + length);
    }

    /** Extends this range over a record, and returns by how many bytes. */
    int extend(int offset, int length) {
        int before = length();
        from = Math.min(from, offset);
        to = Math.max(to, offset + length);
        return length() - before;
    }

    boolean isCold(ColdReads cold) {
        return cold.isCold(mapping, from, length());
    }

    void fetch(ColdReads cold) {
        bytes = cold.fetchRun(mapping, from, length());
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean contains(Mapping source, int offset, int length) {
        return source == mapping && offset >= from && length <= to - offset;
    }

    /** Returns a record within this range, or null if it should be read through the mapping. */
    byte @Nullable [] record(int offset, int length) {
        return bytes == null || length == bytes.length
                ? bytes
                : Arrays.copyOfRange(bytes, offset - from, offset - from + length);
    }
}
