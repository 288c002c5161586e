package io.stave.engine.format.hint;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.ByteBuffer;

/** An open hint file, and the identity that seeds its checksums. Every failure is a {@link BadHintException}. */
record HintInput(ReadableFile file, StoreId storeId, long segmentId) {

    ByteBuffer read(long from, int length) throws BadHintException {
        ByteBuffer bytes = HintFormat.allocate(length);
        fill(bytes, from);
        return bytes;
    }

    void fill(ByteBuffer bytes, long from) throws BadHintException {
        try {
            file.read(bytes, from);
        } catch (IOException e) {
            throw new BadHintException(file.name(), "it cannot be read", e);
        }
        if (bytes.hasRemaining()) {
            throw new BadHintException(file.name(), "it was truncated during the read");
        }
    }

    void verify(String what, long at, int stored, int computed) throws BadHintException {
        if (stored != computed) {
            throw new BadHintException(
                    file.name(),
                    String.format("%s at offset %d has checksum %08x and should have %08x", what, at, stored, computed),
                    at,
                    String.format("%s with checksum %08x", what, stored),
                    String.format("bytes whose checksum is %08x", computed));
        }
    }

    BadHintException bad(String reason) {
        return new BadHintException(file.name(), reason);
    }
}
