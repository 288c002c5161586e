package io.stave.engine.transaction;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.Isolation;
import io.stave.Range;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.log.KeyChange;
import io.stave.engine.query.range.MergedKeys;
import io.stave.engine.query.range.StoreRange;
import io.stave.engine.query.snapshot.SnapshotHandle;
import io.stave.engine.read.VersionedValue;
import io.stave.engine.segments.Drops;
import io.stave.engine.write.PendingKeys;
import io.stave.engine.write.ReadSet;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Runs the attempt of a handle, which reads from a snapshot. Its commit has the same kind of condition as a function's.
 *
 * <p>A {@link RangeWatch} misses the writes before it starts, and would slow writers down while the handle is idle. So
 * cursors only note what they have read. The commit starts to watch those parts, and then compares them with the
 * snapshot:
 *
 * <pre>
 *   begin                          commit                       admission
 *     |-- comparison, pending keys --|---------- watches -----------|
 * </pre>
 */
@SuppressWarnings("ByteBufferBackingArray") // keys wrap whole arrays
final class SnapshotBackend extends EngineBackend {

    private final SnapshotHandle snapshot;
    private final boolean serializable;

    SnapshotBackend(TransactionContext context, Isolation isolation) {
        super(context, false);
        this.serializable = isolation == Isolation.SERIALIZABLE;
        this.snapshot = context.snapshots().get();
    }

    @Override
    public Memory memory() {
        return serializable ? Memory.VERSIONS : Memory.NOTHING;
    }

    @Override
    public void ensureOpen() {
        snapshot.ensureOpen();
    }

    @Override
    public VersionedValue read(byte[] key, boolean withValue) {
        VersionedValue value = snapshot.versioned(key, withValue);
        reads().require(key, value);
        return value;
    }

    @Override
    public VersionedValue reread(byte[] key, boolean withValue) {
        return snapshot.versioned(key, withValue);
    }

    @Override
    public @Nullable BlobReader open(byte[] key) {
        return snapshot.openReader(key);
    }

    @Override
    ReadSet.Started startCursor(Bounds bounds) {
        return reads().track(bounds, serializable);
    }

    @Override
    StoreRange published(Bounds bounds) {
        return snapshot.range(bounds);
    }

    @Override
    public boolean commit(WriteBuffer writes, WriteOptions options, Runnable onAdmission) {
        if (serializable ? reads().hasRanges() && !watchRanges() : !watchWrites(writes)) {
            return false;
        }
        closeSnapshot(); // or the commit would add undo entries for it
        return super.commit(writes, options, onAdmission);
    }

    /** Returns false if a part that was read has already changed. */
    private boolean watchRanges() {
        List<Bounds> parts = Footprint.union(Set.of(), reads().parts(false));
        reads().restartRanges(snapshot.time().toEpochMilli());
        PendingKeys pending = reads().watchWhole(parts);
        for (Bounds part : parts) {
            if (hasLaterWrite(pending, part) || hasChanged(part)) {
                return false;
            }
        }
        return true;
    }

    /** Returns false if a damaged key, or a range that is to be dropped, has already been written. */
    private boolean watchWrites(WriteBuffer writes) {
        long begun = snapshot.version();
        for (ByteBuffer key : writes.keys()) {
            try {
                reads().require(key.array(), snapshot.versioned(key.array(), false), begun);
            } catch (CorruptionException | StoreIOException e) {
                // In this order: if the key is still unreplaced afterwards, the record found is the snapshot's.
                if (!reads().requireSameRecord(key.array(), begun) || snapshot.wasReplaced(key.array())) {
                    return false;
                }
            }
        }
        reads().ignoreClock();
        List<Bounds> dropped = writes.dropped();
        PendingKeys pending = reads().watchWhole(dropped);
        for (Bounds range : dropped) {
            if (hasLaterWrite(pending, range) || hasLaterRecord(range, begun)) {
                return false;
            }
        }
        return !hasLaterDrop(writes); // last, because the conditions see only unfinished drops
    }

    private boolean hasLaterDrop(WriteBuffer writes) {
        Drops later = snapshot.laterDrops();
        return !later.isEmpty()
                && (writes.dropped().stream().anyMatch(later::overlap)
                        || writes.keys().stream().anyMatch(key -> later.covering(KeyBytes.of(key.array())) != null));
    }

    /** Reads only the newer segments. A tombstone counts if it has changed something, unlike those of an older drop. */
    private boolean hasLaterRecord(Bounds range, long begun) {
        Predicate<MergedKeys> harmless =
                newest -> newest.sequence() <= begun || (newest.tombstone() && !snapshot.contains(newest.key()));
        return context.keys().walkRecords(range, segment -> segment.maxSequence() > begun, harmless) != null;
    }

    /** A group counts as pending for a moment after it is published, so the snapshot may already have its writes. */
    private boolean hasLaterWrite(PendingKeys pending, Bounds part) {
        KeyChange write = pending.first(part);
        while (write != null && write.sequence() <= snapshot.version()) {
            write = pending.first(part.after(write.key()));
        }
        return write != null;
    }

    private boolean hasChanged(Bounds part) {
        if (context.published().getAsLong() == snapshot.version()) {
            return false;
        }
        try (Range.Cursor<byte[]> then = snapshot.range(part).keys();
                Range.Cursor<byte[]> now = super.published(part).keys()) {
            for (byte[] key : then) {
                if (!now.hasNext() || !Arrays.equals(key, now.next()) || snapshot.wasReplaced(key)) {
                    return true;
                }
            }
            return now.hasNext();
        }
    }

    String describeConflict() {
        return serializable
                ? "a key or range that it read has changed since it began, through a write or because a key expired."
                : "a key that it writes has been written or has expired since it began.";
    }

    /** Thread-safe and idempotent. */
    void closeSnapshot() {
        snapshot.release();
    }

    @Override
    public void close() {
        try {
            super.close();
        } finally {
            closeSnapshot();
        }
    }
}
