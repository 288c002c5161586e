package io.stave.server.replica;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.replica.feed.ReaderCache;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.HandOff;
import io.stave.server.service.KeyState.Write;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceTransaction;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The change feed of a cluster replica, in log order: recent changes come from memory, older ones from disk. Positions
 * are log versions, so a reader can resume on any replica.
 *
 * <p>The feed cannot rely on the store's tombstones, which each replica drops at a different time. Instead, it uses two
 * kinds of internal records with a TTL. A <em>mark</em> says that the feed has readers, and is written through the log
 * periodically while it does. A <em>note</em> records a delete or an expiring put, and is written by every replica
 * while an unexpired mark exists. Notes live slightly longer than the marks before them, so a reader at or after an
 * unexpired mark has missed nothing. Both are ordinary data, which new replicas and split-off shards inherit.
 */
public final class ReplicaChanges {

    /**
     * The record with the 8-byte id of this data set, which keeps cursors from being used on another. It is created for
     * the first reader.
     */
    public static final NamespacedKey ID = NamespacedKey.clusterRecord("changes");

    /** The key prefix of marks. */
    private static final byte[] MARKS = NamespacedKey.clusterRecord("followed/").stored();

    /** Marks expire before the notes that follow them. */
    private static final long MARK_LIFETIME_MILLIS = HandOff.DELETE_RETENTION_MILLIS - TimeUnit.MINUTES.toMillis(10);

    /** The minimum interval between marks. A reader on disk rescans from the preceding mark. */
    private static final long MIN_MARK_INTERVAL_MILLIS = TimeUnit.MINUTES.toMillis(1);

    private static final long MAX_CACHE_BYTES = HeapBudget.REPLICA_CHANGES.bytes();

    private static final long IDLE_TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(10);

    /**
     * A query for changes.
     *
     * @param slots the slots that the replica must own, exactly
     * @param prefix the prefix of the stored keys
     * @param after the version to start after; negative to get the current version
     * @param limit the maximum number of changes, exceeded only to finish the last version
     * @param waitMillis how long to wait if there are none
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record Wanted(Slots slots, byte[] prefix, long after, int limit, long waitMillis) {}

    /**
     * The result of a query.
     *
     * @param changes the changes in version order
     * @param reached the version up to which there are no other changes
     * @param whole the version by which the replacements of all omitted, superseded changes have appeared, and the
     *     deletes of dropped keys
     * @param isKnown whether nothing is missing; if false, the other fields are meaningless
     * @param isMarkDue whether the reader should write a new {@link #mark}
     */
    public record Found(List<KeyChange> changes, long reached, long whole, boolean isKnown, boolean isMarkDue) {

        static final Found UNKNOWN = new Found(List.of(), 0, 0, false, true);

        Found notWholeBefore(long version) {
            return version <= whole ? this : new Found(changes, reached, version, isKnown, isMarkDue);
        }
    }

    private final ReplicaReads replica;
    private final ReaderCache<StoredChanges> readers = new ReaderCache<>();

    // Guarded by this.
    private final ArrayDeque<KeyChange> recent = new ArrayDeque<>();
    private final List<Runnable> waiting = new ArrayList<>();
    private long recentBytes;

    /** {@link #recent} holds all changes after this version, up to {@link #until}. */
    private long from = Long.MAX_VALUE;

    private long until = -1;

    private volatile long asked;
    private volatile boolean caching;

    ReplicaChanges(ReplicaReads replica) {
        this.replica = replica;
    }

    /** {@return the transaction that creates the {@link #ID} if it is missing} */
    public static ServiceTransaction identify() {
        byte[] random = ByteBuffer.allocate(Long.BYTES)
                .putLong(ThreadLocalRandom.current().nextLong())
                .array();
        return ServiceTransaction.of(new Command.Put(ID, random, null, Value.NEVER, Condition.ABSENT, false));
    }

    /**
     * Lets a standalone server's feed readers resume after it has become a cluster.
     *
     * @param server the server's store
     * @param data the copy of it that the cluster starts with
     */
    public static void takeOver(Stave server, Path data) {
        Changes all = server.changes(new byte[0]).keysOnly();
        long since = all.since();
        if (since == server.stats().lastVersion() || ReplicaState.of(server).index() > 0) {
            return; // The feed had no readers, or the server's versions differ from its store's.
        }
        long now = System.currentTimeMillis();
        try (Stave store = Stave.open(data);
                Changes.Cursor changes = all.after(since)) {
            for (Change next = changes.next(Duration.ZERO); next != null; next = changes.next(Duration.ZERO)) {
                Instant expiry = next.expiry();
                NamespacedKey key = NamespacedKey.ofStored(next.key());
                if (!key.isInternal() && (expiry != null || (next.deleted() && !store.contains(next.key())))) {
                    Value written = expiry == null ? null : Value.of(new byte[0], null, now, expiry.toEpochMilli(), 0);
                    put(
                            store,
                            key.lastWrite(),
                            StoredChanges.absentFrom(written),
                            now,
                            HandOff.DELETE_RETENTION_MILLIS,
                            0);
                }
            }
            byte[] id = Arrays.copyOf(HexFormat.of().parseHex(all.storeId()), Long.BYTES);
            put(store, ID, id, now, 0, 0);
            byte[] place = ByteBuffer.allocate(Long.BYTES).putLong(since).array();
            put(
                    store,
                    NamespacedKey.ofStored(concat(MARKS, new byte[] {'0'})),
                    place,
                    now,
                    MARK_LIFETIME_MILLIS,
                    Math.max(1, since));
        }
    }

    private static void put(Stave store, NamespacedKey key, byte[] bytes, long now, long lifetime, long version) {
        long expiry = lifetime == 0 ? Value.NEVER : now + lifetime;
        ByteBuffer encoded = ByteBuffer.allocate(ValueCodec.MAX_OVERHEAD + bytes.length);
        ValueCodec.encode(Value.of(bytes, null, now, expiry, 0), version, encoded);
        WriteOptions options = WriteOptions.defaults().durability(Durability.OS);
        long unused = store.put(
                ByteBuffer.wrap(key.stored()),
                encoded.flip(),
                expiry == Value.NEVER ? options : options.expiry(Instant.ofEpochMilli(expiry)));
    }

    /** Deletes the feed id and marks of another cluster, whose data seeds a new one. */
    static void forget(Stave store) {
        Batch marks = new Batch().delete(ID.stored());
        try (Range.Cursor<byte[]> keys = store.prefix(MARKS).keys()) {
            while (keys.hasNext()) {
                marks.delete(keys.next());
            }
        }
        var unused = store.apply(marks);
    }

    /** {@return a transaction that writes a mark} */
    public static ServiceTransaction mark() {
        byte[] name = HexFormat.of()
                .toHexDigits(ThreadLocalRandom.current().nextLong())
                .getBytes(StandardCharsets.US_ASCII);
        NamespacedKey key = NamespacedKey.ofStored(concat(MARKS, name));
        return ServiceTransaction.of(
                new Command.Put(key, new byte[0], null, Command.in(MARK_LIFETIME_MILLIS), Condition.NONE, false));
    }

    private static byte[] concat(byte[] first, byte[] second) {
        byte[] both = Arrays.copyOf(first, first.length + second.length);
        System.arraycopy(second, 0, both, first.length, second.length);
        return both;
    }

    /**
     * {@return whether a key is that of a mark} A mark must not be rewritten: a new shard inherits those older than its
     * split, from copies of the parent that each node makes at a different time.
     */
    public static boolean isMark(NamespacedKey key) {
        return key.stored().length > MARKS.length && key.startsWith(MARKS);
    }

    /** Whether a record is a mark written at or before a version. */
    static boolean isMark(Entry record, long version) {
        return isMark(NamespacedKey.ofStored(record.key())) && value(record).version() <= version;
    }

    /** {@return the log time until which deletes are recorded, or 0} */
    static long markedUntil(Stave store) {
        long until = 0;
        try (Range.Cursor<Entry> marks = store.prefix(MARKS).entries()) {
            while (marks.hasNext()) {
                until = Math.max(until, value(marks.next()).expiry());
            }
        }
        return until;
    }

    private static Value value(Entry mark) {
        return ValueCodec.decode(ByteBuffer.wrap(mark.value()), mark.version());
    }

    /** Finds changes, waiting for them if necessary. */
    public CompletableFuture<Found> find(Wanted wanted, Executor workers) {
        asked = System.nanoTime();
        caching = true;
        CompletableFuture<Found> found = new CompletableFuture<>();
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(wanted.waitMillis);
        workers.execute(() -> attempt(wanted, deadline, workers, found));
        return found;
    }

    private void attempt(Wanted wanted, long deadline, Executor workers, CompletableFuture<Found> future) {
        try {
            boolean wasReporting = NamespaceClearing.reportedBy(replica.store(), 0) > 0;
            Found found = wanted.after < 0 ? present() : recent(wanted);
            if (found == null) {
                found = stored(wanted);
            }
            replica.requireSlots(wanted.slots);
            found = found.notWholeBefore(NamespaceClearing.reportedBy(replica.store(), found.reached));
            if (wasReporting) { // the last page may have been applied during the search
                found = found.notWholeBefore(replica.state().version());
            }
            long left = deadline - System.nanoTime();
            if (!found.isKnown || wanted.after < 0 || found.reached > wanted.after || left <= 0) {
                future.complete(found);
                return;
            }
            Runnable again = () -> workers.execute(() -> attempt(wanted, deadline, workers, future));
            if (!await(found.reached, again)) {
                again.run();
                return;
            }
            CompletableFuture.delayedExecutor(left, TimeUnit.NANOSECONDS, workers)
                    .execute(() -> {
                        if (forget(again)) {
                            again.run();
                        }
                    });
        } catch (RuntimeException | OutOfMemoryError e) {
            future.completeExceptionally(e);
        }
    }

    /** Registers a callback for the next change. Returns false if one has already happened. */
    private synchronized boolean await(long seen, Runnable again) {
        if (until > seen) {
            return false;
        }
        waiting.add(again);
        return true;
    }

    private synchronized boolean forget(Runnable again) {
        return waiting.remove(again);
    }

    private Found present() {
        ReplicaState state = replica.state();
        return new Found(List.of(), state.version(), state.version(), state.isFollowed(state.time()), isMarkDue(state));
    }

    private static boolean isMarkDue(ReplicaState state) {
        return state.time() - (state.followed() - MARK_LIFETIME_MILLIS) >= MIN_MARK_INTERVAL_MILLIS;
    }

    /** Serves a query from memory, or returns null if it needs the disk. */
    private @Nullable Found recent(Wanted wanted) {
        List<KeyChange> found = new ArrayList<>();
        long last = wanted.after;
        synchronized (this) {
            ReplicaState state = replica.state();
            if (wanted.after < from && wanted.after < Math.max(until, state.version())) {
                return null;
            }
            for (KeyChange change : recent) {
                if (change.place() <= wanted.after) {
                    continue;
                }
                if (found.size() >= wanted.limit && change.place() > last) {
                    return found(wanted, found, last, until, state);
                }
                last = change.place();
                if (change.key().startsWith(wanted.prefix)) {
                    found.add(change);
                }
            }
            return found(wanted, found, Math.max(wanted.after, until), 0, state);
        }
    }

    private static Found found(Wanted wanted, List<KeyChange> changes, long reached, long whole, ReplicaState state) {
        List<KeyChange> shown = changes.stream()
                .filter(change -> wanted.slots.has(change.key()))
                .map(change -> change.expiresLater(state.behind()))
                .toList();
        return new Found(shown, reached, Math.max(reached, whole), true, isMarkDue(state));
    }

    private Found stored(Wanted wanted) {
        Stave store = replica.store();
        StoredChanges reader = readers.take(wanted.prefix, wanted.after);
        if (reader == null || !reader.isOf(store)) {
            long sequence = sequence(store, wanted.after);
            if (sequence < 0) {
                return Found.UNKNOWN;
            }
            reader = new StoredChanges(store, replica.slots(), wanted.prefix, wanted.after, sequence);
        }
        ReplicaState state = replica.state(); // before the sync, so that everything up to this state is visible
        store.sync();
        List<KeyChange> changes = new ArrayList<>();
        reader.next(wanted.limit, state.version(), replica::time, changes);
        if (sequence(store, wanted.after) < 0) { // the notes may have expired during the read
            return Found.UNKNOWN;
        }
        readers.keep(wanted.prefix, reader.reached(), reader);
        // The store omits superseded changes, whose replacements may be as recent as the current version.
        return found(wanted, changes, reader.reached(), replica.state().version(), state);
    }

    /** The store sequence after which all newer changes are found, or a negative number if deletes may be missing. */
    private static long sequence(Stave store, long version) {
        long latest = -1;
        try (Range.Cursor<Entry> marks = store.prefix(MARKS).entries()) {
            while (marks.hasNext()) {
                Entry mark = marks.next();
                Value value = value(mark);
                if (value.version() <= version) {
                    byte[] place = value.bytes(); // set only when a standalone server has become a cluster
                    latest = Math.max(
                            latest,
                            place.length == 0
                                    ? mark.version()
                                    : ByteBuffer.wrap(place).getLong());
                }
            }
        }
        return latest;
    }

    // ---- called by the apply thread

    /** {@return the changes of a batch, or null if there are no readers} */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    @Nullable
    List<KeyChange> of(ApplyBatch done) {
        if (!caching) {
            return null;
        }
        List<KeyChange> changes = new ArrayList<>();
        Write last = null; // the last write of a user key
        for (Write write : done.writes()) {
            Value value = write.value;
            last = write.key.isInternal() ? last : write;
            if (!done.isReplaced(write) && (write == last || notesMiss(write, last))) {
                Value shown = write == last ? value : null;
                long expiry = shown == null ? Value.NEVER : shown.expiry();
                changes.add(
                        new KeyChange(write.key.subject(), write.version(), write.version(), shown == null, expiry));
            }
        }
        return changes;
    }

    /**
     * Whether this is the note of a delete that found no key. It overwrites the note of an earlier delete, which
     * readers on disk can then no longer see, so it must be reported.
     */
    private static boolean notesMiss(Write note, @Nullable Write before) {
        return note.key.isLastWrite()
                && note.value != null
                && note.value.bytes().length == 0
                && (before == null || before.version() != note.version() || !before.key.equals(note.key.subject()));
    }

    /**
     * Called when the data has advanced from one version to another.
     *
     * @param changes null if they are only on disk, because the store was replaced or the first reader has just arrived
     */
    void committed(long before, long version, @Nullable List<KeyChange> changes) {
        if (!caching) {
            return;
        }
        List<Runnable> all;
        synchronized (this) {
            caching = System.nanoTime() - asked < IDLE_TIMEOUT_NANOS;
            if (until != before || !caching || changes == null) { // the cache has a gap, or the store was replaced
                recent.clear();
                recentBytes = 0;
                from = !caching ? Long.MAX_VALUE : changes == null ? version : before;
            }
            until = version;
            for (KeyChange change : Objects.requireNonNullElse(changes, List.<KeyChange>of())) {
                recent.add(change);
                recentBytes += change.bytes();
            }
            while (recentBytes > MAX_CACHE_BYTES) {
                KeyChange oldest = recent.remove();
                recentBytes -= oldest.bytes();
                from = oldest.place();
            }
            all = List.copyOf(waiting);
            waiting.clear();
        }
        all.forEach(Runnable::run);
    }

    /** Call periodically. */
    void tidy() {
        readers.tidy();
    }
}
