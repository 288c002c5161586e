package io.stave.engine.transaction;

import io.stave.Batch;
import io.stave.BlobReader;
import io.stave.Entry;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.read.VersionedValue;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Runs an attempt on an application's implementation of {@link Stave}, through the public API: it reads only published
 * writes, and commits with a conditional batch.
 */
final class ApiBackend implements Backend {

    private static final ExpiryClock CLOCK = ExpiryClock.of(InstantSource.system());

    private final Stave store;
    private final Map<ByteBuffer, Long> versions = new HashMap<>();

    ApiBackend(Stave store) {
        this.store = store;
    }

    @Override
    public ExpiryClock clock() {
        return CLOCK;
    }

    @Override
    public VersionedValue read(byte[] key, boolean withValue) {
        VersionedValue value = reread(key, withValue);
        require(key, value);
        return value;
    }

    @Override
    public VersionedValue reread(byte[] key, boolean withValue) {
        Entry entry = store.getEntry(ByteBuffer.wrap(key));
        return entry == null
                ? VersionedValue.ABSENT
                : new VersionedValue(
                        withValue ? entry.value() : null, entry.version(), ExpiryClock.millis(entry.expiry()), null);
    }

    @Override
    public @Nullable BlobReader open(byte[] key) {
        return store.openReader(key);
    }

    @Override
    public void require(byte[] key, VersionedValue found) {
        versions.put(ByteBuffer.wrap(key), found.version());
    }

    @Override
    public boolean commit(WriteBuffer writes, WriteOptions options, Runnable onAdmission) {
        Batch batch = new Batch();
        versions.forEach(batch::require);
        writes.dropped().forEach(range -> batch.dropRange(range.from(), range.to()));
        writes.all().forEach(write -> {
            byte[] value = write.value();
            if (value == null) {
                batch.delete(write.key());
            } else {
                batch.put(write.key(), value, write.expiry());
            }
        });
        return store.apply(batch, options).applied();
    }

    @Override
    public boolean hasReadPending() {
        return false;
    }

    @Override
    public boolean awaitPending() {
        return true;
    }

    @Override
    public void close() {}
}
