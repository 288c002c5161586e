package io.stave.server.backup;

/** Progress callback for long-running operations. May be called from several threads. */
public interface ProgressCallback {

    /** Reports the completed and total number of bytes. */
    void at(long done, long total);
}
