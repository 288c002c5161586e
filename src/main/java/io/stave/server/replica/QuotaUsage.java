package io.stave.server.replica;

import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.Command;
import io.stave.server.service.KeyState;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the bytes of keys and values in namespaces with a storage quota. Expired keys are only noticed by a periodic
 * recount. Except for {@link #recount}, {@link #requireRoom} and {@link #arrive}, it is used by the writing thread,
 * which locks this object.
 */
final class QuotaUsage {

    private static final class Counter {
        private final Namespace namespace;
        private final long limit;
        private final AtomicLong used = new AtomicLong();

        /** Bytes of uploads that are on disk but not yet committed. */
        private final AtomicLong arriving = new AtomicLong();

        /** Between a split and the next count, the part of the free room that belongs to the other shards. */
        private volatile long ceded;

        Counter(Namespace namespace, long limit) {
            this.namespace = namespace;
            this.limit = limit;
        }
    }

    /** A replicated upload in progress: its bytes so far, and when the last chunk arrived. */
    private record PendingChunks(NamespacedKey key, long bytes, long last) {}

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long MAX_RECOUNT_INTERVAL_NANOS = 600 * SECOND;
    private static final long UPLOAD_TIMEOUT_NANOS = 600 * SECOND;

    /** After a split, a store up to this size is counted while it opens; clients must not wait for a larger one. */
    static final long QUICK_COUNT_BYTES = 16L << 20;

    private final List<Counter> counters;

    /** The slots that the counters cover, which determine this shard's fraction of each quota. */
    private volatile Slots countedSlots = Slots.ALL;

    /** Changes whenever the counters are replaced, which outdates a running count. Guarded by this. */
    private long generation;

    private volatile boolean refused;

    /** By chunk id. */
    private final Map<Long, PendingChunks> uploads = new HashMap<>();

    /** Set during a recount. Guards the next two fields: the time of the last recount and the earliest next one. */
    private final AtomicBoolean counting = new AtomicBoolean();

    private long counted = System.nanoTime();
    private long next = counted;

    /** Sets the byte limits of namespaces. Their usage is known after {@link #load}. */
    QuotaUsage(Map<Namespace, Long> limits) {
        this.counters = limits.entrySet().stream()
                .map(limit -> new Counter(limit.getKey(), limit.getValue()))
                .collect(Collectors.toCollection(ArrayList::new));
    }

    boolean isLimited() {
        return !counters.isEmpty();
    }

    private @Nullable Counter of(NamespacedKey key) {
        for (Counter counter : counters) {
            byte[] prefix = counter.namespace.prefix();
            byte[] stored = key.stored();
            if (stored.length >= prefix.length && Arrays.equals(stored, 0, prefix.length, prefix, 0, prefix.length)) {
                return counter;
            }
        }
        return null;
    }

    /** {@return a copy for a dry run} */
    synchronized QuotaUsage copy() {
        QuotaUsage copy = new QuotaUsage(Map.of());
        copy.countedSlots = countedSlots;
        for (Counter counter : counters) {
            Counter same = new Counter(counter.namespace, counter.limit);
            same.used.set(counter.used.get());
            same.ceded = counter.ceded;
            copy.counters.add(same);
        }
        return copy;
    }

    /** Whether a command may change the usage of a namespace with a quota. */
    boolean concerns(Command command) {
        return of(command.key()) != null || (command instanceof Command.Copy copy && of(copy.to()) != null);
    }

    /**
     * Rejects an upload in advance if it would exceed the quota. Takes no lock; the write itself is checked again.
     *
     * @param before the key's current value
     */
    void requireRoom(NamespacedKey key, @Nullable Value before, long length) {
        Counter counter = of(key);
        if (counter != null) {
            requireRoom(counter, key.stored().length + length - bytes(key, before), counter.arriving.get());
        }
    }

    private void requireRoom(Counter counter, long change, long arriving) {
        double share = (double) countedSlots.count() / Slots.COUNT;
        long limit = (long) (counter.limit * share) - counter.ceded;
        if (change > 0 && counter.used.get() + arriving + change > limit) {
            refused = true;
            throw new ServiceException(
                    Reason.QUOTA_EXCEEDED,
                    "the namespace " + counter.namespace + " is limited to " + limit + " bytes"
                            + (limit < counter.limit ? " in this shard" : "") + ", has " + counter.used
                            + (arriving == 0 ? "" : " and " + arriving + " that are being uploaded")
                            + ", and this needs "
                            + change + " more; delete something first");
        }
    }

    /**
     * Charges upload bytes that are about to be written, or releases them if negative.
     *
     * @param before the key's value when the upload started
     * @throws ServiceException if the quota would be exceeded, in which case nothing is charged
     */
    void arrive(NamespacedKey key, @Nullable Value before, long bytes) {
        Counter counter = of(key);
        if (counter == null) {
            return;
        }
        long arriving = counter.arriving.addAndGet(bytes);
        if (bytes > 0) {
            try {
                requireRoom(counter, arriving - bytes(key, before), 0);
            } catch (ServiceException e) {
                counter.arriving.addAndGet(-bytes);
                throw e;
            }
        }
    }

    /**
     * Tracks a replicated upload before its command is proposed. Chunks stay charged until the value is committed or
     * dropped.
     *
     * @throws ServiceException if the quota would be exceeded
     */
    synchronized void trackUpload(Command command, Function<NamespacedKey, @Nullable Value> values) {
        if (command instanceof Command.AddChunk chunk) {
            long bytes = (long) chunk.number() * Value.CHUNK_LENGTH + chunk.piece().length;
            PendingChunks before = uploads.get(chunk.id());
            arrive(chunk.key(), values.apply(chunk.key()), bytes - (before == null ? 0 : before.bytes));
            uploads.put(chunk.id(), new PendingChunks(chunk.key(), bytes, System.nanoTime()));
        } else if (command instanceof Command.DropChunks drop) {
            forget(uploads.remove(drop.id()));
        } else if (command instanceof Command.Put put && put.chunks() != null) {
            forget(uploads.remove(put.chunks().id()));
        }
    }

    private void forget(@Nullable PendingChunks passed) {
        if (passed != null) {
            arrive(passed.key, null, -passed.bytes);
        }
    }

    /** Drops stale uploads. After a leader change, this node may never see how they end. */
    private synchronized void expireUploads(long now) {
        uploads.values().removeIf(value -> {
            boolean lost = now - value.last > UPLOAD_TIMEOUT_NANOS;
            if (lost) {
                forget(value);
            }
            return lost;
        });
    }

    /** Records in a write how it changes its namespace's usage. */
    @Nullable
    Counter measure(Write write, KeyState state) {
        Counter counter = of(write.key);
        if (counter != null) {
            write.change = bytes(write.key, write.value) - bytes(write.key, state.get(write.key));
        }
        return counter;
    }

    /** Charges writes that have been measured. */
    void add(List<Write> writes) {
        for (Write write : writes) {
            Counter counter = write.change == 0 ? null : of(write.key);
            if (counter != null) {
                counter.used.addAndGet(write.change);
            }
        }
    }

    /**
     * Measures and charges a write.
     *
     * @throws ServiceException if the quota would be exceeded
     */
    void add(Write write, KeyState state) {
        Counter counter = measure(write, state);
        if (counter == null) {
            return;
        }
        requireRoom(counter, write.change, 0);
        counter.used.addAndGet(write.change);
    }

    /** Releases the charge of a write that is rolled back. */
    void remove(Write write) {
        Counter counter = write.change == 0 ? null : of(write.key);
        if (counter != null) {
            counter.used.addAndGet(-write.change);
        }
    }

    private static long bytes(NamespacedKey key, @Nullable Value value) {
        return value == null ? 0 : key.stored().length + value.length();
    }

    /** Records that a dry run was rejected. */
    synchronized void refused() {
        refused = true;
    }

    /** Whether a write was rejected since the last call, possibly because expired keys are still counted. */
    private synchronized boolean hasRefused() {
        boolean since = refused;
        refused = false;
        return since;
    }

    /**
     * Recounts to account for expired keys: every ten minutes, after a split, and soon after a rejection, since a cache
     * would otherwise stay full of expired entries. Runs at most a tenth of the time. Call once per second.
     */
    void recount(Stave store, Slots slots) {
        if (!isLimited() || !counting.compareAndSet(false, true)) {
            return;
        }
        try {
            long began = System.nanoTime();
            expireUploads(began);
            boolean due = !slots.equals(countedSlots)
                    || (began - next >= 0 && (hasRefused() || began - counted > MAX_RECOUNT_INTERVAL_NANOS));
            if (due && slots.count() > 0) { // A parent without slots keeps its usage for the child to inherit.
                count(store, slots);
                counted = System.nanoTime();
                next = counted + 9 * (counted - began);
            }
        } finally {
            counting.set(false);
        }
    }

    /** Adopts the usage found in a store that was just opened, or counts it if a quota is not covered. */
    synchronized void load(Stave store, Slots slots, @Nullable StoredUsage stored) {
        generation++;
        if (stored == null
                || !counters.stream().allMatch(counter -> stored.bytes().containsKey(counter.namespace))
                || (!stored.slots().equals(slots)
                        && (stored.slots().count() == 0
                                || store.peekStats().space().liveBytes() <= QUICK_COUNT_BYTES))) {
            count(store, slots);
        } else {
            countedSlots = stored.slots();
            double lost = 1 - (double) slots.count() / Math.max(1, countedSlots.count());
            for (Counter counter : counters) {
                counter.used.set(stored.bytes().getOrDefault(counter.namespace, 0L));
                double room = (double) counter.limit * countedSlots.count() / Slots.COUNT - counter.used.get();
                counter.ceded = (long) (Math.max(0, room) * Math.max(0, lost));
            }
        }
    }

    /** {@return the usage to store, including writes that are measured but not yet charged} */
    synchronized StoredUsage toStored(List<Write> uncharged) {
        Map<Namespace, Long> bytes = new HashMap<>();
        counters.forEach(counter -> bytes.put(counter.namespace, counter.used.get()));
        for (Write write : uncharged) {
            Counter counter = write.change == 0 ? null : of(write.key);
            if (counter != null) {
                bytes.merge(counter.namespace, write.change, Long::sum);
            }
        }
        return new StoredUsage(countedSlots, bytes);
    }

    /** Recounts the keys in these slots without blocking writes, and scales the quotas to the slots' share. */
    void count(Stave store, Slots slots) {
        long started;
        List<Long> before;
        Snapshot snapshot;
        synchronized (this) {
            snapshot = store.snapshot();
            started = ++generation;
            before = counters.stream().map(counter -> counter.used.get()).toList();
        }
        long[] corrections = new long[before.size()];
        try (snapshot) {
            for (int i = 0; i < before.size(); i++) {
                Counter counter = counters.get(i);
                long bytes = 0;
                try (Range.Cursor<Entry> entries =
                        snapshot.prefix(counter.namespace.prefix()).entries()) {
                    while (entries.hasNext()) {
                        Entry entry = entries.next();
                        if (!slots.has(NamespacedKey.ofStored(entry.key()))) {
                            continue;
                        }
                        Value value = ValueCodec.decode(ByteBuffer.wrap(entry.value()), entry.version());
                        bytes += entry.key().length + value.length();
                    }
                }
                corrections[i] = bytes - before.get(i);
            }
        }
        synchronized (this) {
            if (generation == started) {
                for (int i = 0; i < corrections.length; i++) {
                    counters.get(i).used.addAndGet(corrections[i]);
                    counters.get(i).ceded = 0;
                }
                countedSlots = slots;
            }
        }
    }
}
