package io.stave.engine.log;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.StaveException;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.common.SharedHeap;
import io.stave.engine.common.StoreLog;
import io.stave.engine.common.Worker;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.format.hint.HintBuffer;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintSorter;
import io.stave.engine.format.hint.HintWriter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordEstimate;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ObsoleteFiles;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Builds the hint files for log segments. Entries are collected as records are appended, which takes nanoseconds per
 * record; rescanning the segment would take a microsecond per record.
 *
 * <p>The sealer thread writes the hints one at a time: one for each segment it seals and, when idle, those that were
 * found missing at open.
 *
 * <p>Hints are optional. A failure to write one is logged and retried, and until then an open scans the segment. Only a
 * failed fsync stops the store (I8).
 *
 * <p>Puts always leave enough disk space for missing hints. Without hints a full store might have to keep tombstones
 * forever, because it could not tell whether older segments contain their keys.
 */
public final class HintProducer {

    private final StoreDirectory directory;
    private final LiveSegments segments;
    private final HintBuilder builder;
    private final DiskSpace space;
    private final ObsoleteFiles obsoleteFiles;
    private final StoreLog logger;
    private final EventDispatcher events;
    private final BackgroundErrorHandler errorHandler;
    private final Queue<Missing> missing = new ConcurrentLinkedQueue<>();
    private volatile boolean ended;

    /** Whether the directory needs an fsync for new hints. Sealer only. */
    private boolean namesToForce;

    /** The collected entries of unsealed segments, by segment id. */
    private final Map<Long, HintBuffer> buffers = new ConcurrentHashMap<>();

    /** The collected entries of the active segment. Write leader only. */
    private HintBuffer current;

    public HintProducer(Storage store) {
        this.directory = store.directory;
        this.segments = store.segments;
        this.builder = store.hints;
        this.current = builder.newBuffer();
        this.space = store.space;
        this.obsoleteFiles = new ObsoleteFiles(directory);
        this.logger = store.logger;
        this.events = store.events;
        this.errorHandler = store.errorHandler;
    }

    // ---- write leader

    /** Starts collecting entries for a new active segment. */
    void begin(long segmentId) {
        current = builder.newBuffer();
        buffers.put(segmentId, current);
    }

    /** Collects the entries of an appended group. */
    void note(GroupRecords group) {
        RecordCursor record = new RecordCursor(); // a field would keep the group's buffer alive
        for (int i = group.nextKey(0); i < group.count(); i = group.nextKey(i + 1)) {
            record.set(group.buffer(), group.at(i), group.offset(i), group.length(i));
            current.add(record);
        }
    }

    /** Marks the record at {@code offset} as overwritten by a later one in the active segment. */
    public void supersede(int offset) {
        current.supersede(offset);
    }

    /** Removes and returns a segment's buffer, or an empty one. The caller must close it. */
    private HintBuffer take(long segmentId) {
        HintBuffer taken = buffers.remove(segmentId);
        return taken == null ? builder.emptyBuffer() : taken;
    }

    /** Frees the buffers of segments that were never sealed. */
    void close() {
        buffers.values().forEach(HintBuffer::close);
        buffers.clear();
    }

    // ---- sealer

    /** A segment without a hint, and its estimated record count. */
    private record Missing(ListedSegment listed, Segment segment, long records) {}

    /** Runs an operation whose failure is harmless. */
    private void attempt(DiskSpace.Writer operation) {
        try {
            operation.write();
            errorHandler.recoverable().succeeded(Work.HINTS);
        } catch (ForceFailedException e) {
            throw errorHandler.stop(e);
        } catch (IOException | CorruptionException | FormatVersionException | OutOfMemoryError e) {
            errorHandler.recoverable().failed(Work.HINTS, e);
            if (e.getCause() instanceof CorruptionException damage) {
                events.corruption(damage); // of the segment that was scanned
            } else if (e instanceof IOException) {
                builder.noteRefusal();
            }
        }
    }

    /**
     * Writes the hint of a segment that is being sealed.
     *
     * @param dropRecords the number of its records that belong to no key
     */
    void make(ListedSegment sealed, Segment segment, long dropRecords) {
        long bytes = segment.hint().pendingBytes();
        try (HintBuffer noted = take(sealed.id())) {
            // Sequences in the log are consecutive.
            long records = sealed.maxSequence() - sealed.minSequence() + 1 - dropRecords;
            attempt(() -> space.writeHint(sealed.id(), bytes, false, () -> {
                SharedHeap.Lease heap = awaitHeap(bytes, records);
                try (heap) {
                    builder.buildOfLog(sealed, records, noted, segment.wasSwept());
                }
            }));
        }
    }

    /** Waits for the heap to sort a hint. The sorter's arrays grow by doubling. */
    private static SharedHeap.Lease awaitHeap(long bytes, long records) {
        return SharedHeap.HINTS.acquire(2 * Math.min(HintSorter.MAX_BYTES, bytes + records * HintSorter.PER_ENTRY));
    }

    /** Frees the buffer of a dropped segment. */
    void drop(long segmentId) {
        take(segmentId).close();
    }

    /** Queues segments that lack a hint. Damaged ones are skipped, since no hint can be built for them. */
    void addMissing(List<ListedSegment> withoutHint) {
        for (ListedSegment listed : withoutHint) {
            Segment segment = segments.get((int) listed.id());
            if (segment != null && !listed.damaged()) {
                attempt(() -> {
                    RecordEstimate.Estimate expected = builder.estimate(listed);
                    segment.hint()
                            .markRebuilding(expected.records() * HintWriter.bytesFor(0, true) + expected.keyBytes());
                    missing.add(new Missing(listed, segment, expected.records()));
                });
            }
        }
    }

    boolean hasRefusal() {
        return builder.hasRefusal() && !ended;
    }

    /** Queues the hints that the disk has refused, of the log and of merges. */
    void retryRefused() {
        builder.clearRefusal();
        List<ListedSegment> withoutHint = segments.list().stream()
                .filter(segment -> segment.hint().isReady() && !segment.damaged())
                .filter(segment -> segment.hint().fileLength(0) == 0)
                .map(Segment::listed)
                .toList();
        if (withoutHint.isEmpty()) {
            errorHandler.recoverable().succeeded(Work.HINTS);
        }
        addMissing(withoutHint);
    }

    /** Writes the next missing hint. Returns the delay until the next call, like any {@link Worker} duty. */
    long rebuildNextMissing() {
        if (ended || errorHandler.failed()) {
            return Worker.UNTIL_WOKEN;
        }
        Missing next = missing.poll();
        if (next == null) {
            forceNames();
            return Worker.UNTIL_WOKEN;
        }
        if (isLive(next)) {
            makeMissing(next);
            if (!isLive(next)) {
                // A merge has replaced the segment, and may have deleted its files before the hint was created.
                obsoleteFiles.delete(HintFile.name(next.listed().id()));
            }
        }
        return 0;
    }

    private void makeMissing(Missing next) {
        try {
            attempt(() -> build(next));
        } catch (StaveException e) {
            // The store has stopped, which the next write or the close reports.
        } finally {
            next.segment().hint().markReady();
        }
    }

    private void build(Missing next) throws IOException {
        ListedSegment segment = next.listed();
        try {
            long bytes = next.segment().hint().pendingBytes();
            space.writeHint(segment.id(), bytes, true, () -> {
                SharedHeap.Lease heap = awaitHeap(bytes, next.records());
                try (heap) {
                    namesToForce |= builder.build(segment, next.records(), () -> ended);
                }
            });
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException e) {
            if (isLive(next)) { // otherwise a merge has deleted the file
                throw e;
            }
        }
    }

    /**
     * Fsyncs the directory once for all rebuilt hints. Any that are lost to a power failure before then are rebuilt
     * again.
     */
    private void forceNames() {
        if (namesToForce) {
            namesToForce = false;
            try {
                directory.forceNames();
            } catch (IOException e) {
                errorHandler.fail(e);
            } catch (OutOfMemoryError e) {
                logger.debug("could not fsync the directory after writing hints", e);
            }
        }
    }

    private boolean isLive(Missing missing) {
        return segments.get(missing.segment().handle()) != null;
    }

    /** Stops rebuilding missing hints. The next open picks up the rest. */
    void end() {
        ended = true;
    }
}
