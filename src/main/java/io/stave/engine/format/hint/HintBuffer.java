package io.stave.engine.format.hint;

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
 * Collects the entries of a segment's hint while the segment is written, so that it need not be read again: one for
 * each record, in the order of the records, and the offsets of records that a later one of their key replaced.
 *
 * <p>Takes memory outside the heap, {@value #PIECE} bytes at a time so that no append waits long for it, and
 * {@value #MOST} bytes at most. If that is not enough, or there is no memory, everything is discarded, and the hint is
 * made by reading the segment. Not thread-safe.
 */
public final class HintBuffer implements Closeable {

    /** The most bytes for one segment. */
    public static final int MOST = 16 << 20;

    /** The bytes that are allocated at a time: more than the longest entry. */
    static final int PIECE = 128 << 10;

    private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

    private final StoreDirectory directory;
    private final Pieces entries = new Pieces();
    private final Pieces superseded = new Pieces();
    private int pieces;
    private long count;
    private boolean onlyLastingPuts = true;
    private boolean discarded;

    /** A piece of memory and how much of it is used. */
    private static final class Piece {
        private @Nullable Mapping memory;
        private ByteBuffer bytes = NOTHING;
        private int end;

        void release() {
            bytes = NOTHING;
            end = 0;
            if (memory != null) {
                memory.release();
                memory = null;
            }
        }
    }

    /** Pieces of memory, one after the other. */
    private final class Pieces {
        private final List<Piece> all = new ArrayList<>();
        private Piece last = new Piece();

        /** Whether {@code bytes} more fit into {@link #last}, after another piece was allocated if need be. */
        boolean hasRoom(int bytes) {
            return last.bytes.capacity() - last.end >= bytes || grow();
        }

        /** Allocates another piece; if that fails everything is discarded. */
        private boolean grow() {
            if (discarded || (pieces + 1) * PIECE > MOST) {
                discard();
                return false;
            }
            try {
                Piece next = new Piece();
                all.add(next);
                Mapping memory = directory.allocate(PIECE);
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
            all.forEach(Piece::release);
            all.clear();
        }
    }

    /** Creates an empty buffer, which takes no memory yet. */
    public HintBuffer(StoreDirectory directory) {
        this.directory = directory;
    }

    /** Adds the entry of a record; the parameters are those of {@link HintWriter#add}. */
    public void add(
            int kind,
            int flags,
            long sequence,
            long recordOffset,
            int recordLength,
            long expiry,
            ByteBuffer key,
            int keyPosition,
            int keyLength) {
        int kept = flags & HintFormat.EXPIRY;
        int length = HintFormat.entryLength(kept, keyLength);
        if (!entries.hasRoom(length)) {
            return;
        }
        Piece last = entries.last;
        ByteBuffer bytes = last.bytes;
        int at = last.end;
        HintFormat.putEntry(bytes, at, kind, kept, sequence, (int) recordOffset, recordLength, keyLength);
        if (kept != 0) {
            HintFormat.putExpiry(bytes, at, expiry);
        }
        bytes.put(HintFormat.keyPosition(at, kept), key, keyPosition, keyLength);
        last.end = at + length;
        onlyLastingPuts &= kept == 0 && kind != HintFormat.TOMBSTONE;
        count++;
    }

    /** Notes that a later record of the same key has replaced the one at this offset. */
    public void supersede(int recordOffset) {
        if (superseded.hasRoom(Integer.BYTES)) {
            Piece last = superseded.last;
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

    /** Whether all {@code records} have an entry; false after anything was discarded. */
    public boolean holdsAll(long records) {
        return !discarded && count == records;
    }

    /**
     * Whether all entries are puts without an expiry. Then {@link #supersede} has been told of every replaced record,
     * since the keydir names it at each put. It does not after a delete or an expiry, when the keydir has no location
     * for the key.
     */
    public boolean onlyLastingPuts() {
        return onlyLastingPuts;
    }

    /** Shows the offsets of the replaced records. */
    public void readSuperseded(IntConsumer visitor) {
        for (Piece piece : superseded.all) {
            for (int at = 0; at < piece.end; at += Integer.BYTES) {
                visitor.accept(piece.bytes.getInt(at));
            }
        }
    }

    /** Shows the entries, in the order they were added. */
    public void read(HintVisitor visitor) throws IOException {
        HintCursor cursor = new HintCursor();
        for (Piece piece : entries.all) {
            for (int at = 0; at < piece.end; ) {
                cursor.set(piece.bytes, at);
                visitor.entry(cursor);
                at += HintFormat.entryLength(cursor.flags(), cursor.keyLength());
            }
        }
    }

    /** Frees the memory; whatever is added later is discarded. */
    @Override
    public void close() {
        discard();
    }
}
