package io.stave.engine.write;

import io.stave.Batch;
import io.stave.WriteOptions;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Location;
import io.stave.engine.storage.Storage;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.agrona.collections.LongArrayList;
import org.jspecify.annotations.Nullable;

/**
 * Determines the expiries of a batch's puts that have {@link WriteOptions#keepExpiry()}. Records are encoded before the
 * queue's lock is taken, so the stored expiries are only assumed here. {@link Conditions#confirm} checks them under the
 * lock, and corrects them for another attempt.
 */
final class KeptExpiries {

    /** Stands for an absent key, which behaves like one that has long expired. */
    static final long ABSENT = Long.MIN_VALUE;

    /** The expiry that a key is expected to have in the store. */
    static final class Assumption {
        final Write lookup;
        long expiry;

        private Assumption(Write lookup, long expiry) {
            this.lookup = lookup;
            this.expiry = expiry;
        }
    }

    /** {@code drops} counts the drops of the batch that came before the write. */
    private record Written(long expiry, int drops) {}

    private final Storage store;
    private final Map<ByteBuffer, Assumption> assumptions = new LinkedHashMap<>();

    KeptExpiries(Storage store) {
        this.store = store;
    }

    Collection<Assumption> assumptions() {
        return assumptions.values();
    }

    /** Returns the expiries of those puts, in their order. Times to live start at {@code now}. */
    LongArrayList resolve(Batch batch, long now) {
        LongArrayList expiries = new LongArrayList();
        Map<ByteBuffer, Written> written = new HashMap<>();
        List<Bounds> drops = new ArrayList<>();
        batch.forEach(new Batch.Visitor() {
            @Override
            public void put(ByteBuffer key, ByteBuffer value, WriteOptions options) {
                long previous = options.keepExpiry() ? previous(key) : ABSENT;
                long expiry = previous == ABSENT ? store.clock.expiry(options, now) : previous;
                if (options.keepExpiry()) {
                    expiries.addLong(expiry);
                }
                boolean expired = expiry != RecordFormat.NO_EXPIRY && expiry <= now && previous == ABSENT;
                written.put(key, new Written(expired ? ABSENT : expiry, drops.size()));
            }

            private long previous(ByteBuffer key) {
                Written last = written.get(key);
                List<Bounds> later = drops.subList(last == null ? 0 : last.drops, drops.size());
                byte[] bytes = later.isEmpty() ? null : BatchWrites.copy(key);
                if (bytes != null && later.stream().anyMatch(range -> range.contains(bytes))) {
                    return ABSENT;
                }
                return last == null ? assumptions.computeIfAbsent(key, KeptExpiries.this::assume).expiry : last.expiry;
            }

            @Override
            public void delete(ByteBuffer key) {
                written.put(key, new Written(ABSENT, drops.size()));
            }

            @Override
            public void dropRange(ByteBuffer from, @Nullable ByteBuffer to) {
                drops.add(BatchWrites.bounds(from, to));
            }

            @Override
            public void require(ByteBuffer key, long expectedVersion) {}
        });
        return expiries;
    }

    /** Reads the key's record only if the keydir says that it has an expiry. */
    private Assumption assume(ByteBuffer key) {
        KeyBytes bytes = KeyBytes.of(key);
        Write lookup = Write.lookup(bytes, store.reads.fingerprint(bytes));
        Location at = new Location();
        if (!store.reads.findWhileOpen(lookup.high, lookup.low, bytes, at)) {
            return new Assumption(lookup, ABSENT);
        } else if ((at.flags & Location.EXPIRY) == 0) {
            return new Assumption(lookup, RecordFormat.NO_EXPIRY);
        }
        lookup.observed = store.reads.points().observe(lookup.high, lookup.low, bytes, false);
        long expiry = lookup.observed == null ? ABSENT : lookup.observed.expiry();
        return new Assumption(lookup, store.clock.expired(expiry) ? ABSENT : expiry);
    }
}
