package io.stave.engine.format.blob;

import io.stave.engine.io.FileHeader;
import io.stave.engine.io.MappedCopy;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Writes a blob file: the chunks in any order, then the checksum table. No record refers to the file until then, so the
 * next open deletes it after a crash. Not thread-safe.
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

    /** Creates the file and writes its header, with the id of the writer's epoch. */
    public static BlobOutput create(StoreDirectory directory, StoreId storeId, long id, long epoch, int chunkLength)
            throws IOException {
        return withHeader(directory, storeId, id, epoch, chunkLength, directory.create(BlobNames.blob(id)));
    }

    /**
     * Reopens a file from {@link #create}, possibly after a restart. It gets a new nonce, because a copy of the store
     * may continue it with other chunks.
     */
    public static BlobOutput reopen(StoreDirectory directory, StoreId storeId, long id, int chunkLength)
            throws IOException {
        return withHeader(directory, storeId, id, 0, chunkLength, directory.reopen(BlobNames.blob(id)));
    }

    private static BlobOutput withHeader(
            StoreDirectory directory, StoreId storeId, long id, long epoch, int chunkLength, WritableFile file)
            throws IOException {
        try {
            ByteBuffer header = FileHeader.begin(BlobFile.MAGIC, BlobFile.VERSION, storeId, id);
            header.putLong(FileHeader.FIELDS_OFFSET, directory.newNonce());
            header.putLong(BlobFile.EPOCH_OFFSET, epoch);
            FileHeader.writeChecksum(header);
            file.write(header, 0);
            return new BlobOutput(directory, storeId, id, chunkLength, file);
        } catch (IOException | RuntimeException | Error e) {
            file.close();
            throw e;
        }
    }

    /**
     * Returns the chunk as a heap buffer that is safe to checksum. Other buffers are copied, because they may be file
     * mappings (I9).
     *
     * @throws IOException if the buffer cannot be read
     */
    public static ByteBuffer onHeap(ByteBuffer chunk) throws IOException {
        if (chunk.hasArray()) {
            return chunk;
        }
        try {
            byte[] copy = new byte[chunk.remaining()];
            MappedCopy.copy(chunk, chunk.position(), copy, copy.length);
            return ByteBuffer.wrap(copy);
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
     * Writes the remaining bytes of a {@linkplain #onHeap heap buffer} as one chunk. Only the last chunk may be short.
     *
     * @return the chunk's checksum
     */
    public int write(int index, ByteBuffer chunk) throws IOException {
        int checksum = checksum(index, chunk);
        file.write(chunk.duplicate(), offset(index));
        table.set(index, checksum);
        return checksum;
    }

    /** Whether chunk {@code index} already holds exactly these bytes. A matching checksum alone would not prove it. */
    public boolean holds(int index, ByteBuffer chunk) throws IOException {
        ByteBuffer there = ByteBuffer.allocate(chunk.remaining());
        try (ReadableFile written = directory.open(BlobNames.blob(id))) {
            int unused = written.read(there, offset(index));
        }
        return there.flip().equals(chunk);
    }

    /** Restores the checksum of a chunk written before a restart. */
    public void restoreChecksum(int index, int checksum) {
        table.set(index, checksum);
    }

    private long offset(int index) {
        return FileHeader.LENGTH + (long) index * chunkLength;
    }

    public void force() throws IOException {
        file.force();
    }

    /**
     * Writes the table and syncs the file and the directory, after which a record may refer to the blob.
     *
     * @param length the value length; all of its chunks must have been written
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

    @Override
    public void close() throws IOException {
        file.close();
    }
}
