package io.stave.engine.format.segment;

/**
 * The result of scanning a segment, which recovery uses to tell a torn tail from corruption (I4).
 *
 * @param end the offset just past the last complete batch or sync marker
 * @param stoppedAt the offset at which the scan stopped; greater than {@code end} if that was inside a batch
 * @param digest the {@link Digest} of the records and sync markers before {@code end}
 * @param minSequence the lowest sequence before {@code end}, or {@link Long#MAX_VALUE} if there are no records
 * @param maxSequence the highest sequence before {@code end}, or 0 if there are no records
 * @param records the number of records before {@code end}, excluding sync markers
 * @param synced the highest synced offset recorded by a sync marker before {@code end}, or 0
 * @param stop why the scan stopped
 * @param storedChecksum the masked checksum stored at {@code stoppedAt}, or 0 if none was compared
 * @param computedChecksum the computed checksum; equals the stored one if none was compared
 * @param reason a description of what was found at {@code stoppedAt}
 * @param drops the drops that begin and end before {@code end}
 */
public record ScanResult(
        long end,
        long stoppedAt,
        long digest,
        long minSequence,
        long maxSequence,
        long records,
        long synced,
        Stop stop,
        int storedChecksum,
        int computedChecksum,
        String reason,
        DropChanges drops) {

    /** Why a scan stopped. */
    public enum Stop {
        /** The log ends exactly at the limit. */
        LIMIT,
        /** The last record is followed by the end of the file, or by zeros up to the limit. This is a valid end. */
        ZEROS,
        /** Neither a record nor zeros: a torn write or corruption. Sync markers determine which. */
        DAMAGE,
        /** A valid record with too low a sequence, left over from an earlier writer. */
        STALE,
        /** Like {@link #LIMIT} or {@link #ZEROS}, but the last batch is incomplete. */
        UNFINISHED_BATCH
    }

    /** Whether the log ends cleanly, at the limit or in zeros. */
    public boolean clean() {
        return stop == Stop.LIMIT || stop == Stop.ZEROS;
    }

    /** Describes what was expected at {@link #stoppedAt()}, for an error message. */
    public String expected() {
        return storedChecksum != computedChecksum
                ? String.format("a record with checksum %08x", storedChecksum)
                : "the next record, or the end of the log";
    }

    /** Describes what was found, for an error message. */
    public String actual() {
        return storedChecksum != computedChecksum
                ? String.format("bytes whose checksum is %08x", computedChecksum)
                : reason;
    }
}
