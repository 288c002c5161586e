package io.stave.compare.application;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import org.rocksdb.Checkpoint;
import org.rocksdb.CompressionType;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.TtlDB;
import org.rocksdb.WriteBatch;
import org.rocksdb.WriteOptions;

/** Has the default options, but no compression, since the values of a batch are alike. */
final class RocksReplica implements Replica {
    private final Options options =
            new Options().setCreateIfMissing(true).setCompressionType(CompressionType.NO_COMPRESSION);
    private final WriteOptions unsynced = new WriteOptions();
    private final WriteOptions durable = new WriteOptions().setSync(true);
    private final RocksDB db;

    RocksReplica(Path directory, Duration lifetime) throws RocksDBException {
        db = lifetime.isZero()
                ? RocksDB.open(options, directory.toString())
                : TtlDB.open(options, directory.toString(), (int) lifetime.toSeconds(), false);
    }

    @Override
    public void put(long[] keys, byte[] value, boolean sync) throws RocksDBException {
        try (WriteBatch batch = new WriteBatch()) {
            for (long key : keys) {
                batch.put(Replica.key(key), value);
            }
            db.write(sync ? durable : unsynced, batch);
        }
    }

    @Override
    public void drop(long from, long to) throws RocksDBException {
        db.deleteRange(durable, Replica.key(from), Replica.key(to));
    }

    @Override
    public int get(long key) throws RocksDBException {
        return db.get(Replica.key(key)).length;
    }

    @Override
    public int scan(long from, int count) throws RocksDBException {
        try (RocksIterator iterator = db.newIterator()) {
            int bytes = 0;
            iterator.seek(Replica.key(from));
            for (int i = 0; i < count && iterator.isValid(); i++, iterator.next()) {
                bytes += iterator.value().length;
            }
            iterator.status();
            return bytes;
        }
    }

    @Override
    public long first() throws RocksDBException {
        try (RocksIterator iterator = db.newIterator()) {
            iterator.seekToFirst();
            iterator.status();
            return ByteBuffer.wrap(iterator.key()).getLong();
        }
    }

    @Override
    public void checkpoint(Path target) throws RocksDBException {
        try (Checkpoint checkpoint = Checkpoint.create(db)) {
            checkpoint.createCheckpoint(target.toString());
        }
    }

    @Override
    public void compact() throws RocksDBException {
        db.compactRange();
    }

    @Override
    public void close() {
        db.close();
        durable.close();
        unsynced.close();
        options.close();
    }
}
