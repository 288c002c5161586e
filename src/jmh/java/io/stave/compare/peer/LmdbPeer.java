package io.stave.compare.peer;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.lmdbjava.DbiFlags;
import org.lmdbjava.Env;
import org.lmdbjava.EnvFlags;

/**
 * LMDB through lmdbjava, configured as lmdb.h, the lmdbjava Javadoc and its benchmarks (github.com/lmdbjava/benchmarks)
 * recommend; see {@link #settings()}. Loads commit {@value WriteMethod#BATCH_RECORDS} puts per transaction. An
 * individually acknowledged put is its own transaction.
 *
 * <p>Both recommended variants are measured: a read-only map, which protects against stray writes, and a writable map,
 * which is faster. Only the first runs durable workloads, because syncing writes made through a map is slow.
 */
final class LmdbPeer extends NamedPeer {
    private static final int READERS = 1_024;
    private static final long MIN_MAP_BYTES = 4L << 30;
    private static final long PAGE = 4_096;

    private final boolean writeMap;

    LmdbPeer(boolean writeMap) {
        super(
                writeMap ? "lmdb-writemap" : "lmdb",
                writeMap ? "LMDB, written through its map" : "LMDB",
                "lmdbjava " + Jars.version("lmdbjava") + ", native " + Jars.version("native"));
        this.writeMap = writeMap;
    }

    @Override
    public boolean isOrdered() {
        return true;
    }

    @Override
    public List<String> settings() {
        List<String> settings = new ArrayList<>(List.of(
                "map size = 6 times the data, at least 4 GiB: fixed at open, sparse (lmdb.h)",
                "MDB_NOSYNC in unsynced workloads: a commit does not wait for the disk, as with the peers (lmdb.h)",
                "MDB_NOTLS: read transactions are kept by thread, reset after each get and renewed for the next, the cheap way to "
                        + "the newest state (lmdb.h, mdb_txn_renew)",
                "MDB_NORDAHEAD: for random reads, where data may exceed memory (lmdb.h)",
                "MDB_APPEND where keys come in order: no search before each put (lmdb.h; lmdbjava's benchmarks)",
                "lmdbjava.disable.checks = true: as in lmdbjava's benchmarks"));
        settings.add(
                writeMap
                        ? "MDB_WRITEMAP: faster, fewer mallocs (lmdb.h; the default of lmdbjava's benchmarks)"
                        : "MDB_NOMEMINIT: clearing pages before they are filled is for secrets (lmdb.h)");
        return settings;
    }

    @Override
    public DurabilityGuarantee promise(Mode mode) {
        return mode == Mode.UNFORCED ? DurabilityGuarantee.PROCESS_CRASH : writeMap ? null : DurabilityGuarantee.FORCED;
    }

    @Override
    public String zeroCopyGet() {
        return "get within a transaction lends the mapped bytes";
    }

    @Override
    public List<WriteMethod> ways() {
        return List.of(WriteMethod.BATCH, WriteMethod.PUT);
    }

    @Override
    public List<String> jvmFlags() {
        return List.of(
                "--add-opens=java.base/java.nio=ALL-UNNAMED",
                "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
                "-D" + Env.DISABLE_CHECKS_PROP + "=true");
    }

    @Override
    public Store open(Path directory, Settings settings) {
        long record = settings.keyBytes() + settings.valueBytes() + PAGE / 16;
        long pages = (record + PAGE - 1) / PAGE * PAGE;
        long each = settings.valueBytes() < PAGE / 2 ? record : pages;
        List<EnvFlags> flags = new ArrayList<>(List.of(EnvFlags.MDB_NOTLS, EnvFlags.MDB_NORDAHEAD));
        flags.add(writeMap ? EnvFlags.MDB_WRITEMAP : EnvFlags.MDB_NOMEMINIT);
        if (settings.mode() == Mode.UNFORCED) {
            flags.add(EnvFlags.MDB_NOSYNC);
        }
        Env<ByteBuffer> env = Env.builder()
                .mapSize(Math.max(MIN_MAP_BYTES, 6 * settings.keys() * each))
                .maxDbs(1)
                .maxReaders(READERS)
                .flags(flags.toArray(EnvFlags[]::new))
                .open(directory);
        return new LmdbStore(
                env,
                env.dbiBuilder()
                        .name("compare")
                        .defaultComparator()
                        .flags(DbiFlags.MDB_CREATE)
                        .open(),
                settings);
    }
}
