package io.stave.compare.peer;

import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.rocksdb.BackupEngine;
import org.rocksdb.BackupEngineOptions;
import org.rocksdb.Env;
import org.rocksdb.FlushOptions;
import org.rocksdb.ReadOptions;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.Snapshot;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;

/** An open RocksDB of any variant. */
final class RocksStore implements Store {
    private final RocksDB rocks;
    private final List<AutoCloseable> held;
    private final WriteOptions write;
    private final ReadOptions latest = new ReadOptions();

    RocksStore(RocksDB rocks, List<AutoCloseable> held, boolean forced) {
        this.rocks = rocks;
        this.held = held;
        this.write = new WriteOptions().setSync(forced);
        held.add(0, write);
        held.add(0, latest);
    }

    @Override
    public void put(byte[] key, byte[] value) throws RocksDBException {
        rocks.put(write, key, value);
    }

    @Override
    public byte[] get(byte[] key) throws RocksDBException {
        return rocks.get(key);
    }

    @Override
    public long keys(byte[] from, long most, Consumer<byte[]> keys) throws RocksDBException {
        long count = 0;
        try (RocksIterator found = rocks.newIterator()) {
            for (found.seek(from); count < most && found.isValid(); found.next()) {
                keys.accept(found.key());
                count++;
            }
            found.status();
        }
        return count;
    }

    @Override
    public List<byte[]> getAll(List<byte[]> keys) throws RocksDBException {
        return rocks.multiGetAsList(keys);
    }

    @Override
    public void scan(byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries) throws RocksDBException {
        scanIn(latest, from, to, limit, entries);
    }

    @Override
    public View snapshot() {
        Snapshot snapshot = rocks.getSnapshot();
        ReadOptions options = new ReadOptions().setSnapshot(snapshot);
        return new View() {
            @Override
            public byte[] get(byte[] key) throws RocksDBException {
                return rocks.get(options, key);
            }

            @Override
            public void scan(byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries)
                    throws RocksDBException {
                scanIn(options, from, to, limit, entries);
            }

            @Override
            public void close() {
                options.close();
                rocks.releaseSnapshot(snapshot);
            }
        };
    }

    /** Checks the bound here: a native one costs two objects per scan, and there are no tombstones to skip. */
    private void scanIn(ReadOptions options, byte[] from, byte[] to, int limit, BiConsumer<byte[], byte[]> entries)
            throws RocksDBException {
        try (RocksIterator found = rocks.newIterator(options)) {
            found.seek(from);
            for (int i = 0; i < limit && found.isValid(); i++, found.next()) {
                byte[] key = found.key();
                if (to != null && Arrays.compareUnsigned(key, to) >= 0) {
                    break;
                }
                entries.accept(key, found.value());
            }
            found.status();
        }
    }

    @Override
    public void delete(byte[] key) throws RocksDBException {
        rocks.delete(write, key);
    }

    @Override
    public void sync() throws RocksDBException {
        rocks.syncWal();
    }

    @Override
    public Bulk bulk(WriteMethod way, boolean ascending) {
        return way == WriteMethod.BATCH ? new Batches() : Store.super.bulk(way, ascending);
    }

    /** Copies the write-ahead log, since a flush would write the new records twice and could start a compaction. */
    @Override
    public void backUp(Path backups) throws RocksDBException {
        try (BackupEngineOptions options = RocksPeer.backupOptions(backups);
                BackupEngine engine = BackupEngine.open(Env.getDefault(), options)) {
            engine.createNewBackup(rocks, false);
        }
    }

    /** Includes flushes, because a memtable's data cannot be compacted until it is flushed. */
    @Override
    public Boolean merging() throws RocksDBException {
        return rocks.getLongProperty("rocksdb.num-running-compactions") > 0
                || rocks.getLongProperty("rocksdb.num-running-flushes") > 0;
    }

    @Override
    public void settle() throws RocksDBException {
        try (FlushOptions flush = new FlushOptions().setWaitForFlush(true)) {
            rocks.flush(flush);
        }
        while (merging() || rocks.getLongProperty("rocksdb.compaction-pending") > 0) {
            LockSupport.parkNanos(1_000_000);
        }
    }

    @Override
    public Map<String, Double> figures() throws RocksDBException {
        return Map.of(
                "pendingCompactionBytes", (double) rocks.getLongProperty("rocksdb.estimate-pending-compaction-bytes"));
    }

    @Override
    public void close() throws Exception {
        rocks.closeE();
        for (AutoCloseable one : held) {
            one.close();
        }
    }

    private final class Batches implements Bulk {
        private final WriteBatch batch = new WriteBatch();

        @Override
        public void put(byte[] key, byte[] value) throws RocksDBException {
            batch.put(key, value);
            if (batch.count() == WriteMethod.BATCH_RECORDS) {
                apply();
            }
        }

        @Override
        public void finish() throws RocksDBException {
            apply();
            batch.close();
        }

        private void apply() throws RocksDBException {
            rocks.write(write, batch);
            batch.clear();
        }
    }
}
