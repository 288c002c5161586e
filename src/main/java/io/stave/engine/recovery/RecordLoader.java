package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.StoreIOException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordEstimate;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeyRange;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.RecordFeed;
import io.stave.engine.segments.SegmentTally;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.agrona.collections.Long2LongCounterMap;
import org.jspecify.annotations.Nullable;

/**
 * Loads records into the keydir that is being recovered, through its {@link KeydirFiller}, and sums up the
 * {@link SegmentTally} of each segment. The order does not matter: the largest sequence of a key wins (I3).
 * Thread-safe. Each record must be offered only once.
 */
public final class RecordLoader<K extends Keydir> {

    /** The most keys to expect from segments without a hint, because many of their records may be of one key. */
    private static final long MOST_GUESSED = 1 << 22;

    /** Why a valid hint is not used for a keydir of whole keys, if it was made for one of fingerprints. */
    static final String MAY_LACK_KEYS = "it may lack keys that share their fingerprint with another one";

    private final StoreDirectory directory;
    private final KeyHash hash;
    private final KeydirFiller<K> filler;
    private final Runnable checkCancelled;
    private final Map<Integer, SegmentTally> tallies = new ConcurrentHashMap<>();
    private final Map<Thread, Worker> workers = new ConcurrentHashMap<>();

    /** {@code checkCancelled} runs at each record, and throws to end the load. */
    RecordLoader(StoreDirectory directory, KeyHash hash, KeydirFiller<K> filler, Runnable checkCancelled) {
        this.checkCancelled = checkCancelled;
        this.directory = directory;
        this.hash = hash;
        this.filler = filler;
    }

    /** Returns the tally of a segment, which is complete when the loading has ended. */
    public SegmentTally tally(long segmentId) {
        return tallies.computeIfAbsent((int) segmentId, id -> new SegmentTally());
    }

    /**
     * Estimates the keys in these segments, from their hints or else from a sample. Half of the records in the log are
     * assumed to overwrite existing keys.
     */
    long estimate(List<ListedSegment> segments) {
        long entries = 0;
        long guessed = 0;
        RecordEstimate estimate = new RecordEstimate();
        for (ListedSegment segment : segments) {
            if (!segment.isSealed()) {
                guessed += records(segment, Long.MAX_VALUE, estimate) / 2;
                continue;
            }
            try (HintReader hint =
                    HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest())) {
                entries += hint.entries();
            } catch (BadHintException e) {
                guessed += records(segment, segment.length(), estimate);
            }
        }
        return entries + Math.min(guessed, MOST_GUESSED);
    }

    private long records(ListedSegment segment, long length, RecordEstimate estimate) {
        try {
            return estimate.of(directory, segment.storeId(), segment.id(), length)
                    .records();
        } catch (IOException | CorruptionException | FormatVersionException e) {
            return 0; // loading the segment reports what is wrong
        }
    }

    /** Ends the loading, after all threads have ended, and returns the keydir. */
    public K finish() {
        workers.values().forEach(Worker::finish);
        workers.clear();
        return filler.finish(checkCancelled);
    }

    /** Moves the records that the calling thread has offered into the keydir. */
    void flush() {
        worker().feed.flush();
    }

    /** The same for all threads, none of which may be offering. */
    void flushAll() {
        workers.values().forEach(worker -> worker.feed.flush());
    }

    private Worker worker() {
        return workers.computeIfAbsent(Thread.currentThread(), thread -> new Worker());
    }

    /** Returns a visitor that offers each record of a segment; for one thread. */
    public RecordVisitor visitor(long segmentId) {
        Offer offer = new Offer(segmentId);
        return record -> offer.offer(
                record.buffer(),
                record.keyPosition(),
                record.keyLength(),
                record.sequence(),
                record.kind(),
                record.offset(),
                record.length(),
                record.expiry());
    }

    /**
     * Loads a sealed segment by reading it.
     *
     * @throws CorruptionException if anything in it does not verify
     */
    void scan(ReadableFile file, ListedSegment segment) throws IOException {
        ScanResult unused = SealedFiles.scan(worker().scanner, file, segment, visitor(segment.id()));
    }

    /**
     * Loads a sealed segment from its hint; returns null, or why the hint cannot be used.
     *
     * @param allKeys whether the hint must list all keys, even if some share a fingerprint
     */
    @Nullable
    String loadHint(ListedSegment segment, boolean allKeys) {
        Offer offer = new Offer(segment.id());
        try (HintReader hint =
                HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest())) {
            if (allKeys && mayLackKeys(hint, segment)) {
                return MAY_LACK_KEYS;
            }
            hint.read(
                    offer.worker.window,
                    entry -> offer.offer(
                            entry.buffer(),
                            entry.keyPosition(),
                            entry.keyLength(),
                            entry.sequence(),
                            entry.kind(),
                            entry.offset(),
                            entry.recordLength(),
                            entry.expiry()));
            return null;
        } catch (BadHintException e) {
            if (offer.offered > 0) {
                // The whole hint was verified before the first entry was shown, so somebody has changed it since.
                // Reading
                // the segment now would count records twice.
                throw new StoreIOException(
                        "the hint of segment " + segment.id() + " changed while it was read", new IOException(e));
            }
            return e.getMessage();
        }
    }

    /**
     * Whether the hint may lack keys that share a fingerprint. Each record has its own sequence, so the range of
     * sequences limits the number of keys.
     */
    static boolean mayLackKeys(HintReader hint, ListedSegment segment) {
        return !hint.listsAllKeys(segment.maxSequence() - segment.minSequence() + 1);
    }

    /** Returns the flags that the keydir keeps with the location of a record that is no tombstone. */
    public static int locationFlags(int kind, boolean expires) {
        return Location.flags(expires, kind == RecordFormat.BLOB);
    }

    /** The buffers and counts of one thread. Memory is reused, because the first touch of new memory takes long. */
    private final class Worker {
        private final FileWindow window = new FileWindow();
        private final SegmentScanner scanner = new SegmentScanner();
        private final Fingerprint fingerprint = new Fingerprint();
        private final KeyRange key = new KeyRange();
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
    private final class Offer {
        private final int handle;
        private final SegmentTally tally;
        private final Worker worker = worker();
        private long offered;

        Offer(long segmentId) {
            this.handle = (int) segmentId;
            this.tally = tally(segmentId);
        }

        void offer(
                ByteBuffer buffer,
                int keyPosition,
                int keyLength,
                long sequence,
                int kind,
                long offset,
                int length,
                long expiry) {
            checkCancelled.run();
            offered++;
            boolean tombstone = kind == RecordFormat.TOMBSTONE;
            long unused = (tombstone ? worker.tombstoneBytes : worker.liveBytes).getAndAdd(handle, length);
            boolean expires = expiry != RecordFormat.NO_EXPIRY;
            if (expires) {
                tally.expires(expiry);
            }
            Fingerprint fingerprint = worker.fingerprint;
            hash.hash(buffer, keyPosition, keyLength, fingerprint);
            worker.key.at(buffer, keyPosition, keyLength);
            worker.feed.offer(
                    fingerprint.high,
                    fingerprint.low,
                    worker.key,
                    sequence,
                    tombstone,
                    handle,
                    (int) offset,
                    length,
                    locationFlags(kind, expires));
        }
    }
}
