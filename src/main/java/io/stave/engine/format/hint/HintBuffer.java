package io.stave.engine.format.hint;

import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Buffers hint entries while a segment is written, so that sealing need not read it back. Holds one entry per record in
 * log order, plus the offsets of superseded records.
 *
 * <p>Off-heap memory is allocated {@value #CHUNK_SIZE} bytes at a time, which keeps append latency low, up to
 * {@value #MAX_BYTES} bytes. If that is exceeded or an allocation fails, the buffer is discarded and the hint file is
 * built by scanning the segment. Not thread-safe.
 */
public final class HintBuffer implements Closeable {

    /** The maximum memory per segment. */
    public static final int MAX_BYTES = 16 << 20;

    /** The allocation unit, which exceeds the longest entry. */
    static final int CHUNK_SIZE = 128 << 10;

    private static final ByteBuffer EMPTY = ByteBuffer.allocate(0);

    private final StoreDirectory directory;
    private final ChunkList entries = new ChunkList();
    private final ChunkList superseded = new ChunkList();
    private int pieces;
    private long count;
    private boolean onlyPuts = true;
    private boolean discarded;

    /** A chunk of memory and its used length. */
    private static final class Chunk {
        private @Nullable Mapping memory;
        private ByteBuffer bytes = EMPTY;
        private int end;

        void release() {
            bytes = EMPTY;
            end = 0;
            if (memory != null) {
                memory.release();
                memory = null;
            }
        }
    }

    /** An append-only list of chunks. */
    private final class ChunkList {
        private final List<Chunk> all = new ArrayList<>();
        private Chunk last = new Chunk();

        /**
         * Ensures that {@link #last} has room for {@code bytes}, allocating a chunk if needed. Returns false on
         * failure.
         */
        boolean hasRoom(int bytes) {
            return last.bytes.capacity() - last.end >= bytes || grow();
        }

        /** Allocates another chunk, or discards the whole buffer if that fails. */
        private boolean grow() {
            if (discarded || (pieces + 1) * CHUNK_SIZE > MAX_BYTES) {
                discard();
                return false;
            }
            try {
                Chunk next = new Chunk();
                all.add(next);
                Mapping memory = directory.allocate(CHUNK_SIZE);
                next.memory = memory;
                next.bytes = memory.buffer();
                last = next;
                pieces++;
                return true;
            } catch (UncheckedIOException | OutOfMemoryError e) {
                discard();
                return false;
            }
        }

        void release() {
            all.forEach(Chunk::release);
            all.clear();
        }
    }

    /** Creates an empty buffer. Memory is allocated on demand. */
    public HintBuffer(StoreDirectory directory) {
        this.directory = directory;
    }

    public void add(KeyEntry entry) {
        int length = HintFormat.entryLength(entry.flags(), entry.keyLength());
        if (entries.hasRoom(length)) {
            Chunk last = entries.last;
            HintFormat.putEntry(last.bytes, last.end, entry);
            last.end += length;
            onlyPuts &= entry.isPut();
            count++;
        }
    }

    /** Marks the record at this offset as superseded by a later record for the same key. */
    public void supersede(int recordOffset) {
        if (superseded.hasRoom(Integer.BYTES)) {
            Chunk last = superseded.last;
            last.bytes.putInt(last.end, recordOffset);
            last.end += Integer.BYTES;
        }
    }

    private void discard() {
        discarded = true;
        count = 0;
        entries.release();
        superseded.release();
    }

    /** Whether there is an entry for each of the {@code records}. False once the buffer has been discarded. */
    public boolean holdsAll(long records) {
        return !discarded && count == records;
    }

    /**
     * Whether all entries are puts. Unless keys were swept, {@link #supersede} has then seen every superseded record,
     * because each put gets the previous location from the keydir. After a delete or a sweep the keydir has no location
     * to return.
     */
    public boolean onlyPuts() {
        return onlyPuts;
    }

    /** Visits the offsets of superseded records. */
    public void readSuperseded(IntConsumer visitor) {
        for (Chunk piece : superseded.all) {
            for (int at = 0; at < piece.end; at += Integer.BYTES) {
                visitor.accept(piece.bytes.getInt(at));
            }
        }
    }

    /** Visits the entries in insertion order. */
    public void read(HintVisitor visitor) throws IOException {
        HintCursor cursor = new HintCursor();
        for (Chunk piece : entries.all) {
            for (int at = 0; at < piece.end; ) {
                cursor.set(piece.bytes, at);
                visitor.entry(cursor);
                at += HintFormat.entryLength(cursor.flags(), cursor.keyLength());
            }
        }
    }

    /** Frees the memory. Later additions are ignored. */
    @Override
    public void close() {
        discard();
    }
}
