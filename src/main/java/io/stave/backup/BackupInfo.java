package io.stave.backup;

import java.time.Duration;
import java.time.Instant;
import java.util.Objects;

/**
 * Describes one backup, which is a complete copy of a store at one point in time.
 *
 * @param name identifies it in its directory. Names sort by time
 * @param time it has every durable write that was acknowledged before this time
 * @param version the last version in it
 * @param bytes the size of its files, most of which it usually shares with other backups
 * @param keep its retention period, or zero if it is kept until it is deleted
 * @since 0.10
 */
public record BackupInfo(String name, Instant time, long version, long bytes, Duration keep) {

    /** Rejects null components. */
    public BackupInfo {
        Objects.requireNonNull(name, "name");
        Objects.requireNonNull(time, "time");
        Objects.requireNonNull(keep, "keep");
    }
}
