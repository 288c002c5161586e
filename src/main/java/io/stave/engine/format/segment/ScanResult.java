package io.stave.engine.format.segment;

/**
 * The result of a walk over a segment, by which recovery distinguishes a torn end from corruption (I4).
 *
 * @param end the offset behind the last complete batch or sync marker
 * @param stoppedAt the offset at which the walk ended; larger than {@code end} in the middle of a batch
 * @param digest the {@link Digest} over the records and sync markers below {@code end}
 * @param minSequence the smallest sequence below {@code end}, or {@link Long#MAX_VALUE} if there is no record
 * @param maxSequence the largest sequence below {@code end}, or 0 if there is no record
 * @param records the number of records below {@code end}, without sync markers
 * @param synced the largest offset that a sync marker below {@code end} vouches for, or 0
 * @param stop why the walk ended
 * @param storedChecksum the checksum stored at {@code stoppedAt}, with its mask; 0 if none was compared
 * @param computedChecksum the right one; equal to the stored one if none was compared
 * @param reason what was found at {@code stoppedAt}, in words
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
        String reason) {

    /** Why a walk ended. */
    public enum Stop {
        /** The log reaches the limit exactly. */
        LIMIT,
        /** The file ends behind the last record, or has only zeros up to the limit: a valid end. */
        ZEROS,
        /** There is something else than a record and zeros: a torn write or corruption. Sync markers tell which. */
        DAMAGE,
        /** There is a valid record whose sequence is too small: it was left over by an earlier writer. */
        STALE,
        /** As {@link #LIMIT} or {@link #ZEROS}, but the last batch is not complete. */
        UNFINISHED_BATCH
    }

    /** Whether the log ends in a valid way: at the limit or in zeros. */
    public boolean clean() {
        return stop == Stop.LIMIT || stop == Stop.ZEROS;
    }

    /** What should have been at {@link #stoppedAt()}, for an exception. */
    public String expected() {
        return storedChecksum != computedChecksum
                ? String.format("a record with checksum %08x", storedChecksum)
                : "the next record, or the end of the log";
    }

    /** What was there, for an exception. */
    public String actual() {
        return storedChecksum != computedChecksum
                ? String.format("bytes whose checksum is %08x", computedChecksum)
                : reason;
    }
}
