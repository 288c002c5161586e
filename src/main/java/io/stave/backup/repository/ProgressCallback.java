package io.stave.backup.repository;

/** Progress callback for long-running operations. May be called from several threads. */
public interface ProgressCallback {

    /** Reports the completed and total number of bytes. */
    void at(long done, long total);
}
