package io.stave.engine.transaction;

import io.stave.BlobReader;
import io.stave.Durability;
import io.stave.WriteOptions;
import io.stave.engine.blob.StagedBlobs;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.query.range.StoreRange;
import io.stave.engine.read.VersionedValue;
import io.stave.engine.write.ReadSet;
import io.stave.engine.write.Write;
import io.stave.engine.write.WriteRequest;
import io.stave.internal.Bounds;
import io.stave.internal.Constants;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Runs an attempt on the engine, where it reads pending writes and can read ranges. */
sealed class EngineBackend implements Backend permits SnapshotBackend {

    final TransactionContext context;
    private final ReadSet reads;

    /** An update reads one key, and writes at most that one. Its value becomes a blob as that of a put does. */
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
    public long maxBytes() {
        return context.maxBytes();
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
        if (isUpdate && !writes.isEmpty()) {
            BufferedWrite only = writes.all().iterator().next();
            byte[] value = only.value();
            if (value != null && context.blobs().isBlobLength(value.length)) {
                WriteOptions how = only.expiry().durability(durability);
                return context.store().compareAndSet(only.key(), lastVersionRead, value, how) != Constants.NO_VERSION;
            }
        }
        try (StagedBlobs blobs = context.blobs().stage(this::validation)) {
            CommitRecords records = new CommitRecords(context, writes, blobs, durability);
            // A small commit is copied under the writers' lock, where no key should be hashed.
            List<Write> prepared = records.bytes() > WriteRequest.LARGE ? records : new ArrayList<>(records);
            WriteRequest request =
                    WriteRequest.commit(reads, prepared, records.bytes(), !isUpdate, durability, onAdmission);
            boolean applied = submit(blobs.referredBy(request));
            committedVersion = applied && !records.isEmpty() ? request.result().version(records.size() - 1) : 0;
            return applied;
        } catch (StagedBlobs.KnownConflictException e) {
            return false;
        }
    }

    /** Validates the reads, and keeps the turn. */
    private WriteRequest validation() {
        return WriteRequest.commit(reads, List.of(), 0, false, Durability.OS, () -> {});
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
