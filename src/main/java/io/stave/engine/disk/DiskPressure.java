package io.stave.engine.disk;

/**
 * How short of disk space a store is, in terms of the writes that are rejected or soon will be: none, puts, or deletes
 * too. At the last level, only a merge can free space.
 */
public enum DiskPressure {
    NONE,
    OF_PUTS,
    OF_DELETES
}
