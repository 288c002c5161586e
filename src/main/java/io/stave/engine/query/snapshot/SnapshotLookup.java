package io.stave.engine.query.snapshot;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Range;
import io.stave.StoreIOException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.io.FileErrors;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.query.range.RangeCursor;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.RecordHeads;
import io.stave.engine.read.VersionedValue;
import io.stave.engine.segments.Segment;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.lang.ref.Reference;
import java.util.Arrays;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One point read of a snapshot. The keydir or the undo log has the record's location, unless a merge moved it and the
 * key then changed. In that case the segments that can hold its sequence are searched.
 */
final class SnapshotLookup {

    private final SnapshotHandle handle;
    private final OpenSnapshot snapshot;
    private final Snapshots snapshots;
    private final VisibilityCheck visibility;
    private final byte[] key;

    SnapshotLookup(SnapshotHandle handle, Snapshots snapshots, byte[] key) {
        this(handle, snapshots, snapshots.visibility(handle.snapshot()), key);
    }

    SnapshotLookup(SnapshotHandle handle, Snapshots snapshots, VisibilityCheck visibility, byte[] key) {
        StackGuard.ensureRoom();
        this.handle = handle;
        this.snapshot = handle.snapshot();
        this.snapshots = snapshots;
        this.visibility = visibility;
        this.key = key;
    }

    byte @Nullable [] value() {
        return read(visibility.locate(KeyBytes.of(key)), snapshot::value);
    }

    @Nullable
    Entry entry() {
        return read(visibility.locate(KeyBytes.of(key)), snapshot::entry);
    }

    @Nullable
    BlobReader reader() {
        return read(visibility.locate(KeyBytes.of(key)), snapshot::reader);
    }

    /** Without the value, a long record is not read beyond its head. */
    VersionedValue versioned(boolean withValue) {
        VisibilityCheck.Found found = visibility.locate(KeyBytes.of(key));
        Location at = visibility.location();
        boolean inSnapshot = found == VisibilityCheck.Found.IN_SNAPSHOT;
        ObservedVersion head = !withValue && inSnapshot && RecordHeads.isLong(at.length)
                ? snapshots
                        .reads()
                        .points()
                        .head(snapshot.point().segment(at.segment), at.offset, at.length, KeyBytes.of(key))
                : null;
        if (head != null && head.version() <= snapshot.point().sequence()) {
            return snapshot.point().hasExpired(head.expiry()) ? VersionedValue.ABSENT : VersionedValue.of(null, head);
        }
        VersionedValue value = read(
                found,
                record -> new VersionedValue(
                        withValue ? snapshot.value(record) : null,
                        record.sequence(),
                        record.expiry(),
                        inSnapshot
                                ? new ObservedVersion(at.segment, at.offset, record.sequence(), record.expiry())
                                : null));
        return value == null ? VersionedValue.ABSENT : value;
    }

    /** {@code unexpired} is whether the key's record is already known not to have expired. */
    boolean exists(boolean unexpired) {
        VisibilityCheck.Found found = visibility.locate(KeyBytes.of(key));
        Location at = visibility.location();
        boolean inSnapshot = found == VisibilityCheck.Found.IN_SNAPSHOT;
        if (inSnapshot && (unexpired || (at.flags & Location.EXPIRY) == 0)) {
            return true;
        }
        if ((inSnapshot || found == VisibilityCheck.Found.IN_OTHER_SEGMENT) && RecordHeads.isLong(at.length)) {
            return existsByHead(inSnapshot ? snapshot.point().segment(at.segment) : visibility.segment(), at);
        }
        return found == VisibilityCheck.Found.BY_SEQUENCE
                ? isListed(visibility.sequence())
                : read(found, RecordCursor::key) != null;
    }

    /** Falls back to the hints, which hold no values either. */
    private boolean existsByHead(@Nullable Segment segment, Location at) {
        ObservedVersion head = segment == null
                ? null
                : snapshots.reads().points().head(segment, at.offset, at.length, KeyBytes.of(key));
        if (head == null || head.version() > snapshot.point().sequence()) {
            return isListed(SnapshotKeys.ANY_SEQUENCE);
        }
        return !snapshot.point().hasExpired(head.expiry());
    }

    private <T> @Nullable T read(VisibilityCheck.Found found, Function<RecordCursor, T> convert) {
        Location at = visibility.location();
        if (found == VisibilityCheck.Found.NOWHERE) {
            return null;
        }
        if (found == VisibilityCheck.Found.BY_SEQUENCE) {
            return search(visibility.sequence(), convert);
        }
        try {
            RecordCursor record = found == VisibilityCheck.Found.IN_SNAPSHOT
                    ? snapshot.read(at.segment, at.offset, at.length, key)
                    : readCopy(at);
            if (record != null) {
                return isVisible(record) ? convert.apply(record) : null;
            }
        } catch (CorruptionException e) {
            throw snapshots.corruption(e.withKey(key));
        } catch (IOException e) {
            snapshot.ensureOpen(); // it may have been closed concurrently
            throw new StoreIOException("reading from a snapshot failed: " + FileErrors.describe(e), e);
        } finally {
            Reference.reachabilityFence(handle);
        }
        return search(SnapshotKeys.ANY_SEQUENCE, convert);
    }

    /** Returns null if the copy is gone or damaged. The snapshot still has the original. */
    private @Nullable RecordCursor readCopy(Location at) {
        Segment segment = visibility.segment();
        try {
            return segment == null ? null : snapshots.reads().points().record(segment, at.offset, at.length, key);
        } catch (CorruptionException e) {
            CorruptionException unused = snapshots.corruption(e);
            return null;
        }
    }

    /** The keys are compared because another key may have the same fingerprint. */
    private boolean isVisible(RecordCursor record) {
        int keyAt = record.keyPosition();
        return record.sequence() <= snapshot.point().sequence()
                && !snapshot.point().hasExpired(record.expiry())
                && Arrays.equals(record.buffer().array(), keyAt, keyAt + record.keyLength(), key, 0, key.length);
    }

    private boolean isListed(long sequence) {
        SnapshotKeys source = SnapshotKeys.searching(handle, snapshots, sequence);
        return first(source, keys -> source.contains(keys) ? key : null) != null;
    }

    private <T> @Nullable T search(long sequence, Function<RecordCursor, T> convert) {
        SnapshotKeys source = SnapshotKeys.searching(handle, snapshots, sequence);
        return first(source, keys -> source.read(keys, convert));
    }

    private <T> @Nullable T first(SnapshotKeys source, RangeCursor.Lookup<T> lookup) {
        try (Range.Cursor<T> found = new RangeCursor<>(source, Bounds.only(key), lookup)) {
            return found.hasNext() ? found.next() : null;
        }
    }
}
