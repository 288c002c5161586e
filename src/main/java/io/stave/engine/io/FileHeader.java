package io.stave.engine.io;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.zip.CRC32C;

/**
 * The 64-byte header shared by the binary files of a store. Little-endian:
 *
 * <pre>
 *   0       8     12                 28      36                         60     64
 *   +-------+-----+------------------+-------+--------------------------+------+
 *   | magic | ver |     store id     | file  |  type-specific fields    | crc  |
 *   | 8     | u32 |     16           | id u64|  24                      | u32  |
 *   +-------+-----+------------------+-------+--------------------------+------+
 * </pre>
 *
 * <p>The checksum is the CRC32C of the first 60 bytes. The magic, version and checksum will keep their offsets in all
 * future versions. A bit flip in the version is therefore detected as corruption, and an unknown version with a valid
 * checksum must come from a newer release.
 */
public final class FileHeader {

    private static final int VERSION_OFFSET = 8;
    private static final int STORE_ID_OFFSET = VERSION_OFFSET + 4;
    private static final int ID_OFFSET = STORE_ID_OFFSET + StoreId.LENGTH;

    /** The offset of the type-specific fields. */
    public static final int FIELDS_OFFSET = ID_OFFSET + 8;

    /** The length of the type-specific fields. */
    public static final int FIELDS_LENGTH = 24;

    private static final int CHECKSUM_OFFSET = FIELDS_OFFSET + FIELDS_LENGTH;

    public static final int LENGTH = CHECKSUM_OFFSET + 4;

    public static final String FOREIGN_FILE_ADVICE =
            "Move that file out of the directory, and put the original back if it replaced one. If it is the MANIFEST that came from elsewhere, delete that and run 'stave repair'.";

    private FileHeader() {}

    /** Converts eight ASCII characters to a little-endian magic number. */
    public static long magic(String eightCharacters) {
        byte[] bytes = eightCharacters.getBytes(StandardCharsets.US_ASCII);
        if (bytes.length != Long.BYTES) {
            throw new IllegalArgumentException("magic must have 8 characters: " + eightCharacters);
        }
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).getLong();
    }

    /**
     * Returns a new little-endian header buffer. The caller adds the type-specific fields and then calls
     * {@link #writeChecksum}.
     */
    public static ByteBuffer begin(long magic, int version, StoreId storeId, long id) {
        ByteBuffer header = ByteBuffer.allocate(LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        header.putLong(0, magic).putInt(VERSION_OFFSET, version).putLong(ID_OFFSET, id);
        storeId.put(header, STORE_ID_OFFSET);
        return header;
    }

    public static void writeChecksum(ByteBuffer header) {
        header.putInt(CHECKSUM_OFFSET, checksum(header));
    }

    /**
     * Reads a file's header and verifies everything except its identity.
     *
     * @return the little-endian header, at position 0
     * @throws CorruptionException if the file is too short, or the magic or checksum is wrong
     * @throws FormatVersionException if the header is intact but its version is not in 1..{@code newest}
     */
    public static ByteBuffer read(ReadableFile file, long magic, int newest) throws IOException {
        ByteBuffer header = ByteBuffer.allocate(LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        file.read(header, 0);
        header.flip();
        verify(header, file.name(), magic, newest);
        return header;
    }

    /** Verifies the header at the start of a little-endian buffer. Throws like {@link #read}. */
    public static void verify(ByteBuffer header, String file, long magic, int newest) {
        if (header.limit() < LENGTH) {
            throw new CorruptionException(file, 0, "a header of " + LENGTH + " bytes", header.limit() + " bytes");
        }
        if (header.getLong(0) != magic) {
            throw new CorruptionException(file, 0, "magic " + text(magic), text(header.getLong(0)));
        }
        int stored = header.getInt(CHECKSUM_OFFSET);
        int actual = checksum(header);
        if (stored != actual) {
            throw new CorruptionException(
                    file,
                    CHECKSUM_OFFSET,
                    "a header with checksum " + hex(stored),
                    "one whose checksum is " + hex(actual));
        }
        int version = header.getInt(VERSION_OFFSET);
        if (version < 1 || version > newest) {
            throw new FormatVersionException(file, version, newest);
        }
    }

    /** Throws {@link CorruptionException} unless a verified header has the expected store id and file id. */
    public static void verifyIdentity(ByteBuffer header, String file, StoreId storeId, long id) {
        StoreId foundStore = storeId(header);
        if (!foundStore.equals(storeId)) {
            throw new CorruptionException(
                    file,
                    STORE_ID_OFFSET,
                    "store id " + storeId,
                    foundStore + ", a file of another store",
                    FOREIGN_FILE_ADVICE);
        }
        if (id(header) != id) {
            throw new CorruptionException(
                    file,
                    ID_OFFSET,
                    "file id " + id,
                    id(header) + ", a file that was renamed",
                    "Rename the file back: its name starts with "
                            + HexFormat.of().toHexDigits(id(header)) + ".");
        }
    }

    public static int version(ByteBuffer header) {
        return header.getInt(VERSION_OFFSET);
    }

    /** Returns the store id of a header that fails its checksum, corrected if only one of its bytes is wrong. */
    public static StoreId probableStoreId(ByteBuffer damaged) {
        ByteBuffer header = ByteBuffer.allocate(LENGTH).order(ByteOrder.LITTLE_ENDIAN);
        header.put(0, damaged, 0, LENGTH);
        for (int at = STORE_ID_OFFSET; at < ID_OFFSET; at++) {
            for (int value = 0; value < 1 << Byte.SIZE; value++) {
                if (checksum(header.put(at, (byte) value)) == header.getInt(CHECKSUM_OFFSET)) {
                    return storeId(header);
                }
            }
            header.put(at, damaged.get(at));
        }
        return storeId(header);
    }

    /** The store that the file belongs to. */
    public static StoreId storeId(ByteBuffer header) {
        return StoreId.get(header, STORE_ID_OFFSET);
    }

    public static long id(ByteBuffer header) {
        return header.getLong(ID_OFFSET);
    }

    private static int checksum(ByteBuffer header) {
        CRC32C crc = new CRC32C();
        crc.update(header.duplicate().position(0).limit(CHECKSUM_OFFSET));
        return (int) crc.getValue();
    }

    private static String hex(int checksum) {
        return String.format("%08x", checksum);
    }

    /** Formats a magic number as text, with a dot for each unprintable byte. */
    private static String text(long magic) {
        StringBuilder text = new StringBuilder(Long.BYTES);
        for (int i = 0; i < Long.BYTES; i++) {
            int c = (int) (magic >>> (8 * i)) & 0xFF;
            text.append(c > ' ' && c < 0x7F ? (char) c : '.');
        }
        return text.toString();
    }
}
