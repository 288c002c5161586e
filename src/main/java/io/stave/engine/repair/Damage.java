package io.stave.engine.repair;

import io.stave.engine.format.manifest.ListedSegment;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A damaged segment and what can be kept of it.
 *
 * @param segment the segment as the MANIFEST lists it
 * @param file its file
 * @param reason what is wrong, in words
 * @param end where the segment ends; nothing is kept of what lies behind
 * @param kept how many records verify
 * @param lost the parts before the end that do not verify; empty for a segment that is only rewritten together with
 *     others
 * @param cut what lies behind the end of an unsealed segment, and an open would cut off too: torn, and never known to
 *     be durable; null if there is nothing
 * @param records the records in the lost parts that the hint lists; null if there is no valid hint
 */
public record Damage(
        ListedSegment segment,
        String file,
        String reason,
        long end,
        long kept,
        List<Range> lost,
        @Nullable Range cut,
        @Nullable List<LostRecord> records) {

    /** The reason for an unsealed segment that is whole, while another one is damaged. */
    static final String BESIDE = "it goes with one that is damaged";

    /** Whether the segment is only there because of another one. */
    boolean beside() {
        return reason.equals(BESIDE);
    }

    /** The bytes from {@code from} up to {@code to}, exclusive, which do not verify. */
    public record Range(long from, long to) {}

    /**
     * A lost record.
     *
     * @param tombstone whether it is a tombstone; then it is written again from the hint, and nothing is lost
     */
    public record LostRecord(long offset, int length, long version, boolean tombstone, byte[] key) {}
}
