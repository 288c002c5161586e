package io.stave.engine.segments;

import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.hint.HintWalk;
import io.stave.engine.format.hint.KeyFilter;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.io.FileWindow;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The hint of one segment. It knows whether the file can be used, holds its index and mapping for the store and all
 * snapshots, and falls back to the segment.
 *
 * <pre>
 *   UNSEALED --&gt; READY &lt;--&gt; REBUILDING        any state --&gt; CLOSED
 * </pre>
 *
 * <p>A hint is optional, so even a ready one may be missing or corrupt. Failures are not cached: a transient one, such
 * as a lack of file descriptors, affects only the caller that met it.
 *
 * <p>Thread-safe. The mutex guards state changes and is held while the index is loaded.
 */
public final class SegmentHint {

    private enum State {
        /** There is no file yet. */
        UNSEALED,
        /** The file has been written, or given up on. */
        READY,
        /** The file is about to be replaced. Whatever verifies in it is correct, but it may lack colliding keys. */
        REBUILDING,
        /** Neither the store nor a snapshot has the segment any more. */
        CLOSED
    }

    private final StoreDirectory directory;
    private final Segment segment;
    private final AtomicLong pendingBytes = new AtomicLong();
    private final Mutex mutex = new Mutex(LockRank.SEGMENT);
    private volatile State state = State.UNSEALED;
    private volatile @Nullable SortedHint sorted;

    SegmentHint(StoreDirectory directory, Segment segment) {
        this.directory = directory;
        this.segment = segment;
    }

    /** Opens the hint of a sealed segment that need not be part of an open store. The caller closes it. */
    public static HintReader open(StoreDirectory directory, ListedSegment sealed) throws BadHintException {
        return HintReader.open(directory, sealed.storeId(), sealed.id(), sealed.length(), sealed.digest());
    }

    private HintReader open() throws BadHintException {
        if (state == State.UNSEALED) {
            throw new BadHintException(HintFile.name(segment.id()), "its segment is not sealed");
        }
        return open(directory, segment.listed());
    }

    /** Opens the file if it {@link #isReady}. The caller closes it. */
    public HintReader openReady() throws BadHintException {
        if (!isReady()) {
            throw new BadHintException(HintFile.name(segment.id()), "it is not ready");
        }
        return open();
    }

    /** Verifies the blocks, index and filter of a hint, and that the filter was built with {@code hash}. */
    public static void verify(StoreDirectory directory, ListedSegment sealed, KeyHash hash) throws BadHintException {
        try (HintReader reader = open(directory, sealed)) {
            reader.readOnce(new FileWindow(), entry -> {});
            reader.verifyIndexAndFilter(hash);
        }
    }

    // ---- state

    /** Whether the file, if it verifies, lists every key of the segment. */
    public boolean isReady() {
        return state == State.READY;
    }

    public boolean isClosed() {
        return state == State.CLOSED;
    }

    /** The estimated size of the file that is yet to be written, for which disk space is reserved. */
    public long pendingBytes() {
        return pendingBytes.get();
    }

    /** Returns the length of the file, or {@code otherwise} if it cannot be opened. */
    public long fileLength(long otherwise) {
        try (ReadableFile file = directory.open(HintFile.name(segment.id()))) {
            return file.length();
        } catch (IOException e) {
            return otherwise;
        }
    }

    /** Accounts for the entries of appended records. */
    public void addPendingBytes(long bytes) {
        pendingBytes.addAndGet(bytes);
    }

    /** Records that the file will be replaced by one of about {@code bytes}. */
    public void markRebuilding(long bytes) {
        enter(State.REBUILDING, bytes);
    }

    /** Records that the file has been written, or given up on. */
    public void markReady() {
        enter(State.READY, 0);
    }

    /** Frees the index and the mapping. Scans that still use them may get a {@link BadHintException}. */
    public void close() {
        enter(State.CLOSED, 0);
    }

    private void enter(State next, long bytes) {
        mutex.lock();
        try {
            if (state != State.CLOSED) {
                state = next;
                pendingBytes.set(bytes);
            }
            SortedHint stale = sorted;
            if (stale != null) {
                sorted = null;
                stale.close();
            }
        } finally {
            mutex.unlock();
        }
    }

    // ---- reading

    /**
     * Returns the entries in key order, loading the index on first use. The result is shared and must not be closed.
     *
     * @return null if the hint is not ready, or has the old, unsorted format
     */
    public @Nullable SortedHint sorted() throws BadHintException {
        SortedHint loaded = sorted;
        return loaded != null ? loaded : load();
    }

    /** Like {@link #sorted}, but returns null if the index is not loaded. */
    public @Nullable SortedHint peekSorted() {
        return sorted;
    }

    private @Nullable SortedHint load() throws BadHintException {
        mutex.lock();
        try {
            if (sorted == null && isReady()) {
                sorted = SortedHint.open(open(), directory);
            }
            return sorted;
        } finally {
            mutex.unlock();
        }
    }

    /**
     * Like {@link #sorted}, for one-off use that should leave no memory and no mapping behind. The caller closes it.
     */
    public @Nullable SortedHint openSorted() throws BadHintException {
        return isReady() ? SortedHint.open(open(), directory) : null;
    }

    /** Returns the entries from offset {@code from} on, in segment order. The caller closes the iterator. */
    public HintWalk walk(long from) throws BadHintException {
        return open().walk(from);
    }

    /**
     * Visits the latest entry of each key. Returns false if the hint is unusable, in which case nothing was visited,
     * unless the file failed after it had been verified.
     */
    public boolean tryRead(HintVisitor visitor) {
        try (HintReader reader = openReady()) {
            reader.read(visitor);
            return true;
        } catch (BadHintException e) {
            return false;
        }
    }

    /**
     * Visits at least the latest entry of each key, from the hint or else from the segment. Entries may repeat.
     *
     * @throws io.stave.CorruptionException if the segment is needed and corrupt
     */
    public void readOrScan(HintVisitor visitor) throws IOException {
        if (!tryRead(visitor)) {
            try (ReadableFile file = directory.open(segment.name())) {
                SegmentVerifier.scan(file, segment.listed(), visitor::entry);
            }
        }
    }

    /** Reads the Bloom filter. Returns null if there is no usable one, so that the segment may hold any key. */
    public @Nullable KeyFilter filter(KeyHash hash) {
        try (HintReader reader = open()) {
            reader.verifySecret(hash);
            return reader.filter();
        } catch (BadHintException e) {
            return null;
        }
    }

    /** Returns where to resume after a corrupt record: at the next one that the hint lists, or else at {@code end}. */
    public long recordAfter(long offset, long end) {
        try (HintWalk walk = walk(offset + 1)) {
            KeyEntry next = walk.next();
            return next == null ? end : Math.min(next.offset(), end);
        } catch (BadHintException e) {
            return end;
        }
    }
}
