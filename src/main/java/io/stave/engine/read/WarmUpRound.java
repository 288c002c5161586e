package io.stave.engine.read;

import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.Mapping;
import io.stave.engine.segments.ReaderEpoch;
import io.stave.engine.segments.Segment;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Reads segments or their hints into the page cache, piece by piece, for as long as the uncached rest of all of them
 * fits into their share of the spare memory. Not thread-safe.
 */
final class WarmUpRound {

    /** Other processes take memory too, not least by their own warm-ups. */
    static final int PIECES_PER_MEMORY_CHECK = 8;

    private static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final WarmUpTarget target;
    private final ReadPath path;
    private final ReaderEpoch epoch;
    private final EngineSettings settings;
    private final int pieceBytes;
    private final AtomicLong bytesRead;
    private long uncached;

    /** Not spare even if inactive, or a store that is larger than memory would evict itself. */
    private long cached;

    private long pieces;

    WarmUpRound(WarmUpTarget target, ReadPath path, ReaderEpoch epoch, EngineSettings settings, AtomicLong bytesRead) {
        this.target = target;
        this.path = path;
        this.epoch = epoch;
        this.settings = settings;
        this.pieceBytes = settings.warmUp().pieceBytes();
        this.bytesRead = bytesRead;
    }

    /** Adds the id of each segment that it finishes to {@code done}. Returns false if memory was short. */
    boolean read(List<Segment> segments, Set<Long> done) {
        if (!storeFits()) {
            return false;
        }
        for (Segment segment : segments) {
            if (!read(segment)) {
                return false;
            }
            done.add(segment.id());
        }
        return true;
    }

    private boolean storeFits() {
        long budget = budget();
        for (Segment segment : path.segments()) {
            for (long offset = 0; offset < target.length(segment) && uncached <= budget; offset += pieceBytes) {
                int length = uncachedLength(segment, (int) offset);
                uncached += length;
                cached += length > 0 ? 0 : Math.min(pieceBytes, target.length(segment) - offset);
            }
        }
        return Math.max(uncached, 1) <= Math.min(budget, budget());
    }

    private long budget() {
        return settings.warmUp().spareMemory().applyAsLong(cached) / target.memoryDivisor;
    }

    private boolean read(Segment segment) {
        Mapping mapping = target.mapping(segment);
        if (mapping == null) {
            return true;
        }
        for (long offset = 0, end = target.length(segment); offset < end; offset += pieceBytes) {
            int length = uncachedLength(segment, (int) offset);
            if (length == 0) {
                continue;
            }
            if (++pieces % PIECES_PER_MEMORY_CHECK == 0 && Math.max(uncached, length) > budget()) {
                return false;
            }
            long started = settings.clock().nanos();
            // Outside the epoch, so that a slow disk delays neither the deletion of a merged segment nor a close.
            if (!mapping.load((int) offset, length)) {
                break; // an I/O error is left for a get to report
            }
            uncached -= length;
            cached += length;
            bytesRead.addAndGet(length);
            yieldToReads(settings.clock().nanos() - started);
        }
        return true;
    }

    /** Leaves the disk to gets and scans for a fifth of the time, if they need it. */
    private void yieldToReads(long readNanos) {
        if (path.missedRecently.getAndSet(false)) {
            settings.clock().sleep(Math.min(readNanos / 4, MAX_PAUSE_NANOS));
        }
    }

    /** Returns the length of a piece, or 0 if all of it is cached or a merge has replaced its segment. */
    private int uncachedLength(Segment segment, int offset) {
        int slot = epoch.enter();
        try {
            int length = (int) Math.min(pieceBytes, target.length(segment) - offset);
            Mapping mapping = target.mapping(segment);
            if (!path.view().segments().isUnreplaced(segment) || mapping == null || length <= 0) {
                return 0;
            }
            // An estimate would read the piece.
            return mapping.estimatesResidency() || !target.isCached(segment, offset, length) ? length : 0;
        } finally {
            epoch.exit(slot);
        }
    }
}
