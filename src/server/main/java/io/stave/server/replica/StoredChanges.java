package io.stave.server.replica;

import io.stave.Change;
import io.stave.Changes;
import io.stave.Stave;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.replica.feed.KeyChange;
import io.stave.server.replica.feed.Watchers;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Slots;
import io.stave.server.service.Value;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads a replica's change feed from disk in log order. It merges the stored puts with the separate records of deletes
 * and expiries, which {@link ReplicaChanges} calls notes. Not thread-safe.
 */
final class StoredChanges {

    private final Stave store;
    private final Slots slots;
    private final Changes.Cursor puts;
    private final Changes.Cursor notes;

    /** All changes up to this log version have been returned. */
    private long reached;

    private @Nullable Found put;
    private @Nullable Found note;

    /**
     * A change and the store sequence of its record.
     *
     * @param from when it takes effect: the note of an expiring value counts as a delete from that time on
     */
    private record Found(long sequence, KeyChange change, long from) {}

    /**
     * Starts after a log version.
     *
     * @param slots the replica's slots. A child shard also holds its parent's later writes, under the parent's versions
     * @param prefix the prefix of the stored keys
     * @param sequence the store sequence after which all newer changes are found
     */
    StoredChanges(Stave store, Slots slots, byte[] prefix, long version, long sequence) {
        this.store = store;
        this.slots = slots;
        this.puts = store.changes(prefix).putsOnly().after(sequence);
        this.notes = store.changes(NamespacedKey.lastWrites(prefix)).putsOnly().after(sequence);
        this.reached = version;
    }

    /** Whether this reads the replica's current store. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean isOf(Stave present) {
        return store == present;
    }

    long reached() {
        return reached;
    }

    /**
     * Reads up to {@code limit} changes, and more only to finish the last version.
     *
     * @param applied the log version up to which everything is in the store and synced
     * @param now supplies the log time, which keeps advancing
     */
    void next(int limit, long applied, LongSupplier now, List<KeyChange> into) {
        long last = reached;
        long bytes = 0;
        while (true) {
            put = put == null ? nextPut() : put;
            note = note == null ? nextNote() : note;
            // Order by store sequence, because all writes of a transaction share one log version.
            boolean isPut = note == null || (put != null && put.sequence < note.sequence);
            Found found = isPut ? put : note;
            if (found == null || found.change.place() > applied) {
                reached = Math.max(reached, applied);
                return;
            }
            // Check expiry as late as possible: a merge may have dropped the value in the meantime.
            if (found.from > now.getAsLong()) {
                note = null;
                continue;
            }
            if ((into.size() >= limit || bytes > Watchers.MAX_BYTES) && found.change.place() > last) {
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
            NamespacedKey key = NamespacedKey.ofStored(change.key());
            byte[] stored = change.value();
            if (stored != null && !key.isInternal() && slots.has(key)) { // no value means that it was superseded
                Value value = ValueCodec.decode(ByteBuffer.wrap(stored), change.version());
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
            if (stored != null && slots.has(NamespacedKey.ofStored(change.key()).subject())) {
                Value value = ValueCodec.decode(ByteBuffer.wrap(stored), change.version());
                long from = value.bytes().length == 0
                        ? 0
                        : ByteBuffer.wrap(value.bytes()).getLong();
                if (value.version() > reached && (value.bytes().length == 0 || from != Value.NEVER)) {
                    NamespacedKey key = NamespacedKey.ofStored(change.key()).subject();
                    return new Found(
                            change.version(),
                            new KeyChange(key, value.version(), value.version(), true, Value.NEVER),
                            from);
                }
            }
        }
        return null;
    }

    /** The payload of a note: when the key becomes absent unless it is written again. */
    static byte[] absentFrom(@Nullable Value written) {
        return written == null
                ? new byte[0]
                : ByteBuffer.allocate(Long.BYTES).putLong(written.expiry()).array();
    }
}
