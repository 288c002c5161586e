package io.stave.engine.format.image;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.format.image.TableHeader.SegmentEntry;
import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.ColdReader;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.MappedCopy;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.WritableFile;
import io.stave.engine.keydir.SavedTable;
import io.stave.engine.keydir.TableShape;
import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * The format of one file of the keydir image. Little-endian:
 *
 * <pre>
 *   file header  64   file id: the stripe. Fields: watermark, last sequence, epoch, each u64
 *   table        24   hash check u64; keys, slots, home slots, segments, each u32
 *   segment      36   id, digest, earliest expiry, each u64; tombstone bytes, expired bytes, sealed, each u32
 *   ...               zeros, then a CRC32C that ends at a multiple of 512
 *   block       512   21 slots, CRC32C of all slots so far, masked CRC32C
 *   ...
 * </pre>
 */
public final class TableFile {

    public static final long MAGIC = FileHeader.magic("STAVEKDT");
    public static final int VERSION = 1;

    private static final String PREFIX = "keydir-";
    private static final String SUFFIX = ".table";
    private static final int BLOCK = SavedTable.BLOCK_LENGTH;
    private static final int PAYLOAD = SavedTable.BLOCK_SLOTS * TableShape.SLOT;
    private static final int CHECKSUM = Integer.BYTES;
    private static final int SEGMENTS_OFFSET = FileHeader.LENGTH + 24;
    private static final int SEGMENT_LENGTH = 36;
    private static final int WRITE_LENGTH = 512 * BLOCK;
    private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);

    /** A file whose header has been verified. Its blocks are verified as they are read. */
    record Content(TableHeader header, SavedTable.Blocks blocks) {}

    private TableFile() {}

    public static String name(int index) {
        return PREFIX + HexFormat.of().toHexDigits((byte) index) + SUFFIX;
    }

    /** Whether this is the name of a table. */
    public static boolean isName(String name) {
        return name.startsWith(PREFIX)
                && name.endsWith(SUFFIX)
                && name.length() == PREFIX.length() + 2 + SUFFIX.length();
    }

    /** Whether a little-endian block has the checksum of all slots so far, which releases before 0.8 did not write. */
    public static boolean coversEarlierBlocks(ByteBuffer block) {
        return block.getInt(PAYLOAD) != 0;
    }

    /** The length of what precedes the blocks, in a store with this many segments. */
    public static long headerLength(long segments) {
        return (SEGMENTS_OFFSET + segments * SEGMENT_LENGTH + CHECKSUM + BLOCK - 1) / BLOCK * BLOCK;
    }

    /** Writes a table whose slots are at the start of {@code slots}. Does not sync. */
    public static void write(WritableFile file, TableHeader header, ByteBuffer slots) throws IOException {
        byte[] encoded = encode(header);
        long seed = seed(header, encoded);
        file.write(ByteBuffer.wrap(encoded), 0);

        int length = header.shape().slots() * TableShape.SLOT;
        byte[] piece = new byte[(int) Math.min(WRITE_LENGTH, (long) SavedTable.blockCount(header.shape()) * BLOCK)];
        long position = encoded.length;
        CRC32C allSlots = new CRC32C(); // lets the last block identify the whole file in a checkpoint
        for (int done = 0; done < length; ) {
            int at = 0;
            for (; at < piece.length && done < length; at += BLOCK) {
                int payload = Math.min(PAYLOAD, length - done);
                slots.get(done, piece, at, payload);
                Arrays.fill(piece, at + payload, at + PAYLOAD, (byte) 0);
                allSlots.update(piece, at, PAYLOAD);
                INT.set(piece, at + PAYLOAD, (int) allSlots.getValue());
                INT.set(piece, at + BLOCK - CHECKSUM, blockChecksum(piece, at, seed, position + at));
                done += payload;
            }
            file.write(ByteBuffer.wrap(piece, 0, at), position);
            position += at;
        }
    }

    private static byte[] encode(TableHeader header) {
        ByteBuffer start = FileHeader.begin(MAGIC, VERSION, header.storeId(), header.index());
        start.position(FileHeader.FIELDS_OFFSET)
                .putLong(header.watermark())
                .putLong(header.lastSequence())
                .putLong(header.epoch());
        FileHeader.writeChecksum(start);

        byte[] bytes = new byte[Math.toIntExact(headerLength(header.segments().size()))];
        ByteBuffer out = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).put(start.clear());
        TableShape shape = header.shape();
        out.putLong(header.hashCheck())
                .putInt(shape.keys())
                .putInt(shape.slots())
                .putInt(shape.homes());
        out.putInt(header.segments().size());
        for (SegmentEntry segment : header.segments()) {
            out.putLong(segment.id()).putLong(segment.digest()).putLong(segment.minExpiry());
            out.putInt(segment.tombstoneBytes()).putInt(segment.expiredBytes()).putInt(segment.sealed() ? 1 : 0);
        }
        out.putInt(bytes.length - CHECKSUM, headerChecksum(bytes));
        return bytes;
    }

    /** Reads the header of a file. Throws {@link IOException} if it is damaged, or from a newer release. */
    static Content read(String name, Mapping mapping, ColdReader cold) throws IOException {

        ByteBuffer start = ByteBuffer.allocate(SEGMENTS_OFFSET).order(ByteOrder.LITTLE_ENDIAN);
        readStart(name, mapping, cold, start);
        try {
            FileHeader.verify(start.clear(), name, MAGIC, VERSION);
        } catch (CorruptionException e) {
            throw new IOException("its header is damaged", e);
        } catch (FormatVersionException e) {
            throw new IOException("a newer release wrote it", e);
        }
        long hashCheck = start.position(FileHeader.LENGTH).getLong();
        TableShape shape = new TableShape(start.getInt(), start.getInt(), start.getInt());
        long segments = Integer.toUnsignedLong(start.getInt());
        long blocksOffset = headerLength(segments);
        if (!shape.isValid() || mapping.length() != blocksOffset + (long) SavedTable.blockCount(shape) * BLOCK) {
            throw new IOException("its length does not match its header");
        }

        byte[] bytes = new byte[Math.toIntExact(blocksOffset)];
        ByteBuffer in = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        readStart(name, mapping, cold, in);
        if (in.getInt(bytes.length - CHECKSUM) != headerChecksum(bytes)) {
            throw new IOException("its header is damaged");
        }
        start.position(FileHeader.FIELDS_OFFSET);
        TableHeader header = new TableHeader(
                FileHeader.storeId(start),
                (int) FileHeader.id(start),
                start.getLong(),
                start.getLong(),
                start.getLong(),
                hashCheck,
                shape,
                decodeSegments(in.position(SEGMENTS_OFFSET), (int) segments));
        return new Content(header, new MappedBlocks(mapping, (int) blocksOffset, seed(header, bytes), cold));
    }

    private static void readStart(String name, Mapping mapping, ColdReader cold, ByteBuffer into) throws IOException {
        if (!cold.read(mapping, into, 0)) {
            new MappedFile(name, mapping).read(into.clear(), 0);
        }
    }

    private static List<SegmentEntry> decodeSegments(ByteBuffer in, int count) {
        List<SegmentEntry> segments = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            long id = in.getLong();
            long digest = in.getLong();
            long minExpiry = in.getLong();
            int tombstoneBytes = in.getInt();
            int expiredBytes = in.getInt();
            segments.add(new SegmentEntry(id, in.getInt() != 0, digest, tombstoneBytes, expiredBytes, minExpiry));
        }
        return segments;
    }

    private record MappedBlocks(Mapping file, int offset, long seed, ColdReader cold) implements SavedTable.Blocks {

        @Override
        public void read(int index, byte[] into) throws IOException {
            copy(index, into, ColdReader.NEVER);
        }

        @Override
        public void readRandom(int index, byte[] into) throws IOException {
            copy(index, into, cold);
        }

        private void copy(int index, byte[] into, ColdReader reader) throws IOException {
            int position = offset + index * BLOCK;
            try {
                if (!reader.read(file, ByteBuffer.wrap(into), position)) {
                    MappedCopy.copy(file.buffer(), position, into, BLOCK);
                }
            } catch (InternalError e) {
                throw new IOException("the disk failed or the file was truncated", e);
            }
            if ((int) INT.get(into, BLOCK - CHECKSUM) != blockChecksum(into, 0, seed, position)) {
                throw new IOException("the block at offset " + position + " is damaged");
            }
        }
    }

    /** Skips the file header's own checksum, which would cancel out the bytes that it covers. */
    private static int headerChecksum(byte[] header) {
        CRC32C crc = new CRC32C();
        crc.update(header, 0, FileHeader.LENGTH - CHECKSUM);
        crc.update(header, FileHeader.LENGTH, header.length - FileHeader.LENGTH - CHECKSUM);
        return (int) crc.getValue();
    }

    /** Binds blocks to their header, so that those of an earlier version of the file do not verify. */
    private static long seed(TableHeader header, byte[] encoded) {
        int checksum = (int) INT.get(encoded, encoded.length - CHECKSUM);
        return ChecksumMask.seed(MAGIC, header.storeId(), Integer.toUnsignedLong(checksum));
    }

    private static int blockChecksum(byte[] bytes, int at, long seed, long position) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, at, BLOCK - CHECKSUM);
        return (int) crc.getValue() ^ ChecksumMask.at(seed, position);
    }
}
