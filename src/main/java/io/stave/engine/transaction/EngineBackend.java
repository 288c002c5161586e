package io.stave.engine.transaction;

import io.stave.BlobReader;
import io.stave.Durability;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.query.range.StoreRange;
import io.stave.engine.read.VersionedValue;
import io.stave.engine.write.ReadSet;
import io.stave.engine.write.Write;
import io.stave.engine.write.Write.Condition;
import io.stave.engine.write.WriteRequest;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Runs an attempt on the engine, where it reads pending writes and can read ranges. */
@SuppressWarnings("ByteBufferBackingArray") // keys wrap whole arrays
sealed class EngineBackend implements Backend permits SnapshotBackend {

    final TransactionContext context;
    private final ReadSet reads;

    /** An update reads one key, and writes at most that one. Unlike in a transaction, its value may become a blob. */
    private final boolean isUpdate;

    private long lastVersionRead;
    private long committedVersion;

    EngineBackend(TransactionContext context, boolean isUpdate) {
        this.context = context;
        this.isUpdate = isUpdate;
        this.reads = new ReadSet(context.queue(), context.reads(), context.clock());
    }

    ReadSet reads() {
        return reads;
    }

    /** Called before a cursor reads anything. */
    ReadSet.Started startCursor(Bounds bounds) {
        return reads.watch(bounds);
    }

    /** The version of the last record that {@link #commit} has written, or 0. */
    long committedVersion() {
        return committedVersion;
    }

    StoreRange published(Bounds bounds) {
        return context.range(bounds);
    }

    @Override
    public ExpiryClock clock() {
        return context.clock();
    }

    @Override
    public VersionedValue read(byte[] key, boolean withValue) {
        Object jfrEvent = context.events().beginOperation();
        try {
            VersionedValue value = reads.read(key, withValue);
            lastVersionRead = value.version();
            return value;
        } finally {
            context.events().ended(jfrEvent, withValue ? "getEntry" : "contains");
        }
    }

    @Override
    public VersionedValue reread(byte[] key, boolean withValue) {
        return reads.peek(key, withValue);
    }

    @Override
    public @Nullable BlobReader open(byte[] key) {
        Object jfrEvent = context.events().beginOperation();
        try {
            return reads.open(key);
        } finally {
            context.events().ended(jfrEvent, "openReader");
        }
    }

    @Override
    public void require(byte[] key, VersionedValue found) {
        reads.require(key, found);
    }

    @Override
    public boolean commit(WriteBuffer writes, WriteOptions options, Runnable onAdmission) {
        Durability asked = options.durability();
        Durability durability = asked == null ? context.store().durability() : asked;
        List<Write> records = new ArrayList<>(writes.all().size());
        List<Bounds> dropped = writes.dropped();
        if (!dropped.isEmpty()) {
            boolean silent = context.drops().admit();
            dropped.forEach(range -> records.add(Write.drop(range, silent, durability)));
        }
        long now = context.clock().now();
        for (Map.Entry<ByteBuffer, BufferedWrite> write : writes.all().entrySet()) {
            byte[] key = write.getKey().array();
            byte[] value = write.getValue().value();
            if (isUpdate && value != null && context.isBlobLength().test(value.length)) {
                WriteOptions how = write.getValue().expiry().durability(durability);
                return context.store().compareAndSet(key, lastVersionRead, value, how) != Stave.NO_VERSION;
            }
            records.add(record(KeyBytes.of(key), write.getValue(), now, durability));
        }
        WriteRequest request = WriteRequest.commit(reads, records, !isUpdate, durability, onAdmission);
        boolean applied = submit(request);
        committedVersion = applied && !records.isEmpty() ? request.result().version(records.size() - 1) : 0;
        return applied;
    }

    private Write record(KeyBytes key, BufferedWrite write, long now, Durability durability) {
        Fingerprint fingerprint = context.reads().fingerprint(key);
        byte[] value = write.value();
        if (value == null) {
            return Write.delete(key, fingerprint, Condition.ALWAYS, Stave.NO_VERSION, durability);
        }
        long expiry = context.clock().expiry(write.expiry(), now);
        return Write.put(
                key, fingerprint, ByteBuffer.wrap(value), expiry, Condition.ALWAYS, Stave.NO_VERSION, durability);
    }

    @Override
    public boolean hasReadPending() {
        return reads.hasReadPending();
    }

    @Override
    public boolean awaitPending() {
        return !reads.hasReadPending() || submit(WriteRequest.await(reads));
    }

    private boolean submit(WriteRequest request) {
        Object jfrEvent = context.events().beginOperation();
        try {
            context.submit().accept(request);
            return request.applied();
        } finally {
            context.events().ended(jfrEvent, isUpdate ? "compareAndSet" : "apply");
        }
    }

    @Override
    public void close() {
        reads.close();
    }
}
