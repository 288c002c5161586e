package io.stave.engine.repair;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A damaged segment and what can be salvaged from it, or a {@linkplain SpareSegments spare} and what it supplies.
 *
 * @param segment its MANIFEST entry
 * @param file its file name
 * @param reason a description of the damage
 * @param end the segment's end offset; nothing after it is kept
 * @param kept the number of valid records
 * @param lost the corrupt ranges before {@code end}; empty for an intact segment that is only rewritten along with
 *     others
 * @param cut the torn tail of an unsealed segment, which was never known to be durable and which an open would also
 *     truncate; null if there is none
 * @param records the hint file's entries within the lost ranges; null if there is no valid hint file
 * @param duplicates the sequences of valid records that are dropped because the store does not need them, or null
 * @param backup the backup that has this segment, which only supplies records; null for one of the store
 */
public record Damage(
        ListedSegment segment,
        String file,
        String reason,
        long end,
        long kept,
        List<Range> lost,
        @Nullable Range cut,
        @Nullable List<LostRecord> records,
        @Nullable SequenceSet duplicates,
        @Nullable Generation backup) {

    Damage(
            ListedSegment segment,
            String file,
            String reason,
            long end,
            long kept,
            List<Range> lost,
            @Nullable Range cut,
            @Nullable List<LostRecord> records) {
        this(segment, file, reason, end, kept, lost, cut, records, null, null);
    }

    /** The reason given for an intact unsealed segment when another one is damaged. */
    static final String COLLATERAL = "it is intact, but is rewritten along with a damaged segment";

    /** The reason given for an intact unsealed segment when the log must not end any drop. */
    static final String WITH_DROPS = "it is intact, but is rewritten so that drops are finished again";

    private static final String SUPPLIER = "it is not part of the store, but has records that replace lost ones";

    static Damage supplier(ListedSegment spare, long records) {
        String file = SegmentNames.segment(spare.id());
        return new Damage(spare, file, SUPPLIER, Salvage.WHOLE_FILE, records, List.of(), null, List.of());
    }

    static Damage fromBackup(Generation backup, ListedSegment segment, long end, long records) {
        String file = SegmentNames.segment(segment.id());
        return new Damage(segment, file, SUPPLIER, end, records, List.of(), null, List.of(), null, backup);
    }

    /** Reads the records that are intact, including the duplicates. */
    Salvage salvage(StoreDirectory store, long sequenceCeiling) {
        return new Salvage(backup == null ? store : backup.files(), sequenceCeiling, segment, end);
    }

    boolean isSupplier() {
        return reason.equals(SUPPLIER);
    }

    /** Whether the segment is included only because another one has lost records. */
    boolean isDependent() {
        return isSupplier() || reason.equals(WITH_DROPS);
    }

    /** Whether the segment is included only because another one is damaged. */
    boolean isCollateral() {
        return reason.equals(COLLATERAL);
    }

    boolean isDuplicate(long sequence) {
        return duplicates != null && duplicates.contains(sequence);
    }

    Damage without(SequenceSet copies) {
        return new Damage(segment, file, reason, end, kept - copies.size(), lost, cut, records, copies, backup);
    }

    Damage withRecords(Predicate<LostRecord> stillLost) {
        List<LostRecord> left =
                records == null ? null : records.stream().filter(stillLost).toList();
        return new Damage(segment, file, reason, end, kept, lost, cut, left, duplicates, backup);
    }

    /** The corrupt byte range [{@code from}, {@code to}). */
    public record Range(long from, long to) {}

    /**
     * A lost record.
     *
     * @param tombstone whether it is a tombstone, in which case it is recreated from the hint file and nothing is lost
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared or hashed
    public record LostRecord(long offset, int length, long version, boolean tombstone, byte[] key) {}
}
