package io.stave.engine.disk;

/**
 * Which writes are rejected, or soon will be, for lack of disk space. Once deletes are, only a merge can free space.
 */
public enum DiskPressure {
    NONE,
    OF_PUTS,
    OF_DELETES
}
