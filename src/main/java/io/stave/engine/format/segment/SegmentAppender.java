package io.stave.engine.format.segment;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.PageCache;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The write side of an active segment: appends through a channel, forces, and keeps the readable {@link Segment} mapped
 * ahead of the data.
 *
 * <p>The file is extended ahead of the data, because a mapping must not reach beyond the end of its file and should not
 * be made again for each record. It grows in steps that double up to an eighth of the capacity, or end with a whole
 * block of the page cache; zeros at the end are valid (I4). Bytes are written through the channel, so that a full disk
 * is an exception and not a SIGBUS. Only over zeros that were written in this way short records may be stored through a
 * mapping ({@link #store}).
 *
 * <p>{@link ZerosAhead} writes zeros ahead of the data where that makes appends faster.
 *
 * <p>A segment is created ahead of its use; {@link #begin} comes before the first append.
 *
 * <p>One thread at a time appends, and sees what the one before has written (the leaders of the write path);
 * {@link #force} may run at the same time on any thread.
 */
public final class SegmentAppender implements Closeable {

    private static final int FIRST_STEP = 64 * 1024;

    /** The longest step, as a part of the capacity, so that unused space stays small. */
    static final int STEPS = 8;

    private static final int ZERO_PAGE = 4096;

    private final StoreDirectory directory;
    private final WritableFile file;
    private final SegmentHeader header;
    private final Segment segment;
    private final Consumer<Mapping> retire;
    private final Digest digest;
    private final ZerosAhead zeros;

    // The appending thread only.
    private long capacity;
    private long longest;
    private long mapped;
    private long position = SegmentHeader.LENGTH;
    private long marked;

    // Written under the force lock.
    private final ReentrantLock forceLock = new ReentrantLock();
    private volatile long forced = SegmentHeader.LENGTH;
    private volatile int forces;
    private @Nullable IOException broken;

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
     * Creates the file, writes its header and forces it; the directory is not forced.
     *
     * @param capacity how long the segment may get, in bytes, as far as is known now
     * @param retire takes a mapping that was replaced, and releases it when its readers have left
     * @param background writes zeros ahead
     * @throws IOException if that fails; then no file is left behind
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
            long length = Math.min(FIRST_STEP, Math.max(capacity, SegmentHeader.LENGTH));
            file.extend(length);
            file.write(header.encode(), 0);
            file.force();
            Segment segment = Segment.active(
                    header.storeId(), header.segmentId(), map(directory, name, length), header.baseSequence());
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
     * Makes this the active segment: writes the link, if there is a previous one. If that fails it may be called again.
     *
     * @param firstSequence the sequence of the first record to come
     * @param predecessor the id of the previous segment, which the header names, or 0
     * @param predecessorLength the bytes in use there, or 0
     * @param length the length in bytes beyond which {@link #fits} returns false, unless the segment is empty
     * @throws IOException if the link cannot be written
     * @throws IllegalStateException if the header names another segment
     */
    public void begin(long firstSequence, long predecessor, long predecessorLength, long length) throws IOException {
        if (header.predecessorId() != predecessor) {
            throw new IllegalStateException(segment.name() + " was created to follow " + header.predecessorId()
                    + ", and the log comes from " + predecessor);
        }
        if (header.predecessorId() != 0) {
            ByteBuffer link = SegmentLink.encode(header, predecessorLength);
            file.write(link.duplicate(), SegmentHeader.LENGTH);
            digest.add(RecordFormat.storedChecksum(link, 0));
            position = SegmentHeader.LENGTH + SegmentLink.LENGTH;
        }
        capacity = length;
        longest = 2 * length;
        segment.begin(firstSequence);
    }

    /** The header of the file. */
    public SegmentHeader header() {
        return header;
    }

    /** The same segment for readers. */
    public Segment segment() {
        return segment;
    }

    /** The offset of the next byte. */
    public long position() {
        return position;
    }

    /** The digest of all that was appended. */
    public Digest digest() {
        return digest;
    }

    /** Whether no record was appended. */
    public boolean isEmpty() {
        return segment.length() == SegmentHeader.LENGTH;
    }

    /** Whether {@code bytes} more are within the capacity; an empty segment takes any number. */
    public boolean fits(long bytes) {
        return position + bytes <= capacity || isEmpty();
    }

    /** Twice the length at {@link #begin}: the usual limit of {@link #stretch}. */
    public long longest() {
        return longest;
    }

    /** Raises the capacity so that {@code bytes} more fit, but not above {@code limit}; returns whether they fit. */
    public boolean stretch(long bytes, long limit) {
        long needed = position + bytes;
        if (needed > limit) {
            return false;
        }
        capacity = Math.min(limit, Math.max(needed, capacity + capacity / STEPS));
        return true;
    }

    /** Whether the next segment should be created. */
    public boolean halfFull() {
        return position > capacity / 2;
    }

    /** Extends file and mapping, if need be, for {@code bytes} more. */
    public void reserve(long bytes) throws IOException {
        long needed = position + bytes;
        zeros.claim(needed);
        if (needed > mapped) {
            lengthen(needed);
        }
    }

    /** Writes zeros behind the next {@code bytes}, which are reserved, if that makes appends faster. */
    public void zeroAhead(long bytes) {
        long needed = position + bytes;
        if (zeros.undecided(needed)) {
            zeros.extend(position, needed, Math.min(mapped, capacity), capacity, forces);
        }
    }

    private void lengthen(long needed) throws IOException {
        long step = Math.min(mapped, Math.max(FIRST_STEP, capacity / STEPS));
        long length = Math.max(needed, Math.min(mapped + step, capacity));
        if (capacity >= 2 * PageCache.BLOCK) {
            // The kernel maps a block in one piece only if all of it is inside the mapping.
            length = (length + PageCache.BLOCK - 1) / PageCache.BLOCK * PageCache.BLOCK;
        }
        zeros.claim(Long.MAX_VALUE); // nothing may be written beyond the end of the file meanwhile
        file.extend(length);
        Mapping longer = map(directory, segment.name(), length);
        mapped = length;
        retire.accept(segment.remap(longer));
    }

    /** Writes at {@code at}, which lies in the reserved range; the bytes do not count until {@link #advance}. */
    public void write(ByteBuffer source, long at) throws IOException {
        file.write(source, at);
    }

    /** As {@link #write}, for bytes that are not forced next. For short ones there may be no system call. */
    public void store(ByteBuffer source, long at) throws IOException {
        if (zeros.canStore(at, source.remaining(), forces)) {
            file.overwrite(source, at);
        } else {
            file.write(source, at);
        }
    }

    /**
     * Makes the {@code bytes} written at {@link #position()} part of the segment; {@code maxSequence} is their largest
     * sequence.
     */
    public void advance(long bytes, long maxSequence) {
        position += bytes;
        segment.appended(position, maxSequence);
    }

    /**
     * Replaces whatever a failed append has left behind {@link #position()} by zeros, so that it is never confused with
     * a later one (I8). Writes only over bytes that were written, because these have disk space already, so it works on
     * a full disk.
     *
     * @throws IOException if that fails; then nothing may be appended any more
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
            // Otherwise the failed write could be back after a power cut, if the kernel has already written it to the
            // disk.
            forceFile();
        }
    }

    /** Returns the number of bytes up to the last one that is not zero. */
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
     * Forces everything appended before the call. May run during an append. After a failed force the next one would
     * succeed although data is missing, so the first failure is final, and every later call throws it again (I8).
     *
     * @return whether this call has forced anything
     * @throws IOException if this or an earlier force failed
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

    private boolean forceUpTo(long upTo) throws IOException {
        if (broken != null) {
            throw new IOException(segment.name() + ": an earlier force failed", broken);
        }
        if (forced >= upTo) {
            return false;
        }
        try {
            file.force();
        } catch (IOException e) {
            broken = e;
            throw e;
        }
        forced = upTo;
        forces = forces + 1;
        return true;
    }

    private void forceFile() throws IOException {
        forceLock.lock();
        try {
            file.force();
        } catch (IOException e) {
            broken = e;
            throw e;
        } finally {
            forceLock.unlock();
        }
    }

    /** Everything below this offset is on stable storage. */
    public long forced() {
        return forced;
    }

    /** The largest offset that a sync marker in this segment vouches for, or 0. The appending thread only. */
    public long marked() {
        return marked;
    }

    /** A sync marker for {@code offset} was appended. */
    public void marked(long offset) {
        marked = offset;
    }

    /** Closes the file; the segment stays readable. */
    @Override
    public void close() throws IOException {
        zeros.close();
        file.close();
    }
}
