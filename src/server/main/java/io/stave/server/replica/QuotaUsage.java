package io.stave.server.replica;

import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.Command;
import io.stave.server.service.KeyState;
import io.stave.server.service.KeyState.Charge;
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
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the bytes of keys and values in namespaces with a storage quota. Expired keys stop counting when their bucket
 * of the {@link UsageTally} has passed, or at a recount. Except for {@link #recount}, {@link #requireRoom} and
 * {@link #arrive}, it is used by the writing thread, which locks this object.
 *
 * <p>After an open or a split, the usage may include keys that have expired or moved to another shard. Until the next
 * count, a write whose fate depends on those bytes is rejected as {@link Reason#BUSY}, and triggers that count.
 */
final class QuotaUsage {

    /** Where a usage comes from. A repair may have dropped keys that a stored one includes. */
    private enum Origin {
        COUNTED,
        STORED,
        /** Stored, and it has refused a write, so the next recount verifies it. */
        DISPUTED
    }

    private static final class Counter {
        private final Namespace namespace;
        private final long limit;
        private volatile UsageTally used = UsageTally.EMPTY;

        /** During a count, the writes since its snapshot. */
        private @Nullable UsageTally uncounted;

        /** Bytes of uploads that are on disk but not yet committed. */
        private final AtomicLong arriving = new AtomicLong();

        private volatile Surplus surplus = Surplus.NONE;

        /** Shared with the copies for dry runs. */
        private AtomicReference<Origin> origin = new AtomicReference<>(Origin.COUNTED);

        /** The time of the latest write, in the unit of expiries. */
        private volatile long time;

        Counter(Namespace namespace, long limit) {
            this.namespace = namespace;
            this.limit = limit;
        }

        void charge(Charge charge, long now) {
            used = used.rebased(now).plus(charge);
            if (uncounted != null) {
                uncounted = uncounted.plus(charge);
            }
        }

        /** Whether a count of the same slots could find nothing new, because no key can have expired. */
        boolean isExact(long now) {
            return origin.get() != Origin.DISPUTED && surplus.max == 0 && used.mayHaveExpired(now) == 0;
        }
    }

    /**
     * The bytes that a count right after an open or a split would not have found.
     *
     * @param credited those that writes may use already
     * @param max an upper bound
     */
    private record Surplus(long credited, long max) {
        static final Surplus NONE = new Surplus(0, 0);

        /**
         * Credits a shard in proportion to the slots that it lacks. That divides the parent's free room among the
         * shards, although with hash tags any of them may hold all the keys.
         */
        Surplus split(long used, Slots from, Slots to) {
            double share = Math.min(1, (double) to.count() / from.count());
            return new Surplus(used - (long) Math.ceil(Math.max(0, used - credited) * share), used);
        }
    }

    /** A replicated upload in progress: its bytes so far, and when the last chunk arrived. */
    private record PendingChunks(NamespacedKey key, long bytes, long last) {}

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long MAX_RECOUNT_INTERVAL_NANOS = 600 * SECOND;
    private static final long UPLOAD_TIMEOUT_NANOS = 600 * SECOND;

    /** Uncertain usage up to this size is counted during the open; clients must not wait for more. */
    static final long QUICK_COUNT_BYTES = 4L << 20;

    private final QuotaShares shares;
    private final List<Counter> counters = new ArrayList<>();

    /** The slots that determine this shard's fraction of each quota. */
    private volatile Slots ownSlots = Slots.ALL;

    /** The slots that the counters cover. */
    private volatile Slots countedSlots = Slots.ALL;

    /** Whether all slots have moved to a child, which inherits the usage as it is. */
    private volatile boolean retired;

    /** Changes whenever the counters are replaced, which outdates a running count. Guarded by this. */
    private long generation;

    /** Whether a write has run into a quota since the last recount. Shared with dry runs. */
    private final AtomicBoolean limitReached;

    /** By chunk id. */
    private final Map<Long, PendingChunks> uploads = new HashMap<>();

    /** Set during a recount. Guards the next two fields: the time of the last recount and the earliest next one. */
    private final AtomicBoolean counting = new AtomicBoolean();

    private long counted = System.nanoTime();
    private long next = counted;

    /** Tracks the namespaces that have a quota. Their usage is known after {@link #load}. */
    QuotaUsage(QuotaShares shares) {
        this(shares, new AtomicBoolean());
        shares.quotas().forEach((namespace, limit) -> counters.add(new Counter(namespace, limit)));
    }

    private QuotaUsage(QuotaShares shares, AtomicBoolean limitReached) {
        this.shares = shares;
        this.limitReached = limitReached;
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
        QuotaUsage copy = new QuotaUsage(shares, limitReached);
        copy.ownSlots = ownSlots;
        for (Counter counter : counters) {
            Counter same = new Counter(counter.namespace, counter.limit);
            same.used = counter.used;
            same.surplus = counter.surplus;
            same.time = counter.time;
            same.origin = counter.origin;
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
        Surplus surplus = counter.surplus; // read first, since a count clears it last
        UsageTally used = counter.used;
        Slots slots = ownSlots;
        long limit = slots.equals(Slots.ALL) ? counter.limit : shares.limit(counter.namespace, slots);
        if (change <= 0 || used.bytes() + arriving + change <= limit) {
            return;
        }
        long charged = Math.max(0, used.bytes() - Math.max(surplus.credited, used.surelyExpired(counter.time)));
        if (charged + arriving + change <= limit) {
            return;
        }
        counter.origin.compareAndSet(Origin.STORED, Origin.DISPUTED);
        limitReached.set(true);
        long certain = Math.min(charged, Math.max(0, used.bytes() - surplus.max));
        if (certain + arriving + change <= limit) {
            throw new ServiceException(
                    Reason.BUSY,
                    "the namespace " + counter.namespace
                            + " is near its quota and is being recounted; nothing was written, try again soon");
        }
        throw new ServiceException(
                Reason.QUOTA_EXCEEDED,
                "the namespace " + counter.namespace + " is limited to " + limit + " bytes"
                        + (limit < counter.limit ? " in this shard" : "") + ", has "
                        + (certain < charged ? "at least " : "") + certain
                        + (arriving == 0 ? "" : " and " + arriving + " that are being uploaded")
                        + ", and this needs "
                        + change + " more; " + (change > limit ? "" : "delete something first, or ") + "raise --quota");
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
    void measure(Write write, KeyState state) {
        Counter counter = of(write.key);
        if (counter != null) {
            counter.time = write.time;
            Value old = state.get(write.key);
            write.charge =
                    new Charge(bytes(write.key, old), expiry(old), bytes(write.key, write.value), expiry(write.value));
        }
    }

    private Counter counterOf(Write measured) {
        return Objects.requireNonNull(of(measured.key));
    }

    /** Charges writes that have been measured. */
    void add(List<Write> writes) {
        for (Write write : writes) {
            if (write.charge != null) {
                counterOf(write).charge(write.charge, write.time);
            }
        }
    }

    /**
     * Measures and charges a write.
     *
     * @throws ServiceException if the quota would be exceeded
     */
    void add(Write write, KeyState state) {
        measure(write, state);
        Charge charge = write.charge;
        if (charge != null) {
            Counter counter = counterOf(write);
            requireRoom(counter, charge.newBytes() - charge.oldBytes(), 0);
            counter.charge(charge, write.time);
        }
    }

    /** Records that a namespace has no keys left. */
    synchronized void emptied(Namespace namespace) {
        for (Counter counter : counters) {
            if (counter.namespace.equals(namespace)) {
                generation++;
                counter.used = UsageTally.EMPTY;
                counter.surplus = Surplus.NONE;
                counter.origin.set(Origin.COUNTED);
            }
        }
    }

    /** Releases the charge of a write that is rolled back. */
    synchronized void remove(Write write) {
        if (write.charge != null) {
            counterOf(write).charge(write.charge.reversed(), write.time);
        }
    }

    private static long expiry(@Nullable Value value) {
        return value == null ? Value.NEVER : value.expiry();
    }

    private static long bytes(NamespacedKey key, @Nullable Value value) {
        return value == null ? 0 : key.stored().length + value.length();
    }

    /**
     * Recounts to account for expired keys: every ten minutes, after a split, and soon after a quota is reached, since
     * a cache would otherwise stay full of expired entries. Skips namespaces whose usage is exact. Runs at most a tenth
     * of the time. Call once per second.
     */
    void recount(Stave store) {
        if (!isLimited() || !counting.compareAndSet(false, true)) {
            return;
        }
        try {
            long began = System.nanoTime();
            expireUploads(began);
            boolean due = !ownSlots.equals(countedSlots)
                    || (began - next >= 0
                            && (limitReached.getAndSet(false) || began - counted > MAX_RECOUNT_INTERVAL_NANOS));
            if (due && !retired) {
                count(store, false);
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
        retired = false;
        ownSlots = slots;
        if (stored == null
                || !counters.stream().allMatch(counter -> stored.tallies().containsKey(counter.namespace))
                || (!stored.slots().equals(slots) && stored.slots().count() == 0)) {
            count(store);
            return;
        }
        ownSlots = stored.slots();
        countedSlots = stored.slots();
        try (Snapshot snapshot = store.snapshot()) {
            long now = snapshot.time().toEpochMilli();
            for (Counter counter : counters) {
                UsageTally used = stored.tallies().getOrDefault(counter.namespace, UsageTally.EMPTY);
                counter.used = used;
                counter.time = now;
                counter.origin.set(Origin.STORED);
                counter.surplus = new Surplus(used.surelyExpired(now), used.mayHaveExpired(now));
            }
        }
        share();
        restrictTo(slots);
        if (!retired
                && stored.totalBytes() <= QUICK_COUNT_BYTES
                && counters.stream().anyMatch(counter -> counter.surplus.max > counter.surplus.credited)) {
            count(store);
        }
    }

    /** Scales the quotas to the slots that this shard has, if a split has changed them. */
    synchronized void restrictTo(Slots slots) {
        retired = slots.count() == 0;
        if (!retired && !slots.equals(ownSlots)) {
            share();
            generation++;
            counters.forEach(counter -> counter.surplus = counter.surplus.split(counter.used.bytes(), ownSlots, slots));
            ownSlots = slots;
        }
    }

    /** {@return the usage for other shards' {@link QuotaShares}; null if it includes keys that have moved} */
    QuotaShares.@Nullable Report report() {
        Slots slots = countedSlots;
        return isLimited() && !retired && slots.equals(ownSlots) ? report(slots, counter -> counter.used) : null;
    }

    private void share() {
        QuotaShares.Report report = report();
        if (report != null) {
            shares.report(report);
        }
    }

    private QuotaShares.Report report(Slots slots, Function<Counter, UsageTally> tallies) {
        Map<Namespace, Long> bytes = new HashMap<>();
        for (Counter counter : counters) {
            UsageTally used = tallies.apply(counter);
            bytes.put(counter.namespace, used.bytes() - used.surelyExpired(counter.time));
        }
        return new QuotaShares.Report(slots, bytes);
    }

    /** {@return the usage to store, including writes that are measured but not yet charged} */
    synchronized StoredUsage toStored(List<Write> uncharged) {
        QuotaUsage charged = uncharged.isEmpty() ? this : copy();
        charged.add(uncharged);
        Map<Namespace, UsageTally> tallies = new HashMap<>();
        charged.counters.forEach(counter -> tallies.put(counter.namespace, counter.used));
        return new StoredUsage(countedSlots, tallies);
    }

    /** Recounts this shard's keys without blocking writes. */
    void count(Stave store) {
        count(store, true);
    }

    private void count(Stave store, boolean all) {
        long started;
        Slots slots;
        Snapshot snapshot;
        List<Counter> due;
        synchronized (this) {
            snapshot = store.snapshot();
            started = ++generation;
            slots = ownSlots;
            long now = snapshot.time().toEpochMilli();
            due = counters.stream()
                    .filter(counter -> all || !slots.equals(countedSlots) || !counter.isExact(now))
                    .toList();
            due.forEach(counter -> counter.uncounted = UsageTally.startingAt(now));
        }
        List<UsageTally> found;
        try (snapshot) {
            found = due.stream()
                    .map(counter -> scan(snapshot, counter.namespace, slots))
                    .toList();
        }
        synchronized (this) {
            if (generation == started) {
                if (due.size() == counters.size()) { // first, or the room of the moved keys would be granted twice
                    shares.report(report(slots, counter -> found.get(due.indexOf(counter))));
                }
                for (int i = 0; i < found.size(); i++) {
                    Counter counter = due.get(i);
                    counter.used = found.get(i).plus(Objects.requireNonNull(counter.uncounted));
                    counter.uncounted = null;
                    counter.surplus = Surplus.NONE;
                    counter.origin.set(Origin.COUNTED);
                }
                countedSlots = slots;
            }
        }
    }

    private static UsageTally scan(Snapshot snapshot, Namespace namespace, Slots slots) {
        UsageTally tally = UsageTally.startingAt(snapshot.time().toEpochMilli());
        try (Range.Cursor<Entry> entries = snapshot.prefix(namespace.prefix()).entries()) {
            while (entries.hasNext()) {
                Entry entry = entries.next();
                if (slots.has(NamespacedKey.ofStored(entry.key()))) {
                    Value value = ValueCodec.decode(ByteBuffer.wrap(entry.value()), entry.version());
                    tally = tally.plus(entry.key().length + value.length(), value.expiry());
                }
            }
        }
        return tally;
    }
}
