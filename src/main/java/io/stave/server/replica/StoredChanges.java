package io.stave.server.replica;

import io.stave.Change;
import io.stave.Changes;
import io.stave.Stave;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.replica.feed.Watchers;
import io.stave.server.service.Key;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the changes of a replica from its disk, in the order of the log: the values that were put, and what the log had
 * noted of deletes and of values that expire. Not thread-safe.
 */
final class StoredChanges {

    private final Stave store;
    private final Slots slots;
    private final Changes.Cursor puts;
    private final Changes.Cursor notes;

    /** Up to this version of the log all is known. */
    private long reached;

    private @Nullable Found put;
    private @Nullable Found note;

    /**
     * A change, and the sequence of the record that says so.
     *
     * @param from when it takes place: the note of a value that expires stands for a delete from then on
     */
    private record Found(long sequence, KeyChange change, long from) {}

    /**
     * Begins behind a version of the log.
     *
     * @param slots of the replica. A new shard also has what the one it came from wrote next, under versions of that
     *     one
     * @param prefix what the keys begin with in the store
     * @param sequence of the store, behind which everything newer is
     */
    StoredChanges(Stave store, Slots slots, byte[] prefix, long version, long sequence) {
        this.store = store;
        this.slots = slots;
        this.puts = store.changes(prefix).putsOnly().after(sequence);
        this.notes = store.changes(Key.lastWrites(prefix)).putsOnly().after(sequence);
        this.reached = version;
    }

    /** Whether the replica still has the store that this reads. */
    boolean isOf(Stave present) {
        return store == present;
    }

    long reached() {
        return reached;
    }

    /**
     * Reads some changes, and more than {@code limit} only if they have one version.
     *
     * @param applied everything up to this version of the log is in the store, and forced
     * @param now tells the time of the log, which goes on meanwhile
     */
    void next(int limit, long applied, LongSupplier now, List<KeyChange> into) {
        long last = reached;
        long bytes = 0;
        while (true) {
            put = put == null ? nextPut() : put;
            note = note == null ? nextNote() : note;
            // By the store's sequence, for the log has one version for all of a transaction.
            boolean isPut = note == null || put != null && put.sequence < note.sequence;
            Found found = isPut ? put : note;
            if (found == null || found.change.place() > applied) {
                reached = Math.max(reached, applied);
                return;
            }
            // Not sooner than at its turn: until then a merge may have dropped the value.
            if (found.from > now.getAsLong()) {
                note = null;
                continue;
            }
            if ((into.size() >= limit || bytes > Watchers.MOST_BYTES) && found.change.place() > last) {
                reached = last;
                return;
            }
            into.add(found.change);
            last = found.change.place();
            bytes += found.change.bytes();
            if (isPut) {
                put = null;
            } else {
                note = null;
            }
        }
    }

    private @Nullable Found nextPut() {
        for (Change change = puts.next(Duration.ZERO); change != null; change = puts.next(Duration.ZERO)) {
            Key key = Key.ofStored(change.key());
            byte[] stored = change.value();
            if (stored != null && !key.isOfService() && slots.has(key)) { // without a value there is a newer one
                Value value = StoredForm.decode(ByteBuffer.wrap(stored), change.version());
                if (value.version() > reached) {
                    return new Found(
                            change.version(),
                            new KeyChange(key, value.version(), value.version(), false, value.expiry()),
                            0);
                }
            }
        }
        return null;
    }

    private @Nullable Found nextNote() {
        for (Change change = notes.next(Duration.ZERO); change != null; change = notes.next(Duration.ZERO)) {
            byte[] stored = change.value();
            if (stored != null && slots.has(Key.ofStored(change.key()).subject())) {
                Value value = StoredForm.decode(ByteBuffer.wrap(stored), change.version());
                long from = value.bytes().length == 0
                        ? 0
                        : ByteBuffer.wrap(value.bytes()).getLong();
                if (value.version() > reached && (value.bytes().length == 0 || from != Value.NEVER)) {
                    Key key = Key.ofStored(change.key()).subject();
                    return new Found(
                            change.version(),
                            new KeyChange(key, value.version(), value.version(), true, Value.NEVER),
                            from);
                }
            }
        }
        return null;
    }

    /** What a note says of a key that was written: when it is absent, unless it is written again. */
    static byte[] absentFrom(@Nullable Value written) {
        return written == null
                ? new byte[0]
                : ByteBuffer.allocate(Long.BYTES).putLong(written.expiry()).array();
    }
}
