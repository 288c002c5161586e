package io.stave.engine.write;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.WriteOptions;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.storage.Storage;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Converts the entries of a batch into writes and conditions.
 *
 * @param now when all times to live start, so that equal ones expire together
 * @param drops called before the first drop of the batch, if it has one
 */
public record BatchWrites(
        Batch source, Storage store, long now, Durability durability, DropAdmission drops, LargeValues largeValues) {

    /** Decides which values become blobs. */
    public interface LargeValues {
        /** Writes a blob and returns its encoded reference, or returns null if the value belongs in its record. */
        @Nullable
        ByteBuffer stage(ByteBuffer value);
    }

    /** Returns a request that only evaluates the conditions of a batch. */
    public static WriteRequest conditionsOf(Batch batch, Storage store) {
        List<Write> conditions = new ArrayList<>();
        batch.forEach(new Batch.Visitor() {
            @Override
            public void put(ByteBuffer key, ByteBuffer value, WriteOptions options) {}

            @Override
            public void delete(ByteBuffer key) {}

            @Override
            public void dropRange(ByteBuffer from, @Nullable ByteBuffer to) {}

            @Override
            public void require(ByteBuffer key, long expectedVersion) {
                KeyBytes bytes = KeyBytes.of(key);
                conditions.add(Write.condition(bytes, store.reads.fingerprint(bytes), expectedVersion, Durability.OS));
            }
        });
        return WriteRequest.check(conditions);
    }

    void addTo(RequestContent request) {
        source.forEach(new Batch.Visitor() {
            private boolean silent;

            @Override
            public void dropRange(ByteBuffer from, @Nullable ByteBuffer to) {
                silent = request.dropped().isEmpty() ? drops.admit() : silent;
                request.add(
                        Write.drop(new Bounds(copy(from), to == null ? null : copy(to), false), silent, durability));
            }

            @Override
            public void put(ByteBuffer key, ByteBuffer value, WriteOptions options) {
                KeyBytes bytes = KeyBytes.of(key);
                ByteBuffer reference = largeValues.stage(value);
                request.add(Write.of(
                        bytes,
                        store.reads.fingerprint(bytes),
                        value,
                        reference,
                        store.clock.expiry(options, now),
                        durability));
            }

            @Override
            public void delete(ByteBuffer key) {
                KeyBytes bytes = KeyBytes.of(key);
                request.add(Write.delete(bytes, store.reads.fingerprint(bytes), Write.Condition.ALWAYS, 0, durability));
            }

            @Override
            public void require(ByteBuffer key, long expectedVersion) {
                KeyBytes bytes = KeyBytes.of(key);
                request.require(Write.condition(bytes, store.reads.fingerprint(bytes), expectedVersion, durability));
            }
        });
    }

    private static byte[] copy(ByteBuffer bound) {
        byte[] copy = new byte[bound.remaining()];
        bound.get(copy);
        return copy;
    }
}
