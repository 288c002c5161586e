package io.stave.engine.segments;

import io.stave.engine.format.segment.Digest;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.PageCache;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.NoSuchFileException;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The write side of an active segment. Appends, syncs, and keeps the {@link Segment}'s read mapping ahead of the data.
 *
 * <p>The file is extended ahead of the data, because a mapping cannot reach past the end of its file and remapping per
 * record would be too slow. Growth steps double up to an eighth of the capacity, or are rounded up to a page cache
 * block. Trailing zeros are valid (I4). Writes go through the channel, so a full disk raises an exception instead of
 * SIGBUS. The exception is {@link #store}, which may write short records through a mapping, but only over zeros already
 * written through the channel by {@link ZerosAhead}.
 *
 * <p>Segments are created in advance. Call {@link #begin} before the first append.
 *
 * <p>One thread appends at a time (the current write leader), and sees the writes of the previous one. {@link #force}
 * may run concurrently on any thread.
 */
public final class SegmentAppender implements Closeable {

    private static final int INITIAL_STEP = 64 * 1024;

    /** The maximum growth step is the capacity divided by this, which bounds unused space. */
    static final int STEPS = 8;

    private static final int ZERO_PAGE = 4096;

    /** Zeros of up to 1/N of the records are not worth the page faults of a new mapping. */
    private static final int SLACK_DIVISOR = 16;

    private final StoreDirectory directory;
    private final WritableFile file;
    private final SegmentHeader header;
    private final Segment segment;
    private final Consumer<Mapping> retire;
    private final Digest digest;
    private final ZerosAhead zeros;
    private final DropChanges drops = new DropChanges();

    private volatile boolean endedEarly;

    /** Whether the mapping ends with the records, and all longer ones have been released. */
    private volatile boolean zerosUnmapped;

    // Appending thread only.
    private long capacity;
    private long maxCapacity;
    private long mapped;
    private long position = SegmentHeader.LENGTH;
    private long marked;

    // Written under {@code forceLock}.
    private final Mutex forceLock = new Mutex(LockRank.SEGMENT);
    private volatile long forced = SegmentHeader.LENGTH;
    private volatile int forces;
    private long writtenBack;
    private @Nullable IOException syncFailure;

    private SegmentAppender(
            StoreDirectory directory,
            WritableFile file,
            SegmentHeader header,
            Segment segment,
            long mapped,
            long capacity,
            Consumer<Mapping> retire,
            Executor background) {
        this.directory = directory;
        this.file = file;
        this.header = header;
        this.segment = segment;
        this.mapped = mapped;
        this.capacity = capacity;
        this.retire = retire;
        this.digest = new Digest(segment.id());
        this.zeros = new ZerosAhead(file, background);
    }

    /**
     * Creates the file, writes its header and syncs it. Does not sync the directory.
     *
     * @param capacity the provisional maximum length in bytes
     * @param retire receives each replaced mapping, and releases it once its readers have left
     * @param background runs zero-filling
     * @throws IOException on failure, in which case no file is left behind
     */
    public static SegmentAppender create(
            StoreDirectory directory,
            SegmentHeader header,
            long capacity,
            Consumer<Mapping> retire,
            Executor background)
            throws IOException {
        String name = SegmentNames.segment(header.segmentId());
        WritableFile file = directory.create(name);
        try {
            long step = Math.min(INITIAL_STEP, directory.maxHoleBytes());
            long length = Math.min(step, Math.max(capacity, SegmentHeader.LENGTH));
            file.extend(length);
            file.write(header.encode(), 0);
            file.force();
            Segment segment = Segment.active(directory, header, map(directory, name, length));
            return new SegmentAppender(directory, file, header, segment, length, capacity, retire, background);
        } catch (IOException | RuntimeException e) {
            abandon(directory, file, e);
            throw e;
        }
    }

    private static void abandon(StoreDirectory directory, WritableFile file, Exception cause) {
        try {
            file.close();
            directory.delete(file.name());
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
    }

    private static Mapping map(StoreDirectory directory, String name, long length) throws IOException {
        try (ReadableFile readable = directory.open(name)) {
            return readable.map(length);
        }
    }

    /**
     * Makes this the active segment, writing the link record if there is a predecessor. May be retried after a failure.
     *
     * @param firstSequence the sequence of the next record
     * @param predecessor the id of the previous segment, or 0
     * @param predecessorLength the used length of the previous segment, or 0
     * @param length the capacity in bytes; see {@link #fits}
     * @throws IOException if the link cannot be written
     * @throws IllegalStateException if the header names a different predecessor
     */
    public void begin(long firstSequence, long predecessor, long predecessorLength, long length) throws IOException {
        if (header.predecessorId() != predecessor) {
            throw new IllegalStateException(segment.name() + " was created to follow " + header.predecessorId()
                    + ", but the previous segment is " + predecessor);
        }
        if (header.predecessorId() != 0) {
            ByteBuffer link = SegmentLink.encode(header, predecessorLength);
            file.write(link.duplicate(), SegmentHeader.LENGTH);
            digest.add(RecordFormat.storedChecksum(link, 0));
            position = SegmentHeader.LENGTH + SegmentLink.LENGTH;
        }
        capacity = length;
        maxCapacity = 2 * length;
        segment.begin(firstSequence);
    }

    public SegmentHeader header() {
        return header;
    }

    /** The read side of this segment. */
    public Segment segment() {
        return segment;
    }

    /** The offset of the next append. */
    public long position() {
        return position;
    }

    public Digest digest() {
        return digest;
    }

    /** The drops that the appended records begin and end. */
    public DropChanges drops() {
        return drops;
    }

    public boolean isEmpty() {
        return segment.isEmpty();
    }

    /** Whether {@code bytes} more fit within the capacity. An empty segment accepts any amount. */
    public boolean fits(long bytes) {
        return position + bytes <= capacity || isEmpty();
    }

    /** Twice the capacity passed to {@link #begin}, which is the usual limit for {@link #stretch}. */
    public long maxCapacity() {
        return maxCapacity;
    }

    /** Raises the capacity, up to {@code limit}, so that {@code bytes} more fit. Returns whether they fit. */
    public boolean stretch(long bytes, long limit) {
        long needed = position + bytes;
        if (needed > limit) {
            return false;
        }
        capacity = Math.min(limit, Math.max(needed, capacity + capacity / STEPS));
        return true;
    }

    /** Whether it is time to create the next segment. */
    public boolean halfFull() {
        return position > capacity / 2;
    }

    /** Extends the file and the mapping as needed for {@code bytes} more. */
    public void reserve(long bytes) throws IOException {
        long needed = position + bytes;
        zeros.claim(needed);
        if (needed > mapped) {
            grow(needed);
        }
    }

    /** Zero-fills ahead of the next {@code bytes}, which must be reserved, if that speeds up appends. */
    public void zeroAhead(long bytes) {
        long needed = position + bytes;
        if (zeros.undecided(needed)) {
            zeros.extend(position, needed, Math.min(mapped, capacity), capacity, forces);
        }
    }

    private void grow(long needed) throws IOException {
        long step = Math.min(mapped, Math.max(INITIAL_STEP, capacity / STEPS));
        long length = Math.max(needed, Math.min(mapped + step, capacity));
        if (capacity >= 2 * PageCache.BLOCK) {
            // The kernel maps a block in one piece only if the mapping covers all of it.
            length = (length + PageCache.BLOCK - 1) / PageCache.BLOCK * PageCache.BLOCK;
        }
        length = Math.min(length, needed + directory.maxHoleBytes());
        zeros.claim(Long.MAX_VALUE); // no background write may extend the file concurrently
        file.extend(length);
        Mapping previous = remap(map(directory, segment.name(), length));
        mapped = length;
        retire.accept(previous);
    }

    /** A mapping is made by name. It must not replace the only copy of the records if that name has another file. */
    private Mapping remap(Mapping byName) throws IOException {
        if (isFileLost()) {
            byName.release();
            throw new NoSuchFileException(segment.name(), null, "another program has replaced it");
        }
        return segment.remap(byName);
    }

    /**
     * Writes at {@code at}, within the reserved range. The bytes are not part of the segment until {@link #advance}.
     */
    public void write(ByteBuffer source, long at) throws IOException {
        file.write(source, at);
    }

    /** Like {@link #write}, for bytes that will not be synced right away. Short writes may avoid a system call. */
    public void store(ByteBuffer source, long at) throws IOException {
        if (zeros.canStore(at, source.remaining(), forces)) {
            file.overwrite(source, at);
        } else {
            file.write(source, at);
        }
    }

    /**
     * Adds the {@code bytes} written at {@link #position()} to the segment. {@code maxSequence} is their highest
     * sequence.
     */
    public void advance(long bytes, long maxSequence) {
        position += bytes;
        segment.appended(position, maxSequence);
    }

    /**
     * Zeroes whatever a failed append left after {@link #position()}, so that it cannot be mistaken for a later append
     * (I8). Works on a full disk, because it overwrites only bytes that are already allocated.
     *
     * @throws IOException on failure, after which no more appends are allowed
     */
    public void undo(long bytes) throws IOException {
        ByteBuffer page = ByteBuffer.allocate(ZERO_PAGE).order(ByteOrder.LITTLE_ENDIAN);
        long end = position + bytes;
        boolean changed = false;
        try (ReadableFile readable = directory.open(segment.name())) {
            int n;
            for (long at = position; at < end; at += n) {
                n = (int) Math.min(ZERO_PAGE - at % ZERO_PAGE, end - at);
                page.clear().limit(n);
                int used = used(page, readable.read(page, at));
                if (used > 0) {
                    zero(page, used);
                    file.write(page, at);
                    changed = true;
                }
            }
        }
        if (changed) {
            // The kernel may have written back the failed append already, so it could otherwise reappear after power
            // loss.
            forceFile();
        }
    }

    /** Returns the length without trailing zeros. */
    private static int used(ByteBuffer page, int length) {
        int used = length;
        while (used > 0 && page.get(used - 1) == 0) {
            used--;
        }
        return used;
    }

    private static void zero(ByteBuffer page, int length) {
        page.clear().limit(length);
        for (int i = 0; i < length; i++) {
            page.put(i, (byte) 0);
        }
    }

    /**
     * Syncs everything appended before this call. May run concurrently with an append. The first failure is sticky
     * (I8), because a retried fsync can succeed even though data was lost.
     *
     * @return whether there was anything to sync
     * @throws IOException if this or an earlier fsync failed
     */
    public boolean force() throws IOException {
        long upTo = segment.length();
        if (forced >= upTo) {
            return false;
        }
        forceLock.lock();
        try {
            return forceUpTo(upTo);
        } finally {
            forceLock.unlock();
        }
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    private boolean forceUpTo(long upTo) throws IOException {
        if (syncFailure != null) {
            throw new IOException(segment.name() + ": an earlier fsync failed", syncFailure);
        }
        if (forced >= upTo) {
            return false;
        }
        try {
            file.force();
        } catch (IOException e) {
            syncFailure = e;
            throw e;
        }
        forced = upTo;
        forces = forces + 1;
        return true;
    }

    /**
     * Writes the completed blocks to the disk. An fsync would also write the current block and the zeros after it, and
     * the next one would write both again. Excludes fsyncs, one of which might otherwise miss an error (I8).
     */
    public void writeBack() throws IOException {
        forceLock.lock();
        try {
            long from = Math.max(writtenBack, forced);
            long to = segment.length() / PageCache.BLOCK * PageCache.BLOCK;
            if (from < to && syncFailure == null) {
                file.writeBack(from, to - from);
                writtenBack = to;
            }
        } catch (IOException e) {
            syncFailure = e;
            throw e;
        } finally {
            forceLock.unlock();
        }
    }

    private void forceFile() throws IOException {
        forceLock.lock();
        try {
            file.force();
        } catch (IOException e) {
            syncFailure = e;
            throw e;
        } finally {
            forceLock.unlock();
        }
    }

    /** Everything below this offset is on stable storage. */
    public long forced() {
        return forced;
    }

    /** The highest offset recorded by a sync marker in this segment, or 0. Appending thread only. */
    public long marked() {
        return marked;
    }

    /** Records that a sync marker for {@code offset} has been appended. */
    public void marked(long offset) {
        marked = offset;
    }

    /** See {@link Segment#isFileLost}. */
    public boolean isFileLost() {
        return segment.isFileLost();
    }

    /** Records that a checkpoint ends the segment. It links the file, whose length must not change after that. */
    public void endEarly() {
        endedEarly = true;
    }

    /**
     * Prepares {@link #trim} for a segment that was {@linkplain #endEarly ended early}. Call it after {@link #close},
     * and before the segment is sealed, because from then on a merge may release its mapping.
     *
     * @return whether there are zeros to trim
     */
    public boolean unmapZeros(Reclaimer reclaimer) throws IOException {
        if (!endedEarly) {
            return false;
        }
        long length = segment.length();
        try (ReadableFile readable = directory.open(segment.name())) {
            if (readable.length() - length <= length / SLACK_DIVISOR) {
                return false;
            }
            Mapping longer = remap(readable.map(length));
            reclaimer.retire(() -> {
                longer.release();
                zerosUnmapped = true;
            });
            return true;
        }
    }

    /** Cuts off the zeros after the records, unless a read that may still touch them is stuck (I9). */
    public void trim(Reclaimer reclaimer) throws IOException {
        reclaimer.await(() -> zerosUnmapped);
        if (zerosUnmapped) {
            directory.trim(segment.name(), segment.length());
        }
    }

    /** Closes the file. The segment remains readable. */
    @Override
    public void close() throws IOException {
        zeros.close();
        file.close();
    }
}
