package io.stave.server.replica;

import io.stave.Batch;
import io.stave.Change;
import io.stave.Changes;
import io.stave.Durability;
import io.stave.Entry;
import io.stave.Range;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.replica.feed.Readers;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Command;
import io.stave.server.service.Condition;
import io.stave.server.service.HandOff;
import io.stave.server.service.Key;
import io.stave.server.service.Slots;
import io.stave.server.service.State.Write;
import io.stave.server.service.Transaction;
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
 * The changes of a replica in a cluster, in the order of the log: the latest from memory, others from the disk. Places
 * are versions of the log, and so every replica can go on where another one has ended.
 *
 * <p>The store forgets deletes, and each replica at other times. So the log has a <em>mark</em> put into the data now
 * and then as long as somebody follows the changes. While there is one that has not expired, each replica notes
 * deletes, and puts of what expires, in records of their own. These live a little longer than the marks before them:
 * whoever has come at least as far as a mark that is still there has missed nothing. All of this is data like any
 * other, which new replicas, and shards that are divided off, begin with.
 */
public final class ReplicaChanges {

    /**
     * Where 8 bytes are kept that tell this data from all other: what clients have of one is of no use with another.
     * Comes with the first who asks.
     */
    public static final Key ID = Key.ofServers("changes");

    /** What the keys of the marks begin with. */
    private static final byte[] MARKS = Key.ofServers("followed/").stored();

    /** Marks expire before what was noted behind them. */
    private static final long MARKED_MILLIS = HandOff.REMEMBERED_MILLIS - TimeUnit.MINUTES.toMillis(10);

    /** Between two marks, at the least. What lies behind one is read again by whoever begins there. */
    private static final long BETWEEN_MARKS_MILLIS = TimeUnit.MINUTES.toMillis(1);

    private static final long MOST_BYTES = HeapBudget.REPLICA_CHANGES.bytes();

    private static final long UNUSED_NANOS = TimeUnit.MINUTES.toNanos(10);

    /**
     * What is wanted.
     *
     * @param slots whose keys; the replica has to have just these
     * @param prefix what the keys begin with in the store
     * @param after the version behind which; negative to learn the present one
     * @param limit how many changes at most, unless others have the same version as the last one
     * @param waitMillis how long to wait if there is none
     */
    public record Wanted(Slots slots, byte[] prefix, long after, int limit, long waitMillis) {}

    /**
     * What was found.
     *
     * @param changes by ascending versions
     * @param reached up to this version there are no others
     * @param whole up to this version there are newer ones of those that were left out, and maybe others too
     * @param isKnown whether nothing is missing; if not, the rest says nothing
     * @param isMarkDue whether whoever follows the changes should have the log {@link #mark} the data
     */
    public record Found(List<KeyChange> changes, long reached, long whole, boolean isKnown, boolean isMarkDue) {

        static final Found UNKNOWN = new Found(List.of(), 0, 0, false, true);
    }

    private final ReplicaReads replica;
    private final Readers<StoredChanges> readers = new Readers<>();

    // Guarded by this.
    private final ArrayDeque<KeyChange> recent = new ArrayDeque<>();
    private final List<Runnable> waiting = new ArrayList<>();
    private long recentBytes;

    /** Behind this version, and up to {@link #until}, all changes are in {@link #recent}. */
    private long from = Long.MAX_VALUE;

    private long until = -1;

    private volatile long asked;
    private volatile boolean remembers;

    ReplicaChanges(ReplicaReads replica) {
        this.replica = replica;
    }

    /** {@return what gives the data its {@link #ID}, unless it has one} */
    public static Transaction identify() {
        byte[] random = ByteBuffer.allocate(Long.BYTES)
                .putLong(ThreadLocalRandom.current().nextLong())
                .array();
        return Transaction.of(new Command.Put(ID, random, null, Value.NEVER, Condition.ABSENT, false));
    }

    /**
     * Lets those who follow a server go on when it has become a cluster.
     *
     * @param server its store
     * @param data a copy of that, with which the cluster begins
     */
    public static void takeOver(Stave server, Path data) {
        Changes all = server.changes(new byte[0]).keysOnly();
        long since = all.since();
        if (since == server.stats().lastVersion() || ReplicaState.of(server).index() > 0) {
            return; // Nobody has followed it, or its versions are no longer those of its store.
        }
        long now = System.currentTimeMillis();
        try (Stave store = Stave.open(data);
                Changes.Cursor changes = all.after(since)) {
            for (Change next = changes.next(Duration.ZERO); next != null; next = changes.next(Duration.ZERO)) {
                Instant expiry = next.expiry();
                Key key = Key.ofStored(next.key());
                if (!key.isOfService() && (expiry != null || next.deleted() && !store.contains(next.key()))) {
                    Value written = expiry == null ? null : Value.of(new byte[0], null, now, expiry.toEpochMilli(), 0);
                    put(store, key.lastWrite(), StoredChanges.absentFrom(written), now, HandOff.REMEMBERED_MILLIS, 0);
                }
            }
            byte[] id = Arrays.copyOf(HexFormat.of().parseHex(all.storeId()), Long.BYTES);
            put(store, ID, id, now, 0, 0);
            byte[] place = ByteBuffer.allocate(Long.BYTES).putLong(since).array();
            put(store, Key.ofStored(concat(MARKS, new byte[] {'0'})), place, now, MARKED_MILLIS, Math.max(1, since));
        }
    }

    private static void put(Stave store, Key key, byte[] bytes, long now, long lifetime, long version) {
        long expiry = lifetime == 0 ? Value.NEVER : now + lifetime;
        ByteBuffer encoded = ByteBuffer.allocate(StoredForm.MAX_OVERHEAD + bytes.length);
        StoredForm.encode(Value.of(bytes, null, now, expiry, 0), version, encoded);
        WriteOptions options = WriteOptions.defaults().durability(Durability.OS);
        long unused = store.put(
                ByteBuffer.wrap(key.stored()),
                encoded.flip(),
                expiry == Value.NEVER ? options : options.expiry(Instant.ofEpochMilli(expiry)));
    }

    /** Forgets what was known of those who have followed another cluster, with whose data a new one begins. */
    static void forget(Stave store) {
        Batch marks = new Batch().delete(ID.stored());
        try (Range.Cursor<byte[]> keys = store.prefix(MARKS).keys()) {
            while (keys.hasNext()) {
                marks.delete(keys.next());
            }
        }
        var unused = store.apply(marks);
    }

    /** {@return what marks the data, for those who follow its changes} */
    public static Transaction mark() {
        byte[] name = HexFormat.of()
                .toHexDigits(ThreadLocalRandom.current().nextLong())
                .getBytes(StandardCharsets.US_ASCII);
        Key key = Key.ofStored(concat(MARKS, name));
        return Transaction.of(
                new Command.Put(key, new byte[0], null, Command.in(MARKED_MILLIS), Condition.NONE, false));
    }

    private static byte[] concat(byte[] first, byte[] second) {
        byte[] both = Arrays.copyOf(first, first.length + second.length);
        System.arraycopy(second, 0, both, first.length, second.length);
        return both;
    }

    static boolean isMark(Key key) {
        return key.stored().length > MARKS.length && key.startsWith(MARKS);
    }

    /** Whether a record of the store is a mark that the log had put up to some version. */
    static boolean isMark(Entry record, long version) {
        return isMark(Key.ofStored(record.key())) && value(record).version() <= version;
    }

    /** {@return until when deletes are noted, by the time of the log; 0 if they are not} */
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
        return StoredForm.decode(ByteBuffer.wrap(mark.value()), mark.version());
    }

    /** Finds changes, and waits for them if need be. */
    public CompletableFuture<Found> find(Wanted wanted, Executor workers) {
        asked = System.nanoTime();
        remembers = true;
        CompletableFuture<Found> found = new CompletableFuture<>();
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(wanted.waitMillis);
        workers.execute(() -> attempt(wanted, deadline, workers, found));
        return found;
    }

    private void attempt(Wanted wanted, long deadline, Executor workers, CompletableFuture<Found> answer) {
        try {
            Found found = wanted.after < 0 ? present() : recent(wanted);
            if (found == null) {
                found = stored(wanted);
            }
            replica.requireSlots(wanted.slots);
            long left = deadline - System.nanoTime();
            if (!found.isKnown || wanted.after < 0 || found.reached > wanted.after || left <= 0) {
                answer.complete(found);
                return;
            }
            Runnable again = () -> workers.execute(() -> attempt(wanted, deadline, workers, answer));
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
            answer.completeExceptionally(e);
        }
    }

    /** Has something run after the next change; false if there has been one. */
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
        return state.time() - (state.followed() - MARKED_MILLIS) >= BETWEEN_MARKS_MILLIS;
    }

    /** What is in memory; null if the disk has to be asked. */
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
        ReplicaState state = replica.state(); // before the force: so all up to there is found
        store.sync();
        List<KeyChange> changes = new ArrayList<>();
        reader.next(wanted.limit, state.version(), replica::time, changes);
        if (sequence(store, wanted.after) < 0) { // what was noted behind it may have expired meanwhile
            return Found.UNKNOWN;
        }
        readers.keep(wanted.prefix, reader.reached(), reader);
        // The store leaves out changes that newer ones have replaced, which may have come until now.
        return found(wanted, changes, reader.reached(), replica.state().version(), state);
    }

    /** The sequence of the store behind which everything newer lies; negative if deletes may be missing there. */
    private static long sequence(Stave store, long version) {
        long latest = -1;
        try (Range.Cursor<Entry> marks = store.prefix(MARKS).entries()) {
            while (marks.hasNext()) {
                Entry mark = marks.next();
                Value value = value(mark);
                if (value.version() <= version) {
                    byte[] place = value.bytes(); // only where a server has become a cluster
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

    // ---- for the thread that applies the log

    /** {@return the changes of a batch, or null if nobody wants to know} */
    @Nullable
    List<KeyChange> of(Round done) {
        if (!remembers) {
            return null;
        }
        List<KeyChange> changes = new ArrayList<>();
        Write last = null; // of a client's key
        for (Write write : done.writes()) {
            Value value = write.value;
            last = write.key.isOfService() ? last : write;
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
     * Whether this notes a delete that has found nothing. It takes the place of the note of an earlier delete, which
     * the disk shows no more: whoever has begun there has to hear of it.
     */
    private static boolean notesMiss(Write note, @Nullable Write before) {
        return note.key.isLastWrite()
                && note.value != null
                && note.value.bytes().length == 0
                && (before == null || before.version() != note.version() || !before.key.equals(note.key.subject()));
    }

    /**
     * The data has come from one version to another.
     *
     * @param changes null if they are not known here: the data was replaced, or the first reader has only just come.
     *     They are on the disk
     */
    void committed(long before, long version, @Nullable List<KeyChange> changes) {
        if (!remembers) {
            return;
        }
        List<Runnable> all;
        synchronized (this) {
            remembers = System.nanoTime() - asked < UNUSED_NANOS;
            if (until != before
                    || !remembers
                    || changes == null) { // nobody was told for a while, or the data was replaced
                recent.clear();
                recentBytes = 0;
                from = !remembers ? Long.MAX_VALUE : changes == null ? version : before;
            }
            until = version;
            for (KeyChange change : Objects.requireNonNullElse(changes, List.<KeyChange>of())) {
                recent.add(change);
                recentBytes += change.bytes();
            }
            while (recentBytes > MOST_BYTES) {
                KeyChange oldest = recent.remove();
                recentBytes -= oldest.bytes();
                from = oldest.place();
            }
            all = List.copyOf(waiting);
            waiting.clear();
        }
        all.forEach(Runnable::run);
    }

    /** To be called now and then. */
    void tidy() {
        readers.tidy();
    }
}
