package io.stave.server.backup;

/** Hears how far a long work has come, from several threads. */
public interface Progress {

    /** So many bytes of all are done. */
    void at(long done, long total);
}
