package io.stave.engine.format.manifest;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.format.manifest.ListedSegment.State;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentCompression;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.StoreId;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The on-disk layout of the MANIFEST. No other class depends on it. The file starts with a {@link FileHeader} with
 * magic {@code STAVEMAN}, the generation as its file id, and these type-specific fields:
 *
 * <pre>
 *   36               44                  52      56      60
 *   +----------------+-------------------+-------+-------+
 *   | sequence       | segment id        | count | ori-  |
 *   | ceiling u64    | ceiling u64       | u32   | gins  |
 *   +----------------+-------------------+-------+-------+
 * </pre>
 *
 * Next come the 16-byte secret, a 16-byte store id for each origin, and {@code count} segment entries in id order:
 *
 * <pre>
 *   0       8       9       10     12       16       24       32             40             48
 *   +-------+-------+-------+------+--------+--------+--------+--------------+--------------+
 *   | id    | state | flags | zero | origin | length | digest | min sequence | max sequence |
 *   | u64   | u8    | u8    | u16  | u32    | u64    | u64    | u64          | u64          |
 *   +-------+-------+-------+------+--------+--------+--------+--------------+--------------+
 * </pre>
 *
 * The file ends with a u32 that is written as 0 and ignored (up to release 0.3, the checksum of the KEYDIR file), and a
 * u32 CRC32C of everything before it. The {@link ManifestNotes}, the {@link #HISTORY history} and the {@link #KEPT
 * retention state} follow the origins and are included in their count. State: 1 active, 2 sealed. Flags: 1 damaged.
 * Origin: 0 for the store's own segments, otherwise a 1-based index into the origins.
 *
 * <p>Version 2 is written only while a segment is compressed. It appends the two fields of {@link SegmentCompression}
 * to each entry, as u64.
 *
 * <p>Version 3 is written once the store has dropped a range. It has the entries of version 2, and after them each
 * unfinished drop: the segment id and offset of its record, as u64, and a copy of that record with a checksum of 0.
 */
final class ManifestFormat {

    static final long MAGIC = FileHeader.magic("STAVEMAN");

    /** The highest format version that can be read. */
    static final int VERSION = 3;

    static final int COMPRESSED_VERSION = 2;

    static final int UNCOMPRESSED_VERSION = 1;

    private static final int SEQUENCE_CEILING_OFFSET = FileHeader.FIELDS_OFFSET;
    private static final int ID_CEILING_OFFSET = SEQUENCE_CEILING_OFFSET + 8;
    private static final int COUNT_OFFSET = ID_CEILING_OFFSET + 8;
    private static final int ORIGINS_OFFSET = COUNT_OFFSET + 4;
    private static final int SECRET_OFFSET = FileHeader.LENGTH;
    private static final int BODY_OFFSET = SECRET_OFFSET + 8 + 8;
    private static final int SEGMENT_LENGTH = 8 + 1 + 1 + 2 + 4 + 8 + 8 + 8 + 8;
    private static final int COMPRESSION_LENGTH = 8 + 8;
    static final int DROP_PLACE_LENGTH = 8 + 8;
    private static final int UNUSED_LENGTH = 4;
    private static final int CHECKSUM_LENGTH = 4;

    /**
     * Marks the start of the {@link RetentionState} section, paired with the generation. The next entry holds
     * {@code from} and {@code followed}, and each further entry a time and a sequence.
     *
     * <p>Older releases treat these entries as unused origins and copy them unchanged into later generations. The
     * generation mismatch then reveals that they may have dropped retained tombstones.
     */
    private static final long KEPT = FileHeader.magic("STAVEKPT");

    /**
     * Marks the start of the {@link History} section in the same way. Each entry holds an epoch id and its last
     * sequence.
     */
    private static final long HISTORY = FileHeader.magic("STAVEHIS");

    private static final int ACTIVE = 1;
    private static final int SEALED = 2;
    private static final int DAMAGED = 1;

    /** The maximum number of segments, which keeps the file far below the maximum array size. */
    static final int MAX_SEGMENTS = 10_000_000;

    /** The maximum number of origins. Each restore of a restored store adds one. */
    static final int MAX_ORIGINS = 10_000;

    /** Far more than a store has: one batch and the limit of unfinished drops, or all that a repair finds again. */
    private static final int MAX_DROP_BYTES = 1 << 30;

    private ManifestFormat() {}

    /** Whether a file may have this length, given what {@link #length} returns for its header. */
    static boolean hasLength(int version, long announced, long length) {
        return length == announced
                || (version == VERSION && length > announced && length - announced <= MAX_DROP_BYTES);
    }

    private static int entryLength(int version) {
        return SEGMENT_LENGTH + (version > UNCOMPRESSED_VERSION ? COMPRESSION_LENGTH : 0);
    }

    /** Returns the file length without drops, for the given format version and unsigned counts. */
    static long length(int version, int count, int origins) {
        return BODY_OFFSET
                + StoreId.LENGTH * Integer.toUnsignedLong(origins)
                + entryLength(version) * Integer.toUnsignedLong(count)
                + UNUSED_LENGTH
                + CHECKSUM_LENGTH;
    }

    /** Returns the unsigned segment count of a verified header. */
    static int count(ByteBuffer header) {
        return header.getInt(COUNT_OFFSET);
    }

    /** Returns the unsigned origin count of a verified header. */
    static int origins(ByteBuffer header) {
        return header.getInt(ORIGINS_OFFSET);
    }

    /** Whether both unsigned counts are within their limits. */
    static boolean withinLimits(int count, int origins) {
        return Integer.compareUnsigned(count, MAX_SEGMENTS) <= 0 && Integer.compareUnsigned(origins, MAX_ORIGINS) <= 0;
    }

    static ByteBuffer encode(Manifest manifest) {
        List<ListedSegment> segments = manifest.segments();
        List<StoreId> origins = new ArrayList<>(manifest.origins());
        ManifestNotes.add(manifest, origins);
        addHistory(manifest, origins);
        addKept(manifest, origins);
        if (!withinLimits(segments.size(), origins.size())) {
            throw new IllegalArgumentException(segments.size() + " segments and " + origins.size()
                    + " origins exceed the MANIFEST limits of " + MAX_SEGMENTS + " and " + MAX_ORIGINS);
        }
        int withoutDrops = manifest.hasCompressedSegments() ? COMPRESSED_VERSION : UNCOMPRESSED_VERSION;
        int version = manifest.drops() == null ? withoutDrops : VERSION;
        long dropBytes = manifest.unfinishedDrops().stream()
                .mapToLong(drop -> DROP_PLACE_LENGTH + drop.length())
                .sum();
        ByteBuffer header = FileHeader.begin(MAGIC, version, manifest.storeId(), manifest.generation());
        header.putLong(SEQUENCE_CEILING_OFFSET, manifest.sequenceCeiling());
        header.putLong(ID_CEILING_OFFSET, manifest.segmentIdCeiling());
        header.putInt(COUNT_OFFSET, segments.size());
        header.putInt(ORIGINS_OFFSET, origins.size());
        FileHeader.writeChecksum(header);
        ByteBuffer file = ByteBuffer.allocate(
                        Math.toIntExact(length(version, segments.size(), origins.size()) + dropBytes))
                .order(ByteOrder.LITTLE_ENDIAN);
        file.put(header.duplicate().clear());
        file.putLong(manifest.secret().first()).putLong(manifest.secret().second());
        origins.forEach(origin -> file.putLong(origin.high()).putLong(origin.low()));
        for (ListedSegment segment : segments) {
            file.putLong(segment.id());
            file.put((byte) (segment.isSealed() ? SEALED : ACTIVE));
            file.put((byte) (segment.damaged() ? DAMAGED : 0));
            file.putShort((short) 0).putInt(1 + origins.indexOf(segment.storeId()));
            file.putLong(segment.length()).putLong(segment.digest());
            file.putLong(segment.minSequence()).putLong(segment.maxSequence());
            if (version > UNCOMPRESSED_VERSION) {
                file.putLong(segment.compression().dictionaryBytes());
                file.putLong(segment.compression().savedBytes());
            }
        }
        for (Drop drop : manifest.unfinishedDrops()) {
            file.putLong(drop.segmentId()).putLong(drop.offset());
            drop.encode(file, file.position());
            file.position(file.position() + drop.length());
        }
        file.putInt(0);
        file.putInt(checksum(file, file.position()));
        return file.flip();
    }

    private static void addHistory(Manifest manifest, List<StoreId> origins) {
        if (!manifest.history().epochs().isEmpty()) {
            origins.add(new StoreId(HISTORY, manifest.generation()));
            for (History.Epoch epoch : manifest.history().epochs()) {
                origins.add(new StoreId(epoch.id(), epoch.last()));
            }
        }
    }

    private static void addKept(Manifest manifest, List<StoreId> origins) {
        RetentionState retention = manifest.retention();
        if (retention != null) {
            origins.add(new StoreId(KEPT, manifest.generation()));
            origins.add(new StoreId(retention.from(), retention.followed()));
            retention.marks().forEach(mark -> origins.add(new StoreId(mark.time(), mark.sequence())));
        }
    }

    /**
     * Removes a marker and everything after it from the list, and returns the section's entries. Returns none if an
     * older release has rewritten the MANIFEST since.
     */
    private static List<StoreId> takeSection(List<StoreId> origins, long marker, long generation) {
        for (int i = 0; i < origins.size(); i++) {
            if (origins.get(i).high() == marker) {
                List<StoreId> section = origins.subList(i, origins.size());
                List<StoreId> entries = section.get(0).low() == generation
                        ? List.copyOf(section.subList(1, section.size()))
                        : List.of();
                section.clear();
                return entries;
            }
        }
        return List.of();
    }

    private static @Nullable RetentionState retention(List<StoreId> entries) {
        if (entries.isEmpty()) {
            return null;
        }
        List<RetentionState.Mark> marks = new ArrayList<>();
        for (StoreId entry : entries.subList(1, entries.size())) {
            marks.add(new RetentionState.Mark(entry.high(), entry.low()));
        }
        return new RetentionState(entries.get(0).high(), entries.get(0).low(), marks);
    }

    private static History history(List<StoreId> entries) {
        List<History.Epoch> epochs = new ArrayList<>();
        for (StoreId entry : entries) {
            epochs.add(new History.Epoch(entry.high(), entry.low()));
        }
        return new History(epochs);
    }

    /**
     * Decodes a whole file.
     *
     * @throws CorruptionException if a checksum fails or a field is invalid
     * @throws FormatVersionException if a newer release wrote it
     */
    static Manifest decode(ByteBuffer file, String name) {
        FileHeader.verify(file, name, MAGIC, VERSION);
        int count = count(file);
        int origins = origins(file);
        int version = FileHeader.version(file);
        long announced = length(version, count, origins);
        if (!hasLength(version, announced, file.limit())) {
            throw new CorruptionException(
                    name,
                    COUNT_OFFSET,
                    announced + " bytes for " + Integer.toUnsignedString(count) + " segments",
                    file.limit() + " bytes");
        }
        int end = file.limit() - CHECKSUM_LENGTH;
        int stored = file.getInt(end);
        int actual = checksum(file, end);
        if (stored != actual) {
            throw new CorruptionException(
                    name,
                    end,
                    String.format("a file with checksum %08x", stored),
                    String.format("one whose checksum is %08x", actual));
        }
        List<StoreId> stores = new ArrayList<>(1 + origins);
        stores.add(FileHeader.storeId(file));
        for (int i = 0; i < origins; i++) {
            stores.add(StoreId.get(file, BODY_OFFSET + i * StoreId.LENGTH));
        }
        int at = BODY_OFFSET + origins * StoreId.LENGTH;
        List<ListedSegment> segments = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            segments.add(segment(file, at + i * entryLength(version), stores, name));
        }
        Manifest manifest = manifest(file, name, stores, segments);
        return version == VERSION
                ? manifest.withDrops(drops(file, at + count * entryLength(version), end - UNUSED_LENGTH, name))
                : manifest;
    }

    private static List<Drop> drops(ByteBuffer file, int from, int end, String name) {
        List<Drop> drops = new ArrayList<>();
        long previous = 0;
        for (int at = from; at < end; ) {
            int record = at + DROP_PLACE_LENGTH;
            boolean valid = record + RecordFormat.HEADER_LENGTH <= end
                    && RecordFormat.kind(file, record) == RecordKind.DROP
                    && RecordFormat.hasValidHeader(file, record)
                    && RecordFormat.claimedLength(file, record) <= end - record
                    && RecordFormat.sequence(file, record) > previous;
            require(valid, name, at, "a drop after version " + previous, "something else");
            drops.add(Drop.decode(file, record, file.getLong(at), file.getLong(at + 8)));
            previous = RecordFormat.sequence(file, record);
            at = record + (int) RecordFormat.claimedLength(file, record);
        }
        return drops;
    }

    private static Manifest manifest(ByteBuffer file, String name, List<StoreId> stores, List<ListedSegment> segments) {
        List<StoreId> others = new ArrayList<>(stores.subList(1, stores.size()));
        RetentionState retention = retention(takeSection(others, KEPT, FileHeader.id(file)));
        History history = history(takeSection(others, HISTORY, FileHeader.id(file)));
        ManifestNotes notes = ManifestNotes.take(others);
        try {
            return new Manifest(
                    stores.get(0),
                    new StoreSecret(file.getLong(SECRET_OFFSET), file.getLong(SECRET_OFFSET + 8)),
                    FileHeader.id(file),
                    file.getLong(SEQUENCE_CEILING_OFFSET),
                    file.getLong(ID_CEILING_OFFSET),
                    others,
                    notes.stamp(segments),
                    retention,
                    history,
                    null,
                    notes.losses(),
                    notes.damagedBlobs());
        } catch (IllegalArgumentException e) {
            throw invalid(name, BODY_OFFSET, e);
        }
    }

    private static ListedSegment segment(ByteBuffer file, int at, List<StoreId> stores, String name) {
        int state = file.get(at + 8);
        int flags = file.get(at + 9);
        require(state == ACTIVE || state == SEALED, name, at + 8, "state 1 or 2", "state " + state);
        require((flags & ~DAMAGED) == 0, name, at + 9, "flags 0 or 1", "flags " + flags);
        require(file.getShort(at + 10) == 0, name, at + 10, "zeros", "something else");
        int origin = file.getInt(at + 12);
        require(
                origin >= 0 && origin < stores.size(),
                name,
                at + 12,
                "an origin below " + stores.size(),
                Integer.toUnsignedString(origin));
        try {
            return new ListedSegment(
                    stores.get(origin),
                    file.getLong(at),
                    state == SEALED ? State.SEALED : State.ACTIVE,
                    (flags & DAMAGED) != 0,
                    file.getLong(at + 16),
                    file.getLong(at + 24),
                    file.getLong(at + 32),
                    file.getLong(at + 40),
                    FileHeader.version(file) > UNCOMPRESSED_VERSION
                            ? new SegmentCompression(file.getLong(at + 48), file.getLong(at + 56))
                            : SegmentCompression.NONE,
                    Stamp.NONE);
        } catch (IllegalArgumentException e) {
            throw invalid(name, at, e);
        }
    }

    private static void require(boolean holds, String name, int at, String expected, String actual) {
        if (!holds) {
            throw new CorruptionException(name, at, expected, actual);
        }
    }

    private static CorruptionException invalid(String name, int at, IllegalArgumentException e) {
        return new CorruptionException(name, at, "a valid segment list", String.valueOf(e.getMessage()));
    }

    private static int checksum(ByteBuffer file, int length) {
        CRC32C crc = new CRC32C();
        crc.update(file.duplicate().position(0).limit(length));
        return (int) crc.getValue();
    }
}
