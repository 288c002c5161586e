package io.stave.engine.query.snapshot;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.BlobReader;
import io.stave.Entry;
import io.stave.SnapshotOverflowException;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.PerThread;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import io.stave.engine.query.range.LiveKeys;
import io.stave.engine.query.range.SortedKeys;
import io.stave.engine.read.ValueChannel;
import io.stave.engine.segments.PinnedFiles;
import io.stave.engine.segments.RecordReader;
import io.stave.engine.segments.Segment;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state of an open snapshot. It holds no reference to the user's {@link SnapshotHandle} or cursors, so that the
 * garbage collector can detect when those are leaked.
 *
 * <p>Whether a record was live when the snapshot was opened is derived from the current keydir and the {@link UndoLog},
 * which writers update before they change the keydir:
 *
 * <pre>
 *   writer                                     reader, for record r at location p
 *   old = keydir(key)                          k = keydir(key); if k = p: live
 *   undo(key) = old, if live in the snapshot   u = undo(key); if present: live iff u identifies r
 *   keydir(key) = new location                 if k is in a later merge output: live iff k is a copy of r
 *                                              otherwise: dead
 * </pre>
 *
 * <p>The reader checks the keydir first. If it sees a change there, the undo log already has the previous location.
 */
final class OpenSnapshot implements PinnedFiles.Holder {

    static final PerThread<RecordReader> READER = new PerThread<>(RecordReader::new);

    private static final PerThread<SegmentWalk> WALK = new PerThread<>(SegmentWalk::new);

    private final Snapshots snapshots;
    private final SnapshotPoint point;
    private final long openedNanos = Platform.nanoTime();

    private final AtomicReference<@Nullable SegmentWalk> spareWalk = new AtomicReference<>();
    private final Map<Segment, ReadableFile> segmentFiles = new ConcurrentHashMap<>();
    private final long serial;
    private final boolean ofTransaction;
    private final LiveKeys storeKeys;
    private final Supplier<SortedKeys> newKeys;

    /**
     * Creates the exception that explains why the snapshot ended; null while it is open. Written under the publication
     * lock.
     */
    private volatile @Nullable Supplier<RuntimeException> ended;

    private final Mutex mutex = new Mutex();

    @GuardedBy("mutex")
    private final List<Closeable> files = new ArrayList<>(0);

    /** Created for the first scan that the range index cannot serve. */
    @GuardedBy("mutex")
    private @Nullable SortedKeys keys;

    OpenSnapshot(Snapshots snapshots, long serial, SnapshotPoint point, LiveKeys storeKeys, boolean ofTransaction) {
        this.ofTransaction = ofTransaction;
        this.snapshots = snapshots;
        this.serial = serial;
        this.point = point;
        this.storeKeys = storeKeys;
        this.newKeys = storeKeys.sorted().forSnapshot(this::file);
    }

    @Override
    public long serial() {
        return serial;
    }

    @Override
    public boolean covers(Segment segment) {
        return point.covers(segment.handle());
    }

    boolean ofTransaction() {
        return ofTransaction;
    }

    LiveKeys storeKeys() {
        return storeKeys;
    }

    StoreLog log() {
        return snapshots.log();
    }

    SnapshotPoint point() {
        return point;
    }

    /** The {@link System#nanoTime} at which the snapshot was opened. */
    long openedNanos() {
        return openedNanos;
    }

    /** Throws if the snapshot has ended. */
    void ensureOpen() {
        Supplier<RuntimeException> why = ended;
        if (why != null) {
            throw why.get();
        }
    }

    // ---- writers

    /** Ends the snapshot because the keys that were overwritten take more than {@code limit} bytes. */
    void overflow(long overwritten, long limit) {
        end(() -> new SnapshotOverflowException(point.sequence(), overwritten, limit));
    }

    /** Ends the snapshot because it cannot track another key. */
    void fail(Throwable cause) {
        if (cause instanceof StaveException failure) {
            end(() -> failure);
        } else {
            end(() -> new StoreIOException(
                    "The snapshot of version " + point.sequence()
                            + " is no longer valid: there is no memory to track an overwritten key",
                    new IOException(cause)));
        }
    }

    /** Called inside the reader epoch, before a record is read through its mapping. */
    void loadIfCold(Segment segment, int offset, int length) {
        snapshots.reads().loadIfCold(segment, offset, length);
    }

    // ---- cursors

    /** Takes ownership of a cursor's file, to close it when the snapshot ends. */
    void opened(Closeable file) {
        mutex.lock();
        try {
            if (ended == null) {
                files.add(file);
                return;
            }
        } finally {
            mutex.unlock();
        }
        close(file);
        ensureOpen();
    }

    /** Closes a file registered with {@link #opened}. */
    void close(Closeable file) {
        mutex.lock();
        try {
            files.remove(file);
        } finally {
            mutex.unlock();
        }
        try {
            file.close();
        } catch (IOException e) {
            // Harmless, since the file was only read.
            snapshots.log().debug("closing a file of a snapshot", e);
        }
    }

    /** The snapshot's keys in order, sorted on demand. */
    SortedKeys keys() {
        mutex.lock();
        try {
            SortedKeys sorted = keys == null ? newKeys.get() : keys;
            keys = sorted;
            return sorted;
        } finally {
            mutex.unlock();
        }
    }

    /** Returns a segment's file, which stays open as long as the snapshot. */
    ReadableFile file(Segment segment) {
        return segmentFiles.computeIfAbsent(
                segment,
                covered -> snapshots.file(covered, replaced -> {
                    ReadableFile file = snapshots.directory().open(replaced.name());
                    opened(file);
                    return file;
                }));
    }

    /** Returns the length that the header of a record claims. Reading the record then verifies it. */
    int recordLength(int handle, int offset) throws IOException {
        Segment segment = point.segment(handle);
        ByteBuffer header = ByteBuffer.allocate(RecordFormat.HEADER_LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        file(segment).read(header, offset);
        long maxLength = Math.min(RecordFormat.MAX_LENGTH, point.length(handle) - offset);
        return (int) Math.max(UndoEntry.LONG_RECORD, Math.min(RecordFormat.claimedLength(header, 0), maxLength));
    }

    /** Reads a record in one of the snapshot's segments. It is valid until the calling thread reads another. */
    RecordCursor read(int handle, int offset, int length) throws IOException {
        return read(handle, offset, length, null);
    }

    /** The same for a lookup of {@code key}, which uses the cache unless that is null. */
    RecordCursor read(int handle, int offset, int length, byte @Nullable [] key) throws IOException {
        Segment segment = point.segment(handle);
        RecordCursor record = snapshots.reads().points().record(segment, offset, length, key);
        if (record != null) {
            return record;
        }
        // A merge has replaced the segment, so only its file is left.
        SegmentWalk walk = WALK.get();
        try {
            walk.open(file(segment), segment, offset, (long) offset + length);
            record = walk.next();
            if (record == null) {
                throw new IOException(segment.name() + " has no record at offset " + offset);
            }
            return record;
        } finally {
            walk.close();
        }
    }

    /** Returns a copy of a record's key and value. */
    Entry entry(RecordCursor record) {
        return new Entry(record.key(), value(record), record.sequence(), ExpiryClock.instant(record.expiry()));
    }

    byte[] value(RecordCursor record) {
        byte[] value = record.value();
        return record.kind() == RecordKind.BLOB
                ? snapshots.blobs().readAll(snapshots.blobs().open(value))
                : value;
    }

    /** Opens a record's value for streaming. The reader outlives the snapshot. */
    BlobReader reader(RecordCursor record) {
        Instant expiry = ExpiryClock.instant(record.expiry());
        return record.kind() == RecordKind.BLOB
                ? ValueChannel.of(snapshots.blobs().open(record.value()), snapshots.events(), record.sequence(), expiry)
                : ValueChannel.of(record.value(), record.sequence(), expiry);
    }

    /** Returns a recycled scanner, or a new one. */
    SegmentWalk takeWalk() {
        SegmentWalk spare = spareWalk.getAndSet(null);
        return spare == null ? new SegmentWalk() : spare;
    }

    /** Recycles a scanner and its buffer for the next cursor. */
    void giveWalk(SegmentWalk walk) {
        walk.close();
        spareWalk.set(walk);
    }

    // ---- closing

    /** Ends the snapshot and frees its resources. Returns false if it had already ended. Thread-safe. */
    boolean end(Supplier<RuntimeException> why) {
        return snapshots.end(this, why);
    }

    /** Makes all further calls fail. Returns false if they already do. Called under the publication lock. */
    boolean markEnded(Supplier<RuntimeException> why) {
        if (ended != null) {
            return false;
        }
        ended = why;
        return true;
    }

    /** Closes the files and drops the caches of a snapshot that has ended. */
    void free() {
        List<Closeable> open;
        mutex.lock();
        try {
            open = List.copyOf(files);
            keys = null;
        } finally {
            mutex.unlock();
        }
        open.forEach(this::close);
        spareWalk.set(null);
    }
}
