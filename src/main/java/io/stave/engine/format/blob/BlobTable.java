package io.stave.engine.format.blob;

import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.StoreId;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * The checksum table at the end of a blob file, and the layout of that file. Little-endian:
 *
 * <pre>
 *   0        64                          64 + length                              end
 *   +--------+---------------------------+------------------+-----------+---------+
 *   | header | the value, chunk by chunk | checksum of each | length    | chunk   |
 *   |        |                           | chunk, u32 each  | u64       | len u32 |
 *   +--------+---------------------------+------------------+-----------+---------+
 * </pre>
 *
 * The header is a {@link FileHeader} with magic {@code STAVEBLB}. A chunk's checksum is its CRC32C XORed with a
 * {@link ChecksumMask} of store, blob and offset, so a misplaced chunk fails verification. The table's own checksum
 * includes the two lengths and is stored in the {@link BlobReference}, so the referring record covers the whole blob.
 */
final class BlobTable {

    private static final int LENGTHS = 8 + 4;

    private final long seed;
    private int[] checksums;

    BlobTable(StoreId storeId, long id, int capacity) {
        this.seed = ChecksumMask.seed(BlobFile.MAGIC, storeId, id);
        this.checksums = new int[capacity];
    }

    /** The encoded length of a table with this many chunks. */
    static long length(int chunks) {
        return (long) chunks * Integer.BYTES + LENGTHS;
    }

    /** Returns the checksum of a chunk at file offset {@code offset}. The buffer must not be a file mapping (I9). */
    int checksum(ByteBuffer chunk, long offset) {
        CRC32C crc = new CRC32C();
        crc.update(chunk.duplicate());
        return (int) crc.getValue() ^ ChecksumMask.at(seed, offset);
    }

    void set(int index, int checksum) {
        if (index >= checksums.length) {
            checksums = Arrays.copyOf(checksums, Math.max(index + 1, 2 * checksums.length));
        }
        checksums[index] = checksum;
    }

    int get(int index) {
        return checksums[index];
    }

    /** Encodes the table for the first {@code chunks} chunks into a new buffer. */
    ByteBuffer encode(int chunks, long length, int chunkLength) {
        ByteBuffer bytes = ByteBuffer.allocate(Math.toIntExact(length(chunks))).order(ByteOrder.LITTLE_ENDIAN);
        for (int i = 0; i < chunks; i++) {
            bytes.putInt(checksums[i]);
        }
        return bytes.putLong(length).putInt(chunkLength).flip();
    }

    /** Loads the checksums from a little-endian buffer. */
    void decode(ByteBuffer bytes, int chunks) {
        for (int i = 0; i < chunks; i++) {
            set(i, bytes.getInt(i * Integer.BYTES));
        }
    }
}
