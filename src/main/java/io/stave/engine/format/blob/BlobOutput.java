package io.stave.engine.format.blob;

import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Writes a blob: its chunks in any order, then its table. Nothing refers to it before that, so after a crash the next
 * open deletes it. For one thread at a time.
 */
public final class BlobOutput implements Closeable {

    private final StoreDirectory directory;
    private final long id;
    private final int chunkLength;
    private final WritableFile file;
    private final BlobTable table;

    private BlobOutput(StoreDirectory directory, StoreId storeId, long id, int chunkLength, WritableFile file) {
        this.directory = directory;
        this.id = id;
        this.chunkLength = chunkLength;
        this.file = file;
        this.table = new BlobTable(storeId, id, 16);
    }

    /** Creates the file, with its header. */
    public static BlobOutput create(StoreDirectory directory, StoreId storeId, long id, int chunkLength)
            throws IOException {
        WritableFile file = directory.create(BlobNames.blob(id));
        try {
            ByteBuffer header = FileHeader.begin(BlobFile.MAGIC, BlobFile.VERSION, storeId, id);
            FileHeader.writeChecksum(header);
            file.write(header, 0);
            return new BlobOutput(directory, storeId, id, chunkLength, file);
        } catch (IOException | RuntimeException e) {
            file.close();
            throw e;
        }
    }

    /** Continues a file that {@link #create} made, perhaps before a restart. */
    public static BlobOutput reopen(StoreDirectory directory, StoreId storeId, long id, int chunkLength)
            throws IOException {
        return new BlobOutput(directory, storeId, id, chunkLength, directory.reopen(BlobNames.blob(id)));
    }

    /**
     * Returns the bytes of a chunk on the heap, where a checksum may be computed. Others are copied, because they may
     * be a mapping of a file (I9).
     *
     * @throws IOException if they cannot be read
     */
    public static ByteBuffer onHeap(ByteBuffer chunk) throws IOException {
        if (chunk.hasArray()) {
            return chunk;
        }
        try {
            return ByteBuffer.allocate(chunk.remaining()).put(chunk.duplicate()).flip();
        } catch (InternalError e) {
            throw new IOException("the value cannot be read", e);
        }
    }

    public long id() {
        return id;
    }

    public int chunkLength() {
        return chunkLength;
    }

    /** Returns the checksum that {@link #write} will return for these bytes. */
    public int checksum(int index, ByteBuffer chunk) {
        return table.checksum(chunk, offset(index));
    }

    /**
     * Writes a chunk, from position to limit and {@linkplain #onHeap on the heap}. Only the last one may be shorter
     * than the others.
     *
     * @return its checksum
     */
    public int write(int index, ByteBuffer chunk) throws IOException {
        int checksum = checksum(index, chunk);
        file.write(chunk.duplicate(), offset(index));
        table.set(index, checksum);
        return checksum;
    }

    /** Whether the file has these bytes as chunk {@code index} already, of which the checksum alone is no proof. */
    public boolean holds(int index, ByteBuffer chunk) throws IOException {
        ByteBuffer there = ByteBuffer.allocate(chunk.remaining());
        try (ReadableFile written = directory.open(BlobNames.blob(id))) {
            int unused = written.read(there, offset(index));
        }
        return there.flip().equals(chunk);
    }

    /** Tells the checksum of a chunk that was written before a restart. */
    public void known(int index, int checksum) {
        table.set(index, checksum);
    }

    private long offset(int index) {
        return FileHeader.LENGTH + (long) index * chunkLength;
    }

    /** Forces what was written. */
    public void force() throws IOException {
        file.force();
    }

    /**
     * Writes the table, and forces the file and its name, so that a record may refer to the blob.
     *
     * @param length of the value; all of its chunks must have been written
     */
    public BlobReference finish(long length) throws IOException {
        BlobReference bare = new BlobReference(id, length, chunkLength, 0);
        ByteBuffer bytes = table.encode(bare.chunks(), length, chunkLength);
        long at = FileHeader.LENGTH + length;
        int checksum = table.checksum(bytes, at);
        file.write(bytes, at);
        file.force();
        directory.forceNames();
        return new BlobReference(id, length, chunkLength, checksum);
    }

    /** Closes the file. */
    @Override
    public void close() throws IOException {
        file.close();
    }
}
