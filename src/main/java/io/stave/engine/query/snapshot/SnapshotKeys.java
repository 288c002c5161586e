package io.stave.engine.query.snapshot;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Location;
import io.stave.engine.query.range.CandidateKeys;
import io.stave.engine.query.range.MergedKeys;
import io.stave.engine.query.range.RangeSource;
import io.stave.engine.query.range.ScanView;
import io.stave.engine.read.Extent;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.segments.Segment;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.lang.ref.Reference;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The {@link RangeSource} of a snapshot. Only a key's latest record within the snapshot can have been live when it was
 * opened, and {@link VisibilityCheck} determines whether it was.
 *
 * <p>Holds a reference to the snapshot's handle, so that the handle is not reported as leaked while only a cursor is in
 * use.
 */
final class SnapshotKeys implements RangeSource {

    /** Stands for no restriction, since sequences are positive. */
    static final long ANY_SEQUENCE = 0;

    private final SnapshotHandle handle;
    private final OpenSnapshot snapshot;
    private final Snapshots snapshots;
    private final VisibilityCheck visibility;

    /** Limits the scan to the segments that can hold a record with this sequence. */
    private final long wantedSequence;

    private final boolean usesIndex;

    static SnapshotKeys of(SnapshotHandle handle, Snapshots snapshots) {
        return new SnapshotKeys(
                handle, snapshots, ANY_SEQUENCE, !handle.snapshot().point().partlyPublished());
    }

    /** Returns the source for a point read that has to search the segments, since the index would only look it up. */
    static SnapshotKeys searching(SnapshotHandle handle, Snapshots snapshots, long wantedSequence) {
        return new SnapshotKeys(handle, snapshots, wantedSequence, false);
    }

    private SnapshotKeys(SnapshotHandle handle, Snapshots snapshots, long wantedSequence, boolean usesIndex) {
        this.wantedSequence = wantedSequence;
        this.usesIndex = usesIndex;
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
    public CandidateKeys open(Bounds bounds, Set<String> damaged) throws IOException {
        SnapshotPoint point = snapshot.point();
        return usesIndex && damaged.isEmpty()
                ? snapshot.storeKeys().indexed(bounds, point.sequence(), point.time(), rest -> merge(rest, damaged))
                : merge(bounds, damaged);
    }

    private MergedKeys merge(Bounds bounds, Set<String> damaged) throws IOException {
        try {
            return snapshot.keys().merge(snapshot.point().drops(), this::view, bounds, damaged);
        } catch (CorruptionException e) {
            throw snapshots.corruption(e);
        } catch (IOException e) {
            snapshot.ensureOpen(); // it may have been closed concurrently
            throw e;
        } finally {
            Reference.reachabilityFence(handle);
        }
    }

    private ScanView view() {
        SnapshotPoint point = snapshot.point();
        List<Segment> segments = point.segments();
        if (wantedSequence != ANY_SEQUENCE) {
            segments.removeIf(each -> wantedSequence < each.minSequence() || wantedSequence > each.maxSequence());
        }
        boolean complete = wantedSequence == ANY_SEQUENCE && !point.partlyPublished();
        return new View(point, complete ? point.sequence() : 0, point.time(), segments);
    }

    private record View(SnapshotPoint point, long published, long time, List<Segment> segments) implements ScanView {
        @Override
        public long length(Segment segment) {
            return point.length(segment.handle());
        }

        @Override
        public boolean usesHint(Segment segment) {
            return SegmentIterator.onlyNewestCount(point, segment);
        }
    }

    @Override
    public boolean contains(CandidateKeys keys) throws IOException {
        MergedKeys located = keys.located();
        if (located != null) {
            return newestWasLive(located) || published(located, RecordCursor::key) != null;
        }
        // A key with an expiry may have been swept before the clock was set back.
        boolean exact = keys.isExact();
        return (exact && keys.expiry() == RecordFormat.NO_EXPIRY)
                || lookUp(keys).exists(exact);
    }

    private SnapshotLookup lookUp(CandidateKeys keys) {
        return new SnapshotLookup(handle, snapshots, visibility, keys.key());
    }

    @Override
    public ReadAhead readAhead() {
        return snapshots.reads().ahead();
    }

    /** Reads the record again, from the page cache unless the key has changed since the snapshot. */
    @Override
    public @Nullable Entry entry(CandidateKeys keys, @Nullable Extent ahead) throws IOException {
        return keys.located() == null ? lookUp(keys).entry() : read(keys, snapshot::entry);
    }

    @Override
    public boolean accepts(CandidateKeys keys, Entry early) {
        return snapshot.point().includes(early);
    }

    /** Converts the record of the current key, or returns null if the key is absent. */
    <T> @Nullable T read(CandidateKeys candidates, Function<RecordCursor, T> convert) throws IOException {
        MergedKeys keys = Objects.requireNonNull(candidates.located());
        return newestWasLive(keys)
                ? read(keys.segment(), keys.offset(), keys.length(), convert)
                : published(keys, convert);
    }

    private boolean newestWasLive(MergedKeys keys) {
        byte[] key = keys.key();
        return !keys.tombstone()
                && !snapshot.point().hasExpired(keys.expiry())
                && visibility.isLive(
                        keys.segment(), keys.offset(), keys.sequence(), ByteBuffer.wrap(key), 0, key.length);
    }

    /**
     * Returns the previous entry of a key whose latest record was never published because the store stopped, or null.
     */
    private <T> @Nullable T published(MergedKeys keys, Function<RecordCursor, T> convert) throws IOException {
        if (!snapshot.point().partlyPublished()
                || visibility.locate(KeyBytes.of(keys.key())) == VisibilityCheck.Found.NOWHERE) {
            return null;
        }
        Location at = visibility.location(); // a stopped store no longer changes
        return read(at.segment, at.offset, at.length, convert);
    }

    private <T> @Nullable T read(int segment, int offset, int length, Function<RecordCursor, T> convert)
            throws IOException {
        try {
            RecordCursor record = snapshot.read(segment, offset, length);
            return snapshot.point().hasExpired(record.expiry()) ? null : convert.apply(record);
        } catch (CorruptionException e) {
            throw snapshots.corruption(e);
        } catch (IOException e) {
            snapshot.ensureOpen(); // it may have been closed concurrently
            throw e;
        } finally {
            Reference.reachabilityFence(handle);
        }
    }
}
