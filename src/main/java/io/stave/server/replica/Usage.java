package io.stave.server.replica;

import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.service.Command;
import io.stave.server.service.Key;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.State;
import io.stave.server.service.State.Write;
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
 * The bytes of keys and values in namespaces that may only have so many. What expires is noticed when it is counted
 * from the beginning, now and then. All but {@link #recount}, {@link #requireRoom} and {@link #arrive} is for the
 * thread that writes, which holds this as a lock.
 */
final class Usage {

    private static final class Counter {
        private final Namespace namespace;
        private final long limit;
        private final AtomicLong used = new AtomicLong();

        /** Bytes of long values that lie on the disk, and are no key's value yet. */
        private final AtomicLong arriving = new AtomicLong();

        Counter(Namespace namespace, long limit) {
            this.namespace = namespace;
            this.limit = limit;
        }
    }

    /** A long value on its way through a log: how many of its bytes have come, and when the last did. */
    private record Passing(Key key, long bytes, long last) {}

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long LONGEST_BETWEEN_COUNTS = 600 * SECOND;
    private static final long LONGEST_BETWEEN_PIECES = 600 * SECOND;

    private final List<Counter> counters;

    /** Which part of the limits holds here: the others are for other shards. */
    private volatile double share = 1;

    private volatile boolean refused;

    /** By the ids of their chunks. */
    private final Map<Long, Passing> passing = new HashMap<>();

    /** Whether somebody counts, who alone uses what follows: when it was done last, and when it may be again. */
    private final AtomicBoolean counting = new AtomicBoolean();

    private long counted = System.nanoTime();
    private long next = counted;

    /** Limits these namespaces to so many bytes; what they have is known after {@link #count}. */
    Usage(Map<Namespace, Long> limits) {
        this.counters = limits.entrySet().stream()
                .map(limit -> new Counter(limit.getKey(), limit.getValue()))
                .collect(Collectors.toCollection(ArrayList::new));
    }

    boolean isLimited() {
        return !counters.isEmpty();
    }

    private @Nullable Counter of(Key key) {
        for (Counter counter : counters) {
            byte[] prefix = counter.namespace.prefix();
            byte[] stored = key.stored();
            if (stored.length >= prefix.length && Arrays.equals(stored, 0, prefix.length, prefix, 0, prefix.length)) {
                return counter;
            }
        }
        return null;
    }

    /** {@return the same figures, to try what would become of them} */
    synchronized Usage copy() {
        Usage copy = new Usage(Map.of());
        copy.share = share;
        for (Counter counter : counters) {
            Counter same = new Counter(counter.namespace, counter.limit);
            same.used.set(counter.used.get());
            copy.counters.add(same);
        }
        return copy;
    }

    /** Whether a command may change how much a limited namespace has. */
    boolean concerns(Command command) {
        return of(command.key()) != null || command instanceof Command.Copy copy && of(copy.to()) != null;
    }

    /**
     * Refuses a value that is about to arrive if its namespace could not have it. This waits for nobody, and the write
     * itself is judged again.
     *
     * @param before the value of the key now
     */
    void requireRoom(Key key, @Nullable Value before, long length) {
        Counter counter = of(key);
        if (counter != null) {
            requireRoom(counter, key.stored().length + length - bytes(key, before), counter.arriving.get());
        }
    }

    private void requireRoom(Counter counter, long change, long arriving) {
        long limit = (long) (counter.limit * share);
        if (change > 0 && counter.used.get() + arriving + change > limit) {
            refused = true;
            throw new ServiceException(
                    Reason.QUOTA_EXCEEDED,
                    "the namespace " + counter.namespace + " may have " + limit + " bytes"
                            + (share < 1 ? " in this shard" : "") + ", has " + counter.used
                            + (arriving == 0 ? "" : " and " + arriving + " that are being uploaded")
                            + ", and this needs "
                            + change + " more; delete something first");
        }
    }

    /**
     * Counts bytes of a long value that are about to lie on the disk, or with a negative number no longer do.
     *
     * @param before the value of the key when this one began to arrive
     * @throws ServiceException if they are more than the namespace may have; then they do not count
     */
    void arrive(Key key, @Nullable Value before, long bytes) {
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
     * Follows long values that pass through a log, before it has the command: what has come counts as arriving until it
     * is the value of its key, or is dropped.
     *
     * @throws ServiceException if it is more than the namespace may have
     */
    synchronized void pass(Command command, Function<Key, @Nullable Value> values) {
        if (command instanceof Command.AddChunk chunk) {
            long bytes = (long) chunk.number() * Value.CHUNK_LENGTH + chunk.piece().length;
            Passing before = passing.get(chunk.id());
            arrive(chunk.key(), values.apply(chunk.key()), bytes - (before == null ? 0 : before.bytes));
            passing.put(chunk.id(), new Passing(chunk.key(), bytes, System.nanoTime()));
        } else if (command instanceof Command.DropChunks drop) {
            forget(passing.remove(drop.id()));
        } else if (command instanceof Command.Put put && put.chunks() != null) {
            forget(passing.remove(put.chunks().id()));
        }
    }

    private void forget(@Nullable Passing passed) {
        if (passed != null) {
            arrive(passed.key, null, -passed.bytes);
        }
    }

    /** Another node may lead by now, and this one not hear what becomes of what it has followed. */
    private synchronized void forgetLost(long now) {
        passing.values().removeIf(value -> {
            boolean lost = now - value.last > LONGEST_BETWEEN_PIECES;
            if (lost) {
                forget(value);
            }
            return lost;
        });
    }

    /** Notes by how much a write that takes the place of a value changes what its namespace has. */
    @Nullable
    Counter measure(Write write, State state) {
        Counter counter = of(write.key);
        if (counter != null) {
            write.change = bytes(write.key, write.value) - bytes(write.key, state.get(write.key));
        }
        return counter;
    }

    /** Counts writes that were measured. */
    void add(List<Write> writes) {
        for (Write write : writes) {
            Counter counter = write.change == 0 ? null : of(write.key);
            if (counter != null) {
                counter.used.addAndGet(write.change);
            }
        }
    }

    /**
     * Measures and counts a write.
     *
     * @throws ServiceException if the namespace would have more than it may
     */
    void add(Write write, State state) {
        Counter counter = measure(write, state);
        if (counter == null) {
            return;
        }
        requireRoom(counter, write.change, 0);
        counter.used.addAndGet(write.change);
    }

    /** Takes back what was counted for a write that does not take place. */
    void remove(Write write) {
        Counter counter = write.change == 0 ? null : of(write.key);
        if (counter != null) {
            counter.used.addAndGet(-write.change);
        }
    }

    private static long bytes(Key key, @Nullable Value value) {
        return value == null ? 0 : key.stored().length + value.length();
    }

    /** Takes note that somebody was refused who has only tried. */
    synchronized void refused() {
        refused = true;
    }

    /** Whether a write was refused since the last call: something may have expired that is still counted. */
    private synchronized boolean hasRefused() {
        boolean since = refused;
        refused = false;
        return since;
    }

    /**
     * Counts all again if that may show that something has expired: every ten minutes, and soon after a refusal, for a
     * cache would else be full of it; also after a division. Takes no more than a tenth of the time. To be called once
     * a second.
     */
    void recount(Stave store, Slots slots) {
        if (!isLimited() || !counting.compareAndSet(false, true)) {
            return;
        }
        try {
            long began = System.nanoTime();
            forgetLost(began);
            if (began - next >= 0
                    && (hasRefused() || share != share(slots) || began - counted > LONGEST_BETWEEN_COUNTS)) {
                count(store, slots);
                counted = System.nanoTime();
                next = counted + 9 * (counted - began);
            }
        } finally {
            counting.set(false);
        }
    }

    private static double share(Slots slots) {
        return (double) slots.count() / Slots.COUNT;
    }

    /** Counts all in these slots from the beginning, while writes go on. They have their part of the limits. */
    void count(Stave store, Slots slots) {
        share = share(slots);
        List<Long> before;
        Snapshot snapshot;
        synchronized (this) {
            snapshot = store.snapshot();
            before = counters.stream().map(counter -> counter.used.get()).toList();
        }
        try (snapshot) {
            for (int i = 0; i < before.size(); i++) {
                Counter counter = counters.get(i);
                long bytes = 0;
                try (Range.Cursor<Entry> entries =
                        snapshot.prefix(counter.namespace.prefix()).entries()) {
                    while (entries.hasNext()) {
                        Entry entry = entries.next();
                        if (!slots.has(Key.ofStored(entry.key()))) {
                            continue;
                        }
                        Value value = StoredForm.decode(ByteBuffer.wrap(entry.value()), entry.version());
                        bytes += entry.key().length + value.length();
                    }
                }
                synchronized (this) {
                    counter.used.addAndGet(bytes - before.get(i));
                }
            }
        }
    }
}
