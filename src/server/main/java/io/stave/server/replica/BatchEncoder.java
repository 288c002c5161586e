package io.stave.server.replica;

import io.stave.Batch;
import io.stave.WriteOptions;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.time.Instant;

/** Encodes the writes of an {@link ApplyBatch} as a store batch, reusing its buffers across batches. */
final class BatchEncoder {

    private static final int INITIAL_LENGTH = 4096;

    private final int maxRetainedBytes;
    private Batch batch = new Batch();
    private ByteBuffer bytes = ByteBuffer.allocate(INITIAL_LENGTH);

    BatchEncoder(int maxRetainedBytes) {
        this.maxRetainedBytes = maxRetainedBytes;
    }

    /** {@return a batch that is valid until the next call} */
    Batch encode(ApplyBatch applyBatch) {
        batch.clear();
        for (Write write : applyBatch.writes()) {
            if (applyBatch.isReplaced(write)) {
                continue;
            }
            if (write.value == null) {
                batch.delete(write.key.stored());
            } else if (write.key.isPlain()) {
                batch.put(write.key.stored(), write.value.bytes());
            } else {
                batch.put(ByteBuffer.wrap(write.key.stored()), encode(write.value), expiring(write.value.expiry()));
            }
        }
        return batch;
    }

    private static WriteOptions expiring(long expiry) {
        return expiry == Value.NEVER
                ? WriteOptions.defaults()
                : WriteOptions.defaults().expiry(Instant.ofEpochMilli(expiry));
    }

    private ByteBuffer encode(Value value) {
        int length = value.bytes().length + ValueCodec.MAX_OVERHEAD;
        if (length > bytes.capacity()) {
            bytes = ByteBuffer.allocate(Math.max(length, 2 * bytes.capacity()));
        }
        bytes.clear();
        // The version is still 0 if the store assigns it.
        ValueCodec.encode(value, value.version(), bytes);
        return bytes.flip();
    }

    /** Drops oversized buffers once the store has applied the batch. */
    void taken() {
        if (batch.bytes() > maxRetainedBytes) {
            batch = new Batch();
            bytes = ByteBuffer.allocate(INITIAL_LENGTH);
        }
    }
}
