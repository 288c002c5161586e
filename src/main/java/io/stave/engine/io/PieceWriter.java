package io.stave.engine.io;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Buffers sequential writes into aligned {@linkplain PageCache#PIECE pieces}, which the page cache allocates, writes
 * back and maps with far less work than single pages. Not thread-safe.
 */
public final class PieceWriter {

    private final WritableFile file;
    private final ByteBuffer piece = ByteBuffer.allocate(PageCache.PIECE);

    /** The file offset of the first buffered byte. */
    private long offset;

    /** Starts writing at {@code offset}. */
    public PieceWriter(WritableFile file, long offset) {
        this.file = file;
        this.offset = offset;
    }

    /** The file offset of the next appended byte. */
    public long position() {
        return offset + piece.position();
    }

    /** Appends the remaining bytes of {@code source}. */
    public void append(ByteBuffer source) throws IOException {
        while (source.hasRemaining()) {
            int count = PageCache.next(position(), source.remaining());
            piece.put(piece.position(), source, source.position(), count).position(piece.position() + count);
            source.position(source.position() + count);
            if (position() % PageCache.PIECE == 0) {
                flush();
            }
        }
    }

    /** Writes the buffered bytes. */
    public void flush() throws IOException {
        int count = piece.position();
        if (count > 0) {
            file.write(piece.flip(), offset);
            offset += count;
            piece.clear();
        }
    }
}
