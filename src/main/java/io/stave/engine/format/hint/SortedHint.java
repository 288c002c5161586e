package io.stave.engine.format.hint;

import io.stave.engine.io.ColdReader;
import io.stave.engine.io.MappedCopy;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.PerThread;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A hint file that is open for seeks by {@link HintIterator}s: its index, its mapped blocks, and the
 * {@link BlockOutline} of each block that has been verified. It holds no file descriptor of its own.
 *
 * <p>Bytes are only ever copied out of the mapping, and the copy is verified (I9). So damage is detected even if it
 * occurs after a block was first read.
 *
 * <p>Thread-safe. Each access holds a reference, and the last release frees the memory, so readers never wait (I11).
 */
@SuppressWarnings("ByteBufferBackingArray") // whole heap buffers, so their array offset is 0
public final class SortedHint implements AutoCloseable {

    /** Smaller outline tables are not worth a mapping. */
    private static final int MAX_HEAP_TABLE = 16 << 10;

    private static final int CLOSED = Integer.MIN_VALUE;
    private static final long CLOSE_POLL_NANOS = 100_000;
    private static final int MAX_CLOSE_POLLS = 10_000;

    private static final PerThread<ByteBuffer> BLOCK =
            new PerThread<>(() -> HintFormat.allocate(HintFormat.TARGET_BLOCK));

    private final String name;
    private final HintIndex index;
    private final HintBlocks blocks;
    private final Mapping file;
    private final ByteBuffer mapped;

    /** The number of accesses in progress, plus {@link #CLOSED}. */
    private final AtomicInteger references = new AtomicInteger();

    private final @Nullable Mapping tableMemory;

    /** The outlines by fence. Null if there was no memory for them, so that every seek verifies a whole block. */
    private final @Nullable ByteBuffer table;

    private final Mutex mutex = new Mutex(LockRank.FILE);

    private SortedHint(HintReader reader, HintIndex index, Mapping file, StoreDirectory memory) {
        this.name = reader.fileName();
        this.index = index;
        this.blocks = reader.blocks();
        this.file = file;
        this.mapped = file.buffer();
        int bytes = index.firstFence(index.runs()) * BlockOutline.BYTES;
        if (bytes <= MAX_HEAP_TABLE) {
            this.tableMemory = null;
            this.table = HintFormat.allocate(bytes);
        } else {
            this.tableMemory = tryAllocate(memory, bytes);
            this.table = tableMemory == null ? null : tableMemory.buffer();
        }
    }

    private static @Nullable Mapping tryAllocate(StoreDirectory memory, int bytes) {
        try {
            return memory.allocate(bytes);
        } catch (UncheckedIOException | OutOfMemoryError e) {
            return null;
        }
    }

    /**
     * Loads the index of a hint file and maps its blocks. Closes the reader.
     *
     * @param memory allocates the outlines
     * @return null if the file is not sorted
     * @throws BadHintException if the file is corrupt or unreadable
     */
    public static @Nullable SortedHint open(HintReader reader, StoreDirectory memory) throws BadHintException {
        try (reader) {
            HintIndex index = reader.index();
            if (index == null) {
                return null;
            }
            Mapping file = reader.mapBlocks();
            try {
                return new SortedHint(reader, index, file, memory);
            } catch (RuntimeException | Error e) {
                file.release();
                throw e;
            }
        }
    }

    /** The number of sorted runs. Their key ranges may overlap. */
    public int runs() {
        return index.runs();
    }

    /** The mapped length in bytes. */
    public int length() {
        return file.length();
    }

    /** The mapping that a {@link ColdReader} receives. Its memory is not safe to access. */
    public Mapping mapping() {
        return file;
    }

    /** Whether this range is mapped, and not completely in the page cache. */
    public boolean isCold(int offset, int length) {
        try {
            retain();
        } catch (BadHintException e) {
            return false;
        }
        try {
            return length <= file.length() - offset && !file.resident(offset, length);
        } finally {
            release();
        }
    }

    /** Returns an iterator over one run for one-off use, which prefers the file to the mapping. */
    public HintIterator iterator(int run) {
        return new HintIterator(this, run, Mapping::readFile);
    }

    /** Returns the entry of a key, or null. For one-off use, like {@link #iterator}. */
    public @Nullable HintCursor find(byte[] key) throws BadHintException {
        HintIterator iterator = iterator(0);
        for (int run = 0; run < runs(); run++) {
            iterator.reset(this, run);
            HintCursor entry = iterator.seek(key, key, false);
            if (entry != null && entry.keyLength() == key.length && entry.hasPrefix(key)) {
                return entry;
            }
        }
        return null;
    }

    /**
     * Reads all blocks to check the key order and the index.
     *
     * @throws BadHintException if a check fails
     */
    public void verify() throws BadHintException {
        HintCursor entry = new HintCursor();
        for (int run = 0; run < runs(); run++) {
            int last = index.firstFence(run + 1) - 1;
            byte[] previous = {};
            for (int fence = index.firstFence(run); fence < last; fence++) {
                checkOrder(fence, index.compare(fence, previous) > 0 || index.isAmbiguous(fence, previous));
                ByteBuffer block = readBlock(fence, Mapping::readFile);
                int end = HintFormat.BLOCK_HEADER_LENGTH + HintFormat.payloadLength(block, 0);
                for (int at = HintFormat.BLOCK_HEADER_LENGTH; at < end; at = HintFormat.entryEnd(block, at)) {
                    entry.set(block, at);
                    byte[] key = entry.key();
                    checkOrder(fence, Arrays.compareUnsigned(previous, key) < 0 && index.compare(fence, key) <= 0);
                    previous = key;
                }
            }
            checkOrder(last, index.compare(last, previous) == 0);
        }
    }

    private void checkOrder(int fence, boolean ordered) throws BadHintException {
        if (!ordered) {
            throw new BadHintException(
                    name, "its keys are out of order or do not match its index, near offset " + index.offset(fence));
        }
    }

    HintIndex index() {
        return index;
    }

    /** Fetches the outline of a block, which is read and verified the first time. */
    void outline(int run, int fence, BlockOutline into, ColdReader cold) throws BadHintException {
        retain();
        try {
            if (table == null || !into.load(table, fence)) {
                into.compute(readBlock(fence, cold), index, run, fence);
                if (table != null) {
                    into.store(table, fence);
                }
            }
        } finally {
            release();
        }
    }

    /** Returns a verified block, valid until the calling thread reads another. */
    private ByteBuffer readBlock(int fence, ColdReader cold) throws BadHintException {
        long offset = index.offset(fence);
        int length = (int) (index.offset(fence + 1) - offset);
        blocks.checkBounds(offset, length);
        ByteBuffer block = length <= HintFormat.TARGET_BLOCK ? BLOCK.get() : HintFormat.allocate(length);
        copy((int) offset, length, block, cold);
        blocks.verify(block, offset, length);
        return block;
    }

    /** Copies a slice to the start of {@code into} and verifies it. */
    void readSlice(int offset, int length, int checksum, ByteBuffer into, ColdReader cold) throws BadHintException {
        copy(offset, length, into, cold);
        CRC32C crc = new CRC32C();
        crc.update(into.array(), 0, length);
        if ((int) crc.getValue() != checksum) {
            throw new BadHintException(name, "the entries at offset " + offset + " changed after they were verified");
        }
    }

    private void copy(int offset, int length, ByteBuffer into, ColdReader cold) throws BadHintException {
        retain();
        try {
            if (!cold.read(file, into.clear().limit(length), offset)) {
                MappedCopy.copy(mapped, offset, into.array(), length);
            }
        } catch (InternalError e) {
            throw new BadHintException(name, "the disk failed or the file was truncated", new IOException(e));
        } finally {
            release();
        }
    }

    private void retain() throws BadHintException {
        int count;
        do {
            count = references.get();
            if (count < 0) {
                throw new BadHintException(name, "it is closed");
            }
        } while (!references.compareAndSet(count, count + 1));
    }

    private void release() {
        if (references.decrementAndGet() == CLOSED) {
            free();
        }
    }

    private void free() {
        mutex.lock();
        try {
            file.release();
            if (tableMemory != null) {
                tableMemory.release();
            }
        } finally {
            mutex.unlock();
        }
    }

    /**
     * Unmaps the file. Iterators still in use get a {@link BadHintException}. Waits about a second at most for copies
     * in progress, because Windows cannot delete a mapped file.
     */
    @Override
    public void close() {
        references.updateAndGet(count -> count | CLOSED);
        for (int i = 0; i < MAX_CLOSE_POLLS; i++) {
            if (references.get() == CLOSED) {
                free();
                return;
            }
            Interrupts.sleepThrough(CLOSE_POLL_NANOS);
        }
    }
}
