package io.stave.engine.io;

import java.nio.ByteBuffer;

/** Reads from a mapped file with a system call where a page fault would be costly. */
@FunctionalInterface
public interface ColdReader {

    /** Always leaves the read to the mapping, whose readahead suits sequential access. */
    ColdReader NEVER = (mapping, target, offset) -> false;

    /** Fills {@code target}, or returns false if the caller should copy from the mapping. */
    boolean read(Mapping mapping, ByteBuffer target, int offset);
}
