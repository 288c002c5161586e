package io.stave.engine.format.summary;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * What queries had learned when the store was closed. It is a cache, and belongs to exactly one MANIFEST, that of the
 * close. Every release installs another before it changes or repairs anything, so the two never describe different
 * contents (I19). Little-endian:
 *
 * <pre>
 *   file header  64   file id: the generation of the MANIFEST. Fields: its fingerprint u64; counts, ranges, tables + 1,
 *                     each u32
 *   count             keys u64, since i64, key space
 *   dead range        sequence u64, not before i64, weight u64, from, to
 *   table             index u16, last sequence u64
 *   checksum      4   CRC32C of those fields and all entries
 * </pre>
 *
 * A key space or bound has a u16 length.
 *
 * @param tables those of the keydir image that the counted keydir was loaded from
 */
public record Summary(List<Count> counts, List<DeadRange> deadRanges, List<Table> tables) {

    public static final String NAME = "SUMMARY";
    public static final Summary EMPTY = new Summary(List.of(), List.of(), List.of());

    /** The longest key space or bound that is worth saving. */
    public static final int MAX_KEY_LENGTH = 1024;

    private static final long MAGIC = FileHeader.magic("STAVESUM");
    private static final int VERSION = 1;
    private static final int MAX_LENGTH = 16 << 20;

    /** The number of keys in a key space, which is right while the clock is not before {@code since}. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record Count(byte[] space, long keys, long since) {}

    /** Keys whose records are dead up to a sequence, while the clock is not before {@code notBefore}. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record DeadRange(byte[] from, byte[] to, long sequence, long notBefore, long weight) {}

    /** A table of the keydir image, and the last sequence that it may reflect. */
    public record Table(int index, long lastSequence) {}

    public boolean isEmpty() {
        return counts.isEmpty() && deadRanges.isEmpty();
    }

    /** The length of its file. */
    public int length() {
        int length = FileHeader.LENGTH + tables.size() * (Short.BYTES + Long.BYTES) + Integer.BYTES;
        for (Count count : counts) {
            length += 2 * Long.BYTES + Short.BYTES + count.space.length;
        }
        for (DeadRange range : deadRanges) {
            length += 3 * Long.BYTES + 2 * Short.BYTES + range.from.length + range.to.length;
        }
        return length;
    }

    /** Writes the file for the current MANIFEST. It is not synced: one that a crash has torn is ignored. */
    public void write(StoreDirectory directory) throws IOException {
        Manifest manifest = ManifestFile.read(directory);
        ByteBuffer header = FileHeader.begin(MAGIC, VERSION, manifest.storeId(), manifest.generation());
        header.position(FileHeader.FIELDS_OFFSET)
                .putLong(ManifestFile.fingerprint(manifest))
                .putInt(counts.size())
                .putInt(deadRanges.size())
                .putInt(tables.size() + 1);
        FileHeader.writeChecksum(header);
        ByteBuffer out =
                ByteBuffer.allocate(length()).order(ByteOrder.LITTLE_ENDIAN).put(header.clear());
        for (Count count : counts) {
            putKey(out.putLong(count.keys).putLong(count.since), count.space);
        }
        for (DeadRange range : deadRanges) {
            putKey(out.putLong(range.sequence).putLong(range.notBefore).putLong(range.weight), range.from);
            putKey(out, range.to);
        }
        for (Table table : tables) {
            out.putShort((short) table.index).putLong(table.lastSequence);
        }
        out.putInt(checksum(out));
        try (WritableFile file = directory.create(NAME)) {
            file.write(out.flip(), 0);
        }
    }

    private static void putKey(ByteBuffer out, byte[] key) {
        out.putShort((short) key.length).put(key);
    }

    /** Returns the summary that belongs to a MANIFEST, or an empty one if the file is unusable for any reason. */
    public static Summary read(StoreDirectory directory, Manifest manifest) {
        try (ReadableFile file = directory.open(NAME)) {
            ByteBuffer header = FileHeader.read(file, MAGIC, VERSION);
            long length = file.length();
            if (header.getLong(FileHeader.FIELDS_OFFSET) != ManifestFile.fingerprint(manifest)
                    || length < FileHeader.LENGTH + Integer.BYTES
                    || length > MAX_LENGTH) {
                return EMPTY;
            }
            ByteBuffer in = ByteBuffer.allocate((int) length).order(ByteOrder.LITTLE_ENDIAN);
            boolean intact = file.read(in, 0) == length && in.getInt((int) length - Integer.BYTES) == checksum(in);
            return intact ? decode(in) : EMPTY;
        } catch (IOException | CorruptionException | FormatVersionException | BufferUnderflowException e) {
            return EMPTY;
        }
    }

    private static Summary decode(ByteBuffer in) {
        int countsLeft = in.getInt(FileHeader.FIELDS_OFFSET + Long.BYTES);
        int rangesLeft = in.getInt(FileHeader.FIELDS_OFFSET + Long.BYTES + Integer.BYTES);
        int tableCount = in.getInt(FileHeader.FIELDS_OFFSET + Long.BYTES + 2 * Integer.BYTES) - 1;
        in.position(FileHeader.LENGTH);
        List<Count> counts = new ArrayList<>();
        for (; countsLeft > 0; countsLeft--) {
            long keys = in.getLong();
            long since = in.getLong();
            counts.add(new Count(getKey(in), keys, since));
        }
        List<DeadRange> ranges = new ArrayList<>();
        for (; rangesLeft > 0; rangesLeft--) {
            long sequence = in.getLong();
            long notBefore = in.getLong();
            long weight = in.getLong();
            ranges.add(new DeadRange(getKey(in), getKey(in), sequence, notBefore, weight));
        }
        List<Table> tables = new ArrayList<>();
        while (tables.size() < tableCount) {
            tables.add(new Table(Short.toUnsignedInt(in.getShort()), in.getLong()));
        }
        // Release 0.8 does not record which keydir it has counted.
        return new Summary(tableCount < 0 ? List.of() : counts, ranges, tables);
    }

    private static byte[] getKey(ByteBuffer in) {
        byte[] key = new byte[Short.toUnsignedInt(in.getShort())];
        in.get(key);
        return key;
    }

    /** Covers the fingerprint too, so that the header of one file does not verify with the rest of another. */
    private static int checksum(ByteBuffer file) {
        CRC32C crc = new CRC32C();
        crc.update(file.slice(FileHeader.FIELDS_OFFSET, FileHeader.FIELDS_LENGTH));
        crc.update(file.slice(FileHeader.LENGTH, file.capacity() - FileHeader.LENGTH - Integer.BYTES));
        return (int) crc.getValue();
    }
}
