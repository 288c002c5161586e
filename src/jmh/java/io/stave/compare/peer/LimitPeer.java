package io.stave.compare.peer;

import java.nio.file.Path;
import java.util.List;

/**
 * A pseudo-peer for the limits of the file system and memory without any store. It cannot be opened; each workload
 * measures it in its own way.
 */
public final class LimitPeer extends NamedPeer {
    /** The peer's name. */
    public static final String NAME = "limit";

    LimitPeer() {
        super(NAME, "machine limit", "");
    }

    @Override
    public List<String> settings() {
        return List.of(
                "load: the same bytes written through one channel in pieces of 64 KiB, never synced",
                "get: one random read of a table of 32 bytes per key, then a mapped copy of the record and its CRC32C",
                "get beyond memory: one pread of a record's length from Stave's segments, a copy and its CRC32C",
                "durable put: append and fdatasync, one record each, in a file filled with zeros before",
                "pipelined: the same with 64 KiB each, counted in records",
                "scale: two dependent random reads over the same memory");
    }

    @Override
    public boolean verifiesOnGet() {
        return true;
    }

    @Override
    public Store open(Path directory, Settings settings) {
        throw new UnsupportedOperationException("no store");
    }
}
