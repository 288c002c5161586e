package io.stave.engine.log;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.StaveException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.format.hint.HintBuffer;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordEstimate;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ObsoleteFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * The hints of the segments of the log. What goes into a hint is collected as the records are appended, which takes
 * nanoseconds a record; to read a full segment again would take a microsecond a record.
 *
 * <p>The sealer's thread writes them, one at a time: that of each segment that is being sealed, and, while there is
 * nothing to seal, those that an open found missing.
 *
 * <p>A hint is advice. If writing one fails, that is logged and a later open has to read the segment; only a failed
 * force stops the store (I8).
 *
 * <p>Puts always leave disk space for missing hints. Without hints a full store could have to keep tombstones for ever,
 * because nothing tells whether an older segment has their keys.
 */
public final class SegmentHints {

    private final StoreDirectory directory;
    private final LiveSegments segments;
    private final HintBuilder builder;
    private final DiskSpace space;
    private final ObsoleteFiles obsoleteFiles;
    private final StoreLog log;
    private final BackgroundErrorHandler health;
    private final Queue<Missing> missing = new ConcurrentLinkedQueue<>();
    private volatile boolean ended;

    /** Whether names of hints are still to be forced. The sealer only. */
    private boolean namesToForce;

    /** What was collected for the segments that are not sealed yet, by their ids. */
    private final Map<Long, HintBuffer> buffers = new ConcurrentHashMap<>();

    /** What was collected for the active segment. The leader of the write path only. */
    private HintBuffer current;

    public SegmentHints(WriteContext store) {
        this.directory = store.directory();
        this.segments = store.segments();
        this.builder = store.hints();
        this.current = builder.newBuffer();
        this.space = store.space();
        this.obsoleteFiles = new ObsoleteFiles(directory);
        this.log = new StoreLog(directory.path());
        this.health = store.health();
    }

    // ---- the leader of the write path

    /** Begins to collect for the next active segment. */
    void begin(long segmentId) {
        current = builder.newBuffer();
        buffers.put(segmentId, current);
    }

    /** Collects the records of a group that was appended. */
    void note(GroupRecords group) {
        ByteBuffer records = group.buffer();
        for (int i = 0; i < group.count(); i++) {
            int at = group.at(i);
            int flags = RecordFormat.flags(records, at);
            current.add(
                    RecordFormat.kind(records, at),
                    flags,
                    RecordFormat.sequence(records, at),
                    group.offset(i),
                    group.length(i),
                    group.expiry(i),
                    records,
                    RecordFormat.keyOffset(at, flags),
                    RecordFormat.keyLength(records, at));
        }
    }

    /** Notes that a later record of the active segment replaces the one at {@code offset} there. */
    public void supersede(int offset) {
        current.supersede(offset);
    }

    /** Returns what was collected for a segment, or an empty buffer; the caller closes it. */
    private HintBuffer take(long segmentId) {
        HintBuffer taken = buffers.remove(segmentId);
        return taken == null ? builder.emptyBuffer() : taken;
    }

    /** Frees what was collected for segments that were not sealed. */
    void close() {
        buffers.values().forEach(HintBuffer::close);
        buffers.clear();
    }

    // ---- the sealer

    /** A segment without a hint, and about how many records it has. */
    private record Missing(ListedSegment listed, Segment segment, long records) {}

    /** Work whose failure does no harm. */
    private interface Attempt {
        void run() throws IOException;
    }

    private void attempt(Attempt attempt) {
        try {
            attempt.run();
            health.recoverable().succeeded(Work.HINTS);
        } catch (ForceFailedException e) {
            throw health.stop(e);
        } catch (IOException | CorruptionException | FormatVersionException | OutOfMemoryError e) {
            health.recoverable().failed(Work.HINTS, e);
        } finally {
            space.hintEnded();
        }
    }

    /**
     * Writes the hint of a segment that is being sealed.
     *
     * @param bytes the most bytes that it takes
     */
    void make(ListedSegment sealed, long bytes) {
        try (HintBuffer noted = take(sealed.id())) {
            attempt(() -> {
                if (!space.makeRoomForHint(bytes)) {
                    throw new NoSpaceException(HintFile.name(sealed.id()), "what is left is kept for merges");
                }
                // The log gives each record the next sequence.
                builder.buildOfLog(sealed, sealed.maxSequence() - sealed.minSequence() + 1, noted);
            });
        }
    }

    /** Frees what was collected for a segment that is dropped. */
    void drop(long segmentId) {
        take(segmentId).close();
    }

    /** Queues segments without a hint. Damaged ones are left out, since no hint can be made of them. */
    void addMissing(List<ListedSegment> withoutHint) {
        for (ListedSegment listed : withoutHint) {
            Segment segment = segments.get((int) listed.id());
            if (segment != null && !listed.damaged()) {
                attempt(() -> {
                    RecordEstimate.Estimate expected = builder.estimate(listed);
                    segment.addHintBytes(expected.records() * HintWriter.bytesFor(0, true) + expected.keyBytes());
                    missing.add(new Missing(listed, segment, expected.records()));
                });
            }
        }
    }

    /** Writes the next missing hint; returns when to call again, as the duty of a {@link Worker} does. */
    long makeNextMissing() {
        if (ended || health.failed()) {
            return Worker.NOT_BEFORE_WOKEN;
        }
        Missing next = missing.poll();
        if (next == null) {
            forceNames();
            return Worker.NOT_BEFORE_WOKEN;
        }
        if (isLive(next)) {
            makeMissing(next);
            if (!isLive(next)) {
                // A merge has replaced the segment, and perhaps deleted its files before the hint was there.
                boolean unused =
                        obsoleteFiles.delete(HintFile.name(next.listed().id()));
            }
        }
        return 0;
    }

    private void makeMissing(Missing next) {
        try {
            attempt(() -> build(next));
        } catch (StaveException e) {
            health.notReported(e);
        } finally {
            next.segment().hintEnded();
        }
    }

    private void build(Missing next) throws IOException {
        ListedSegment segment = next.listed();
        try {
            if (!space.makeRoomForMissingHint(next.segment().hintBytes())) {
                throw new NoSpaceException(HintFile.name(segment.id()), "what is left is kept for merges and deletes");
            }
            namesToForce |= builder.build(segment, next.records(), () -> ended);
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException e) {
            if (isLive(next)) { // else a merge has taken the file away
                throw e;
            }
        }
    }

    /** Forces the names of all missing hints together: if a power cut takes them before, they are made again. */
    private void forceNames() {
        if (namesToForce) {
            namesToForce = false;
            try {
                directory.forceNames();
            } catch (IOException e) {
                health.fail(e);
            } catch (OutOfMemoryError e) {
                log.debug("the names of hints stay unforced", e);
            }
        }
    }

    private boolean isLive(Missing missing) {
        return segments.get(missing.segment().handle()) != null;
    }

    /** Stops writing missing hints; the next open finds those that are left. */
    void end() {
        ended = true;
    }
}
