package io.stave.compare.application;

import io.stave.Batch;
import io.stave.CheckpointOptions;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;

/** Uses the calls that ROCKSDB.md recommends. */
final class StaveReplica implements Replica {
    private final Stave store;
    private final WriteOptions expiry;

    StaveReplica(Path directory, Duration lifetime) {
        expiry = lifetime.isZero()
                ? WriteOptions.defaults()
                : WriteOptions.defaults().timeToLive(lifetime);
        store = Stave.open(directory, Options.defaults().durability(Durability.OS));
    }

    @Override
    public void put(long[] keys, byte[] value, boolean durable) {
        Batch batch = new Batch();
        for (long key : keys) {
            batch.put(Replica.key(key), value, expiry);
        }
        store.apply(batch, WriteOptions.defaults().durability(durable ? Durability.SYNC : Durability.OS));
    }

    @Override
    public void drop(long from, long to) {
        store.dropRange(Replica.key(from), Replica.key(to));
        store.sync();
    }

    @Override
    public int get(long key) {
        return store.get(Replica.key(key)).length;
    }

    @Override
    public int scan(long from, int count) {
        return store.range(Replica.key(from), null).first(count).stream()
                .mapToInt(entry -> entry.value().length)
                .sum();
    }

    @Override
    public long first() {
        return ByteBuffer.wrap(store.range(null, null).first().key()).getLong();
    }

    @Override
    public void checkpoint(Path target) {
        store.checkpoint(target, CheckpointOptions.defaults().verify(false));
    }

    @Override
    public void awaitLoaded() {
        store.stats();
    }

    @Override
    public void close() {
        store.close();
    }
}
