package io.stave.engine.format.blob;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The journal of a resumable upload, which records its key and the chunks received. Little-endian:
 *
 * <pre>
 *   0        64                                80            84 + key length
 *   +--------+---------------------------------+-----+-------+-------+-----
 *   | header | begun u64, chunk u32, key length | key | crc   | entry | ...
 *   |        | u32                              |     | u32   | 16    |
 *   +--------+---------------------------------+-----+-------+-------+-----
 *   entry: index u32, length u32 (0 invalidates the chunk), chunk checksum u32, crc u32
 * </pre>
 *
 * The header is a {@link FileHeader} with magic {@code STAVEUPL}. Each crc is the CRC32C of the preceding bytes of its
 * section, XORed with the mask for its offset. A chunk is synced before its entry is written, and the entry is synced
 * before the chunk is acknowledged. Anything after the last valid entry is a torn write and is overwritten.
 */
public final class UploadJournal implements Closeable {

    public static final long MAGIC = FileHeader.magic("STAVEUPL");

    public static final int VERSION = 1;

    private static final int FIXED = 8 + 4 + 4;
    private static final int ENTRY = 4 * Integer.BYTES;
    private static final int CRC_IN_ENTRY = 3 * Integer.BYTES;

    /** A received chunk. */
    public record Chunk(int length, int checksum) {

        /**
         * Written by hand because on Java 17 the generated method leaks the class loader of an undeployed application.
         */
        @Override
        public boolean equals(@Nullable Object other) {
            return other instanceof Chunk that && length == that.length && checksum == that.checksum;
        }

        @Override
        public int hashCode() {
            return checksum;
        }
    }

    /**
     * The content of a journal.
     *
     * @param id the id of the upload and of the resulting blob
     * @param key the target key
     * @param createdAt the start time in epoch milliseconds
     * @param chunkLength the length of every chunk but the last
     * @param chunks the received chunks by index
     * @param end the offset for the next entry
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared or hashed
    public record State(long id, byte[] key, long createdAt, int chunkLength, Map<Integer, Chunk> chunks, long end) {
        /** The total size of the received chunks. */
        public long bytes() {
            return chunks.values().stream().mapToLong(Chunk::length).sum();
        }
    }

    private final WritableFile file;
    private final long seed;
    private long end;

    private UploadJournal(WritableFile file, StoreId storeId, long id, long end) {
        this.file = file;
        this.seed = ChecksumMask.seed(MAGIC, storeId, id);
        this.end = end;
    }

    /** Creates and syncs the journal of a new upload. Does not sync the directory. */
    public static UploadJournal create(
            StoreDirectory directory, StoreId storeId, long id, byte[] key, long createdAt, int chunkLength)
            throws IOException {
        WritableFile file = directory.create(BlobNames.upload(id));
        try {
            ByteBuffer header = FileHeader.begin(MAGIC, VERSION, storeId, id);
            FileHeader.writeChecksum(header);
            file.write(header, 0);
            UploadJournal journal = new UploadJournal(file, storeId, id, FileHeader.LENGTH);
            ByteBuffer head =
                    ByteBuffer.allocate(FIXED + key.length + Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
            head.putLong(createdAt).putInt(chunkLength).putInt(key.length).put(key);
            journal.append(head);
            return journal;
        } catch (IOException | RuntimeException | Error e) {
            file.close();
            throw e;
        }
    }

    /** Reopens a journal for appending after {@code state}. */
    public static UploadJournal reopen(StoreDirectory directory, StoreId storeId, State state) throws IOException {
        return new UploadJournal(directory.reopen(BlobNames.upload(state.id())), storeId, state.id(), state.end());
    }

    /**
     * Reads a journal.
     *
     * @throws CorruptionException if its initial record is invalid, which a crash can cause before the upload's id was
     *     returned
     * @throws FormatVersionException if a newer release wrote it
     */
    public static State read(StoreDirectory directory, long id) throws IOException {
        try (ReadableFile file = directory.open(BlobNames.upload(id))) {
            ByteBuffer header = FileHeader.read(file, MAGIC, VERSION);
            StoreId storeId = FileHeader.storeId(header);
            FileHeader.verifyIdentity(header, file.name(), storeId, id);
            ByteBuffer bytes = all(file);
            long seed = ChecksumMask.seed(MAGIC, storeId, id);
            int keyLength = bytes.remaining() < FIXED + Integer.BYTES ? -1 : bytes.getInt(12);
            int head = FIXED + keyLength;
            if (keyLength < 1
                    || keyLength > bytes.remaining() - FIXED - Integer.BYTES
                    || !verifies(bytes, 0, head, seed)) {
                throw new CorruptionException(
                        file.name(), FileHeader.LENGTH, "the upload's initial record", "no valid record");
            }
            byte[] key = new byte[keyLength];
            bytes.get(FIXED, key);
            Map<Integer, Chunk> chunks = new TreeMap<>();
            int at = head + Integer.BYTES;
            while (at + ENTRY <= bytes.limit() && verifies(bytes, at, CRC_IN_ENTRY, seed)) {
                Chunk chunk = new Chunk(bytes.getInt(at + 4), bytes.getInt(at + 8));
                if (chunk.length == 0) {
                    chunks.remove(bytes.getInt(at));
                } else {
                    chunks.put(bytes.getInt(at), chunk);
                }
                at += ENTRY;
            }
            return new State(id, key, bytes.getLong(0), bytes.getInt(8), chunks, FileHeader.LENGTH + at);
        }
    }

    private static ByteBuffer all(ReadableFile file) throws IOException {
        int length = Math.toIntExact(Math.max(0, file.length() - FileHeader.LENGTH));
        ByteBuffer bytes = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        file.read(bytes, FileHeader.LENGTH);
        return bytes.flip();
    }

    private static boolean verifies(ByteBuffer bytes, int at, int length, long seed) {
        return bytes.getInt(at + length) == crc(bytes, at, length, seed, (long) FileHeader.LENGTH + at);
    }

    private static int crc(ByteBuffer bytes, int at, int length, long seed, long offset) {
        CRC32C crc = new CRC32C();
        crc.update(bytes.duplicate().limit(at + length).position(at));
        return (int) crc.getValue() ^ ChecksumMask.at(seed, offset);
    }

    /** Appends and syncs the entry for a chunk that has already been synced. */
    public void recordChunk(int index, Chunk chunk) throws IOException {
        append(entry(index, chunk.length, chunk.checksum));
    }

    /** Durably invalidates a chunk that is about to be overwritten. */
    public void invalidate(int index) throws IOException {
        append(entry(index, 0, 0));
    }

    private static ByteBuffer entry(int index, int length, int checksum) {
        return ByteBuffer.allocate(ENTRY)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(index)
                .putInt(length)
                .putInt(checksum);
    }

    /** Appends the buffer and its checksum, and syncs the file. */
    private void append(ByteBuffer part) throws IOException {
        int length = part.position();
        part.putInt(crc(part, 0, length, seed, end));
        file.write(part.flip(), end);
        file.force();
        end += length + Integer.BYTES;
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
