package io.stave.cli.inspect;

import io.stave.cli.common.Json.OmitIfNull;
import io.stave.cli.terminal.ExitCode;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@code stave hint find}: where a key is stored, and which of its records wins.
 *
 * @param key the key, formatted for display
 * @param winner the record with the highest version; null if no readable segment has the key
 * @param drop the drop that has deleted the key, or null
 * @param segments the lookup in each segment, by ascending id
 * @param anomalies the damage that the lookup came across; it reads only part of each hint
 */
public record KeyFindings(
        String store,
        String key,
        Status status,
        @Nullable Match winner,
        @OmitIfNull @Nullable DropFindings drop,
        List<Lookup> segments,
        List<Anomaly> anomalies)
        implements HasAnomalies {

    /** The state of the key. */
    public enum Status {
        LIVE,
        DELETED,
        /** A drop is newer than the winning record. This is known until a merge removes the finished drop. */
        DROPPED,
        EXPIRED,
        ABSENT,
        /** The winning record is damaged, or a damaged segment may hold a newer one. */
        UNKNOWN
    }

    /** The result of probing a hint's Bloom filter for the key. */
    public enum Filter {
        /** The segment does not contain the key. */
        NO,
        MAYBE,
        DAMAGED,
        /** The segment is not sealed, or its hint is missing. */
        NONE
    }

    /** What decided the lookup in a segment. */
    public enum Source {
        FILTER,
        HINT,
        /** A scan, because the segment has no usable hint. */
        SEGMENT
    }

    /**
     * The lookup in one segment.
     *
     * @param match the newest record of the key in this segment; null if there is none
     * @param complete false if damage ended the scan, so that a record may have been missed
     */
    public record Lookup(
            long id,
            String file,
            String state,
            Filter filter,
            Source source,
            boolean complete,
            @Nullable Match match) {}

    /**
     * A record of the key.
     *
     * @param kind put, tombstone or blob
     */
    public record Match(
            long segment,
            long offset,
            int length,
            long version,
            String kind,
            @Nullable Instant expires) {}

    /** Exits like {@code stave get} if the key has no value. Damage takes precedence. */
    @Override
    public int exitCode() {
        int damage = HasAnomalies.super.exitCode();
        return damage == ExitCode.OK && status != Status.LIVE ? ExitCode.FAILED : damage;
    }
}
