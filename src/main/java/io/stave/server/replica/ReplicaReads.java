package io.stave.server.replica;

import io.stave.CheckpointReport;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreHealth;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.service.Command;
import io.stave.server.service.HandOff;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Download;
import io.stave.server.service.KeyValueService.Page;
import io.stave.server.service.Namespace;
import io.stave.server.service.Offspring;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceException.Reason;
import io.stave.server.service.Slots;
import io.stave.server.service.Transaction;
import io.stave.server.service.Transaction.Outcome;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The reading half of a {@link Replica}, and what tidies up behind it; any thread may call it. */
abstract class ReplicaReads {

    private static final Usage UNLIMITED = new Usage(Map.of());

    final Log log;
    final LongValues longValues;

    /**
     * Held to write by whoever brings a batch to the store, to read by who needs several keys as they were together.
     */
    final ReadWriteLock batches = new ReentrantReadWriteLock();

    /** The store was found to have nothing beside these slots; null if nobody has looked. */
    private volatile @Nullable Slots cleaned;

    ReplicaReads(Log log, Executor workers) {
        this.log = log;
        this.longValues = new LongValues(this::store, log, workers);
    }

    /** The store as it is now; it may be another one later. */
    abstract Stave store();

    /** {@return how far it is, and whose keys it has} */
    public abstract ReplicaState state();

    /** The store was opened, and may have what was given away. */
    void opened() {
        cleaned = slots().equals(Slots.ALL) ? slots() : null;
    }

    /** {@return the slots whose keys it has} */
    public Slots slots() {
        return state().slots();
    }

    /** {@return the time of the log at that entry, in milliseconds} */
    public long time() {
        return state().time();
    }

    /**
     * {@return what is to be done for a node that takes a write alone, with how far it knows the log} If another shard
     * has got the key, the node may have missed all that came since: as that one's log has a time of its own, all
     * counts as unknown.
     */
    public HandOff handOff(Command write, long taken) {
        ReplicaState known = state();
        return slots().has(write.key())
                ? new HandOff(write, taken, known.time(), known.version())
                : new HandOff(write, taken, known.time() - HandOff.REMEMBERED_MILLIS / 2, 0);
    }

    static ServiceException moved() {
        return new ServiceException(Reason.MOVED, "another shard has these keys by now; nothing was done");
    }

    /** To be called after reading, for what moved away is deleted after that. */
    private void require(boolean isHere) {
        if (!isHere) {
            throw moved();
        }
    }

    /** Refuses to answer if it has other slots. */
    void requireSlots(Slots wanted) {
        require(slots().equals(wanted));
    }

    private <T extends @Nullable Object> T read(Supplier<T> read) {
        try {
            return read.get();
        } catch (RuntimeException | OutOfMemoryError e) {
            throw ServiceException.refusal(e);
        }
    }

    /** {@return the groups that have got slots of this one, and may still have to be made from its data} */
    public List<Offspring> offspring() {
        return read(() -> offspring(store()));
    }

    static List<Offspring> offspring(Stave store) {
        byte[] prefix = Key.ofServers(Offspring.PREFIX).stored();
        List<Offspring> all = new ArrayList<>();
        try (Range.Cursor<Entry> records = store.prefix(prefix).entries()) {
            while (records.hasNext()) {
                Entry record = records.next();
                String group = new String(
                        record.key(), prefix.length, record.key().length - prefix.length, StandardCharsets.US_ASCII);
                all.add(Offspring.decode(
                        Integer.parseInt(group), StoredForm.decode(ByteBuffer.wrap(record.value()), record.version())));
            }
        }
        return all;
    }

    /**
     * {@return what lets the next keys expire at their time of day again, if it is so late in the log}
     *
     * @param after {@link Due#beginning}, or what {@link Due.Corrections#last} was before
     */
    public Due.Corrections correct(long ofLog, byte[] after) {
        return read(() -> {
            Due.Corrections next = Due.next(store(), after, state().times(ofLog));
            return new Due.Corrections(
                    next.changes().stream().filter(slots()::has).toList(), next.last());
        });
    }

    /** {@return the same for the keys of some records, which {@link Due#remember} has put} */
    public List<Transaction> correct(long ofLog, Transaction remembered) {
        return read(() -> Due.corrections(store(), remembered, state().times(ofLog)));
    }

    /** {@return the value of a key as it is on this node, or null} */
    public @Nullable Value get(Key key) {
        return read(() -> {
            Value value = Round.read(store(), key);
            require(slots().has(key));
            return value == null ? null : value.ahead(state().behind());
        });
    }

    /**
     * Carries out a transaction that {@linkplain Transaction#onlyReads only reads}, on one state of this node's data.
     *
     * @param now what time it is for expiries, by the clock of the log, if that is later than its last entry
     */
    public Outcome get(Transaction reads, long now) {
        return read(() -> {
            batches.readLock().lock();
            try {
                long later = Math.max(time(), now);
                Outcome outcome = new LocalRound(store(), UNLIMITED, later, 0).apply(reads.at(state().times(later)));
                require(slots().has(reads));
                return outcome.ahead(state().behind(), reads.commands());
            } finally {
                batches.readLock().unlock();
            }
        });
    }

    /**
     * Lists keys, as {@link KeyValueService#list}.
     *
     * @param wanted the slots that the caller takes to be here; where they are not, this is refused
     */
    public Page list(
            Slots wanted, Namespace namespace, byte[] prefix, byte @Nullable [] after, int limit, boolean values) {
        return read(wanted, () -> Listing.page(store(), wanted, namespace, prefix, after, limit, values)
                .ahead(state().behind()));
    }

    private <T> T read(Slots wanted, Supplier<T> read) {
        return read(() -> {
            require(slots().equals(wanted));
            T found = read.get();
            require(slots().equals(wanted));
            return found;
        });
    }

    /** Counts keys, as {@link KeyValueService#count}; likewise. */
    public long count(Slots wanted, Namespace namespace) {
        return read(
                wanted,
                () -> wanted.equals(cleaned)
                        ? Listing.count(store(), namespace)
                        : Listing.countOneByOne(store(), wanted, namespace));
    }

    /** Lists namespaces, as {@link KeyValueService#namespaces}; likewise. */
    public List<Namespace> namespaces(Slots wanted) {
        return read(wanted, () -> Listing.namespaces(store(), wanted));
    }

    /** Deletes keys through the log and waits for that, as {@link KeyValueService#clear}; likewise. */
    public long clear(Slots wanted, Namespace namespace) {
        require(slots().equals(wanted));
        return Listing.clear(store(), wanted, namespace, log);
    }

    /**
     * Reads a piece of a long value on this thread. A worker must not wait for {@link Download#read}, which another one
     * carries out: if all of them waited, none would be left for that.
     */
    public byte[] piece(Value value, long position, int length) {
        return read(() -> longValues.read(value, position, length));
    }

    /** Begins to read a long value, as {@link KeyValueService#open}. */
    public Download open(Value value) {
        return longValues.open(value);
    }

    /**
     * Deletes from this node's disk what it has of slots that were given away, unless a new group may still have to be
     * made from it. Takes a while if there is much.
     *
     * @param pause called after some hundred keys
     */
    public void deleteForeign(Runnable pause) {
        Slots own = slots();
        if (own.equals(cleaned) || !offspring().isEmpty()) {
            return;
        }
        read(() -> {
            Listing.deleteOthers(store(), own, pause);
            longValues.deleteOthers(own);
            return null;
        });
        cleaned = own;
    }

    /** Frees chunks that nobody has used or added since the last call. For one node, at intervals of minutes. */
    public void collect() {
        longValues.collect();
    }

    /** Takes a checkpoint, as {@link Stave#checkpoint}, in a directory that is kept for this. */
    public CheckpointReport checkpoint(Path into) {
        return read(() -> KeptCheckpoint.take(store(), into));
    }

    /** {@return the data as it is now, and stays there; to be closed} */
    public Snapshot snapshot() {
        return read(() -> store().snapshot());
    }

    /** {@return {@link ReplicaDigest#of} the data as it is now} */
    public String digest() {
        try (Snapshot snapshot = snapshot()) {
            return ReplicaDigest.of(snapshot, bytes -> {});
        }
    }

    /** {@return how the store is} */
    public StoreHealth health() {
        return store().health();
    }

    /** {@return figures of the store} */
    public Stats stats() {
        return read(() -> store().stats());
    }
}
