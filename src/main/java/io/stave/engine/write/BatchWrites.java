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
import org.agrona.collections.LongArrayList;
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

        /** Announces that the same values follow again, so that their blobs are reused. */
        default void rewind() {}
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
        largeValues.rewind();
        source.forEach(new Batch.Visitor() {
            private boolean silent;
            private @Nullable LongArrayList keptExpiries;
            private int kept;

            @Override
            public void dropRange(ByteBuffer from, @Nullable ByteBuffer to) {
                silent = request.dropped().isEmpty() ? drops.admit() : silent;
                request.add(Write.drop(bounds(from, to), silent, durability));
            }

            @Override
            public void put(ByteBuffer key, ByteBuffer value, WriteOptions options) {
                KeyBytes bytes = KeyBytes.of(key);
                ByteBuffer reference = largeValues.stage(value);
                // Before the fingerprint, which lasts only until this thread hashes another key.
                long expiry = options.keepExpiry() ? nextKeptExpiry() : store.clock.expiry(options, now);
                request.add(Write.of(bytes, store.reads.fingerprint(bytes), value, reference, expiry, durability));
            }

            private long nextKeptExpiry() {
                if (keptExpiries == null) {
                    keptExpiries = request.keptExpiries(store).resolve(source, now);
                }
                return keptExpiries.getLong(kept++);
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

    static Bounds bounds(ByteBuffer from, @Nullable ByteBuffer to) {
        return new Bounds(copy(from), to == null ? null : copy(to), false);
    }

    static byte[] copy(ByteBuffer bytes) {
        byte[] copy = new byte[bytes.remaining()];
        bytes.get(bytes.position(), copy);
        return copy;
    }
}
