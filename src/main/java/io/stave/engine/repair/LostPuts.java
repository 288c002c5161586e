package io.stave.engine.repair;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ChecksumMask;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.NoSuchFileException;
import java.util.Arrays;
import java.util.Objects;
import org.agrona.collections.Long2ObjectHashMap;

/** The puts that hints name as lost. Compares a candidate with what the hint and the damaged bytes say. Read-only. */
final class LostPuts {
    enum Match {
        /** The candidate has the checksum of the lost record, or all its other bytes. */
        SAME,
        /** It has the key and the sequence, and too little is left to compare the values. */
        POSSIBLE,
        /** It is another record with that sequence, from a copy of the store that has diverged. */
        OTHER
    }

    private record Lost(ListedSegment segment, Damage.LostRecord record) {}

    private final StoreDirectory directory;
    private final Long2ObjectHashMap<Lost> bySequence = new Long2ObjectHashMap<>();

    LostPuts(StoreDirectory directory, RepairPlan plan) {
        this.directory = directory;
        for (Damage damage : plan.damages()) {
            if (damage.records() != null) {
                damage.records().stream()
                        .filter(record -> !record.tombstone())
                        .forEach(record -> bySequence.put(record.version(), new Lost(damage.segment(), record)));
            }
        }
    }

    boolean contains(long sequence) {
        return bySequence.containsKey(sequence);
    }

    boolean hasKeyOf(RecordCursor candidate) {
        return Arrays.equals(
                Objects.requireNonNull(bySequence.get(candidate.sequence()))
                        .record
                        .key(),
                candidate.key());
    }

    /** Compares a put with the lost one of its sequence. */
    Match compare(RecordCursor candidate) throws IOException {
        Lost lost = Objects.requireNonNull(bySequence.get(candidate.sequence()));
        if (!hasKeyOf(candidate)) {
            return Match.OTHER;
        }
        String name = SegmentNames.segment(lost.segment.id());
        if (candidate.compressed() || lost.segment.compression().isCompressed()) {
            return Match.POSSIBLE; // a merge may have encoded the value differently
        }
        if (lost.record.length() != candidate.length()) {
            // An entry without sequences is from a rebuild, where only the header shows if a segment is compressed.
            boolean mayBeCompressed = lost.segment.maxSequence() == 0 && SegmentCopies.header(directory, name) == null;
            return mayBeCompressed ? Match.POSSIBLE : Match.OTHER;
        }
        ByteBuffer remains = ByteBuffer.allocate(candidate.length()).order(ByteOrder.LITTLE_ENDIAN);
        try (ReadableFile file = directory.open(name)) {
            file.read(remains, lost.record.offset());
        } catch (NoSuchFileException e) {
            return Match.POSSIBLE;
        }
        long seed = RecordFormat.maskSeed(lost.segment.storeId(), lost.segment.id());
        return compare(candidate, remains.clear(), ChecksumMask.at(seed, lost.record.offset()));
    }

    private static Match compare(RecordCursor candidate, ByteBuffer remains, int mask) {
        int length = candidate.length();
        int stored = RecordFormat.storedChecksum(remains, 0);
        ByteBuffer copy = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        copy.put(0, candidate.buffer(), candidate.position(), length);
        RecordFormat.putChecksum(copy, 0, stored);
        boolean headerIsIntact = false;
        for (int batchFlag : new int[] {0, RecordFormat.CONTINUES}) { // a merge clears it
            RecordFormat.putFlags(copy, 0, (candidate.flags() & ~RecordFormat.CONTINUES) | batchFlag);
            int firstDifference = copy.mismatch(remains);
            if (firstDifference < 0 || RecordFormat.checksum(copy, 0, length) == (stored ^ mask)) {
                return Match.SAME;
            }
            headerIsIntact |= firstDifference >= RecordFormat.HEADER_LENGTH;
        }
        return headerIsIntact ? Match.OTHER : Match.POSSIBLE;
    }
}
