package io.stave.engine.snapshot;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.keydir.Location;
import io.stave.engine.range.Bounds;
import io.stave.engine.range.MergedKeys;
import io.stave.engine.range.RangeSource;
import io.stave.engine.range.SortedKeys.Part;
import io.stave.engine.range.SortedKeys.View;
import io.stave.engine.read.Extent;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The {@link RangeSource} of a snapshot. Only a key's latest record within the snapshot can have been live when it was
 * opened, and {@link VisibilityCheck} determines whether it was.
 *
 * <p>Holds a reference to the snapshot's handle, so that the handle is not reported as leaked while only a cursor is in
 * use.
 */
final class SnapshotKeys implements RangeSource {

    private final SnapshotHandle handle;
    private final OpenSnapshot snapshot;
    private final Snapshots snapshots;
    private final VisibilityCheck visibility;

    private final Location location = new Location();
    private @Nullable SegmentWalk walk;

    SnapshotKeys(SnapshotHandle handle, Snapshots snapshots) {
        this.handle = handle;
        this.snapshot = handle.snapshot();
        this.snapshots = snapshots;
        this.visibility = snapshots.visibility(snapshot);
    }

    @Override
    public void ensureOpen() {
        snapshot.ensureOpen();
    }

    @Override
    public MergedKeys open(Bounds bounds, Set<String> damaged) throws IOException {
        try {
            return snapshot.keys().merge(this::view, bounds, damaged);
        } catch (CorruptionException e) {
            throw snapshots.corruption(e);
        } catch (IOException e) {
            snapshot.ensureOpen(); // it may have been closed concurrently
            throw e;
        } finally {
            Reference.reachabilityFence(handle);
        }
    }

    private View view() {
        SnapshotPoint point = snapshot.point();
        long published = point.partlyPublished() ? 0 : point.sequence();
        return new View(
                published,
                point.time(),
                point.extents().stream().map(this::part).toList());
    }

    private Part part(SnapshotPoint.Extent extent) {
        Segment segment = extent.segment();
        return new Part(segment, extent.length(), SegmentIterator.onlyNewestCount(snapshot.point(), segment));
    }

    @Override
    public boolean contains(MergedKeys keys) throws IOException {
        return newestWasLive(keys) || published(keys) != null;
    }

    @Override
    public ReadAhead readAhead() {
        return snapshots.reads().ahead();
    }

    /** Reads the record again, from the page cache unless the key has changed since the snapshot. */
    @Override
    public @Nullable Entry entry(MergedKeys keys, @Nullable Extent ahead) throws IOException {
        return newestWasLive(keys) ? read(keys.segment(), keys.offset(), keys.length()) : published(keys);
    }

    private boolean newestWasLive(MergedKeys keys) {
        byte[] key = keys.key();
        return !keys.tombstone()
                && !expired(keys.expiry())
                && visibility.isLive(
                        keys.segment(), keys.offset(), keys.sequence(), ByteBuffer.wrap(key), 0, key.length);
    }

    private boolean expired(long expiry) {
        return expiry != RecordFormat.NO_EXPIRY && expiry <= snapshot.point().time();
    }

    /**
     * Returns the previous entry of a key whose latest record was never published because the store stopped, or null.
     */
    private @Nullable Entry published(MergedKeys keys) throws IOException {
        if (!snapshot.point().partlyPublished() || !visibility.locate(keys.key(), location)) {
            return null;
        }
        Entry entry = read(location.segment, location.offset, location.length);
        return expired(ExpiryClock.millis(entry.expiry())) ? null : entry;
    }

    private Entry read(int handle, int offset, int length) throws IOException {
        SegmentWalk open = walk == null ? snapshot.takeWalk() : walk;
        walk = open;
        Segment segment = snapshot.segment(handle);
        long from = Integer.toUnsignedLong(offset);
        try {
            open.open(snapshot.file(segment), segment, from, from + length);
            RecordCursor record = open.next();
            if (record == null) {
                throw new IOException(segment.name() + " has no record at offset " + from);
            }
            return snapshot.entry(record);
        } catch (CorruptionException e) {
            throw snapshots.corruption(e);
        } catch (IOException e) {
            snapshot.ensureOpen(); // it may have been closed concurrently
            throw e;
        } finally {
            Reference.reachabilityFence(this.handle);
        }
    }

    @Override
    public void close() {
        SegmentWalk open = walk;
        if (open != null) {
            walk = null;
            snapshot.giveWalk(open);
        }
    }
}
