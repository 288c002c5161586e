package io.stave.backup;

/**
 * Progress callback for a backup, a restore or a verification. It may be called by several threads at once, and an
 * exception cancels the call.
 *
 * @since 0.10
 */
@FunctionalInterface
public interface BackupProgress {

    /** Reports the completed and the total number of bytes. The total of a backup grows once its blobs are known. */
    void at(long done, long total);
}
