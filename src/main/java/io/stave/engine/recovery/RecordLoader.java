package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.RecordFeed;
import io.stave.engine.segments.SegmentTally;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.agrona.collections.Long2LongCounterMap;

/**
 * Feeds records to a {@link KeydirFiller} during recovery, and accumulates each segment's {@link SegmentTally}. Records
 * may arrive in any order, since the highest sequence of a key wins (I3), but each only once. Thread-safe.
 */
public final class RecordLoader {

    private final KeyHash hash;
    private final KeydirFiller<?> filler;
    private final Runnable checkCancelled;
    private final Map<Integer, SegmentTally> tallies = new ConcurrentHashMap<>();
    private final Map<Thread, ThreadState> workers = new ConcurrentHashMap<>();

    /** {@code checkCancelled} runs for each record, and throws to abort the load. */
    RecordLoader(KeyHash hash, KeydirFiller<?> filler, Runnable checkCancelled) {
        this.checkCancelled = checkCancelled;
        this.hash = hash;
        this.filler = filler;
    }

    /** Returns a segment's tally, which is final once the load has finished. */
    public SegmentTally tally(long segmentId) {
        return tallies.computeIfAbsent((int) segmentId, id -> new SegmentTally());
    }

    void addLiveBytes(long segmentId, long bytes) {
        tally(segmentId).liveBytes.addAndGet(bytes);
    }

    /** Applies all buffered records and counts, and frees the buffers. No thread may be offering records. */
    void flush() {
        workers.values().forEach(ThreadState::finish);
        workers.clear();
    }

    private ThreadState worker() {
        return workers.computeIfAbsent(Thread.currentThread(), thread -> new ThreadState());
    }

    /** Returns a visitor that loads the records of one segment. Use it only on the calling thread. */
    public RecordVisitor visitor(long segmentId) {
        return new SegmentFeed(segmentId, RecordSelection.ALL, true)::entry;
    }

    /**
     * Loads records of a sealed segment by scanning it. {@code count} also tallies all its tombstones and expiries.
     *
     * @throws CorruptionException if the segment is corrupt
     */
    void scan(ReadableFile file, ListedSegment segment, RecordSelection selection, boolean count) throws IOException {
        SegmentVerifier.scan(worker().scanner, file, segment, new SegmentFeed(segment.id(), selection, count)::entry);
    }

    /**
     * Like {@link #scan}, from the segment's hint file.
     *
     * @throws BadHintException if it is unusable, in which case nothing was loaded
     */
    void load(HintReader hint, long segmentId, RecordSelection selection, boolean count) throws BadHintException {
        SegmentFeed feed = new SegmentFeed(segmentId, selection, count);
        try {
            hint.read(feed.worker.window, feed);
        } catch (BadHintException e) {
            if (feed.offered > 0) {
                // The file was fully verified before the first entry, so it has changed since. Scanning the segment now
                // would count records twice.
                throw new StoreIOException(
                        "the hint of segment " + segmentId + " changed while it was read", new IOException(e));
            }
            throw e;
        }
    }

    /** Returns the keydir flags for a record that is not a tombstone. */
    public static int locationFlags(RecordKind kind, boolean expires) {
        return Location.flags(expires, kind == RecordKind.BLOB);
    }

    /** Per-thread buffers and counters. Buffers are reused because first-touch page faults are slow. */
    private final class ThreadState {
        private final FileWindow window = new FileWindow();
        private final SegmentScanner scanner = new SegmentScanner();
        private final Fingerprint fingerprint = new Fingerprint();
        private final KeySlice key = new KeySlice();
        private final Long2LongCounterMap liveBytes = new Long2LongCounterMap(0);
        private final Long2LongCounterMap tombstoneBytes = new Long2LongCounterMap(0);
        private final RecordFeed feed = filler.feed(lost -> liveBytes.getAndAdd(lost.segment, -lost.length));

        void finish() {
            feed.flush();
            liveBytes.forEach((segment, bytes) -> tally(segment).liveBytes.addAndGet(bytes));
            tombstoneBytes.forEach(
                    (segment, bytes) -> tally(segment).tombstoneBytes.addAndGet(bytes));
        }
    }

    /** Offers the records of one segment, on one thread. */
    private final class SegmentFeed implements HintVisitor {
        private final int handle;
        private final SegmentTally tally;
        private final ThreadState worker = worker();
        private final RecordSelection selection;
        private final boolean count;
        private long offered;

        SegmentFeed(long segmentId, RecordSelection selection, boolean count) {
            this.selection = selection;
            this.count = count;
            this.handle = (int) segmentId;
            this.tally = tally(segmentId);
        }

        @Override
        public void entry(KeyEntry entry) {
            checkCancelled.run();
            offered++;
            boolean tombstone = entry.tombstone();
            long expiry = entry.expiry();
            boolean expires = expiry != RecordFormat.NO_EXPIRY;
            if (count && tombstone) {
                worker.tombstoneBytes.getAndAdd(handle, entry.length());
            }
            if (count && expires) {
                tally.expires(expiry);
            }
            if (!selection.mayInclude(entry.sequence())) {
                return;
            }

            Fingerprint fingerprint = worker.fingerprint;
            hash.hash(entry.buffer(), entry.keyPosition(), entry.keyLength(), fingerprint);
            if (!selection.includes(fingerprint.high, entry.sequence())) {
                return;
            }
            if (!tombstone) {
                worker.liveBytes.getAndAdd(handle, entry.length());
            }
            worker.key.at(entry.buffer(), entry.keyPosition(), entry.keyLength());
            worker.feed.offer(
                    fingerprint.high,
                    fingerprint.low,
                    worker.key,
                    entry.sequence(),
                    tombstone,
                    handle,
                    (int) entry.offset(),
                    entry.length(),
                    locationFlags(entry.kind(), expires));
        }
    }
}
