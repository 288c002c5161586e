package io.stave.engine;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.Changes;
import io.stave.CheckpointReport;
import io.stave.Durability;
import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.PendingUpload;
import io.stave.RecoveryReport;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFullException;
import io.stave.StoreHealth;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.backup.Restore;
import io.stave.engine.blob.BlobCommit;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.range.Timeline;
import io.stave.engine.read.ReadPath;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.write.PutExpiry;
import io.stave.engine.write.Write;
import io.stave.engine.write.Write.Condition;
import io.stave.engine.write.WriteRequest;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The implementation of {@link Stave}. It validates arguments and delegates to the {@link StoreComponents}. */
public final class Engine extends AbstractStoreReader implements Stave {

    final StoreComponents components;
    private final StoreCloser closer;
    private final Options options;
    private final PutExpiry expiries;
    private final OptimisticUpdater updates = new OptimisticUpdater();

    private Engine(StoreComponents components, Options options) {
        super(
                components.reads,
                components.events,
                new Timeline(components.snapshots::published, components.clock::now, false));
        this.components = components;
        this.closer = new StoreCloser(components);
        this.options = options;
        this.expiries = new PutExpiry(components.reads, components.clock);
    }

    /** Implements {@link Stave#open(Path, Options)}. */
    public static Stave open(Path path, Options options) {
        StoreOpener.checkDependencies(options); // fail before creating the directory
        StoreDirectory directory;
        try {
            directory = options.createIfMissing() ? RealDirectory.create(path) : RealDirectory.open(path);
        } catch (IOException e) {
            throw new StoreIOException("cannot open the directory " + path + ": " + FileErrors.describe(e), e);
        }
        return open(directory, options, false);
    }

    /**
     * Opens the store in {@code directory}. Closing the store closes the directory.
     *
     * @param inline whether background work runs on the calling threads, which makes simulations deterministic
     */
    public static Stave open(StoreDirectory directory, Options options, boolean inline) {
        return open(directory, options, inline, KeydirLoad.EAGER_KEYS);
    }

    /** Tests pass a low {@code eagerKeys} to have a small store loaded in the background. */
    public static Stave open(StoreDirectory directory, Options options, boolean inline, long eagerKeys) {
        try {
            return new Engine(StoreOpener.open(directory, options, inline, eagerKeys), options);
        } catch (IOException e) {
            throw cannotOpen(directory, e);
        } catch (UncheckedIOException e) {
            // The keydir could not be allocated.
            throw cannotOpen(directory, Objects.requireNonNull(e.getCause()));
        }
    }

    /** Implements {@link Stave#restore(Path, Path)}. */
    public static CheckpointReport restore(Path checkpoint, Path directory) {
        return Restore.run(checkpoint, directory);
    }

    private static StaveException cannotOpen(StoreDirectory directory, IOException cause) {
        if (cause instanceof NoSpaceException) {
            return new StoreFullException("opening the store " + directory.path(), cause);
        }
        return new StoreIOException(
                "cannot open the store " + directory.path() + ": " + FileErrors.describe(cause), cause);
    }

    @Override
    public long put(byte[] key, byte[] value, WriteOptions how) {
        return put("put", KeyBytes.of(key), valueOf(value), Condition.ALWAYS, 0, how);
    }

    @Override
    public long put(ByteBuffer key, ByteBuffer value, WriteOptions how) {
        return put("put", KeyBytes.of(key), value, Condition.ALWAYS, 0, how);
    }

    @Override
    public long delete(byte[] key, WriteOptions how) {
        return write("delete", delete(KeyBytes.of(key), Condition.PRESENT, 0, how));
    }

    @Override
    public long delete(ByteBuffer key, WriteOptions how) {
        return write("delete", delete(KeyBytes.of(key), Condition.PRESENT, 0, how));
    }

    @Override
    public long compareAndSet(byte[] key, long expectedVersion, byte[] value, WriteOptions how) {
        return put("compareAndSet", KeyBytes.of(key), valueOf(value), Condition.VERSION, expectedVersion, how);
    }

    @Override
    public long compareAndSet(ByteBuffer key, long expectedVersion, ByteBuffer value, WriteOptions how) {
        return put("compareAndSet", KeyBytes.of(key), value, Condition.VERSION, expectedVersion, how);
    }

    @Override
    public long delete(byte[] key, long expectedVersion, WriteOptions how) {
        return write("delete", delete(KeyBytes.of(key), Condition.VERSION, expectedVersion, how));
    }

    @Override
    public long delete(ByteBuffer key, long expectedVersion, WriteOptions how) {
        return write("delete", delete(KeyBytes.of(key), Condition.VERSION, expectedVersion, how));
    }

    @Override
    public byte @Nullable [] update(byte[] key, UnaryOperator<byte @Nullable []> function, WriteOptions how) {
        return updates.update(this, key, function, how);
    }

    @Override
    public long setExpiry(byte[] key, @Nullable Instant expiry, WriteOptions how) {
        return setExpiry(KeyBytes.of(key), expiry, how);
    }

    @Override
    public long setExpiry(ByteBuffer key, @Nullable Instant expiry, WriteOptions how) {
        return setExpiry(KeyBytes.of(key), expiry, how);
    }

    private long setExpiry(KeyBytes key, @Nullable Instant expiry, WriteOptions how) {
        long millis = ExpiryClock.millis(expiry);
        for (ReadPath.Stored there = components.reads.stored(key);
                there != null;
                there = components.reads.stored(key)) {
            ByteBuffer value = ByteBuffer.wrap(there.value());
            Fingerprint fingerprint = components.reads.fingerprint(key);
            Durability durability = durability(how);
            // For a blob, only the reference is rewritten.
            Write again = there.blob()
                    ? Write.blob(key, fingerprint, value, millis, Condition.VERSION, there.version(), durability)
                    : Write.put(key, fingerprint, value, millis, Condition.VERSION, there.version(), durability);
            long version = write("setExpiry", again);
            if (version != NO_VERSION) {
                return version;
            }
        }
        return NO_VERSION;
    }

    @Override
    public BlobWriter openWriter(byte[] key, WriteOptions how) {
        return components.blobs.openWriter(KeyBytes.of(key), how);
    }

    @Override
    public BlobUpload beginUpload(byte[] key) {
        return components.blobs.beginUpload(KeyBytes.of(key));
    }

    @Override
    public BlobUpload resumeUpload(long id) {
        components.load.await();
        return components.blobs.resumeUpload(id);
    }

    @Override
    public List<PendingUpload> uploads() {
        components.load.await();
        return components.blobs.uploads();
    }

    @Override
    public CompletableFuture<Long> putAsync(byte[] key, byte[] value, WriteOptions how) {
        return putAsync(KeyBytes.of(key), valueOf(value), how);
    }

    @Override
    public CompletableFuture<Long> putAsync(ByteBuffer key, ByteBuffer value, WriteOptions how) {
        return putAsync(KeyBytes.of(key), value, how);
    }

    private static ByteBuffer valueOf(byte[] value) {
        return ByteBuffer.wrap(Objects.requireNonNull(value, "value must not be null; use delete to remove a key"));
    }

    private CompletableFuture<Long> putAsync(KeyBytes key, ByteBuffer value, WriteOptions how) {
        if (how.keepExpiry()) {
            throw new IllegalArgumentException("putAsync does not support keepExpiry; use compareAndSetAsync");
        }
        checkValue(value);
        return components.writeQueue.writeAsync(put(key, value, Condition.ALWAYS, 0, how), how.overflow());
    }

    @Override
    public CompletableFuture<Long> compareAndSetAsync(
            byte[] key, long expectedVersion, byte[] value, WriteOptions how) {
        return compareAndSetAsync(KeyBytes.of(key), expectedVersion, valueOf(value), how);
    }

    @Override
    public CompletableFuture<Long> compareAndSetAsync(
            ByteBuffer key, long expectedVersion, ByteBuffer value, WriteOptions how) {
        return compareAndSetAsync(KeyBytes.of(key), expectedVersion, value, how);
    }

    private CompletableFuture<Long> compareAndSetAsync(
            KeyBytes key, long expectedVersion, ByteBuffer value, WriteOptions how) {
        checkValue(value);
        long expiry = expiries.expiry(key, expectedVersion, how);
        Write write = put(key, value, expiry, Condition.VERSION, expectedVersion, how);
        return components.writeQueue.writeAsync(write, how.overflow());
    }

    @Override
    public CompletableFuture<Long> deleteAsync(byte[] key, WriteOptions how) {
        return components.writeQueue.writeAsync(delete(KeyBytes.of(key), Condition.PRESENT, 0, how), how.overflow());
    }

    @Override
    public CompletableFuture<Long> deleteAsync(ByteBuffer key, WriteOptions how) {
        return components.writeQueue.writeAsync(delete(KeyBytes.of(key), Condition.PRESENT, 0, how), how.overflow());
    }

    @Override
    public BatchResult apply(Batch batch, WriteOptions how) {
        Object begun = components.events.beginOperation();
        try {
            WriteRequest request = batch(batch, how);
            for (boolean refused = true; refused; ) {
                try {
                    long unused = components.writeQueue.write(request);
                    refused = false;
                } catch (StoreFullException e) {
                    awaitRoom(request.onlyDeletes(), e);
                }
            }
            return request.result();
        } finally {
            components.events.ended(begun, "apply");
        }
    }

    private WriteRequest batch(Batch batch, WriteOptions how) {
        if (how.timeToLive() != null || how.expiry() != null || how.keepExpiry()) {
            throw new IllegalArgumentException(
                    "a batch cannot have an expiry; set it on each put when adding it. Options given: " + how);
        }
        return WriteRequest.of(batch, components.reads, components.clock, durability(how));
    }

    @Override
    public CompletableFuture<BatchResult> applyAsync(Batch batch, WriteOptions how) {
        WriteRequest request = batch(batch, how);
        return components.writeQueue.writeAsync(request, how.overflow(), request::result);
    }

    @Override
    public void sync() {
        Object begun = components.events.beginOperation();
        try {
            components.writeQueue.force();
        } finally {
            components.events.ended(begun, "sync");
        }
    }

    @Override
    public Changes changes(byte[] prefix) {
        return StoreChanges.of(components.changes, prefix);
    }

    @Override
    public Snapshot snapshot() {
        Object begun = components.events.beginOperation();
        try {
            return components.snapshots.open(components.writeQueue, sortedKeys());
        } finally {
            components.events.ended(begun, "snapshot");
        }
    }

    @Override
    public MergePlan planMerge() {
        ensureOpen();
        return components.merger.plan(null);
    }

    @Override
    public MergePlan planMerge(Collection<Long> segmentIds) {
        ensureOpen();
        return components.merger.plan(segmentIds);
    }

    @Override
    public MergeReport merge() {
        return components.merger.merge(null);
    }

    @Override
    public MergeReport merge(Collection<Long> segmentIds) {
        return components.merger.merge(segmentIds);
    }

    @Override
    public CheckpointReport checkpoint(Path path) {
        return checkpoint(path, true);
    }

    @Override
    public CheckpointReport checkpointCopy(Path path) {
        return checkpoint(path, false);
    }

    private CheckpointReport checkpoint(Path path, boolean link) {
        ensureOpen();
        try (StoreDirectory target = RealDirectory.create(path)) {
            return components.checkpoints.take(target, link);
        } catch (IOException e) {
            throw new StoreIOException("cannot use the directory " + path + ": " + FileErrors.describe(e), e);
        }
    }

    @Override
    public Stats stats() {
        ensureOpen();
        return components.stats();
    }

    @Override
    public StoreHealth health() {
        return components.health();
    }

    @Override
    public RecoveryReport recoveryReport() {
        return components.load.awaitReport();
    }

    @Override
    public void close() {
        try {
            closer.close();
        } catch (IOException e) {
            throw new StoreIOException(
                    "closing " + components.directory.path() + " failed: " + FileErrors.describe(e), e);
        } finally {
            closeRanges();
        }
    }

    private long put(
            String operation,
            KeyBytes key,
            ByteBuffer value,
            Condition condition,
            long expectedVersion,
            WriteOptions how) {
        if (!components.blobs.isBlobLength(value.remaining())) {
            return how.keepExpiry()
                    ? expiries.write(
                            key,
                            condition,
                            expectedVersion,
                            how,
                            (when, version, expiry) -> write(operation, put(key, value, expiry, when, version, how)))
                    : write(operation, put(key, value, condition, expectedVersion, how));
        }
        BlobCommit.Condition blobCondition = new BlobCommit.Condition(condition, expectedVersion);
        Object begun = components.events.beginOperation();
        try {
            return components.blobs.put(key, value, blobCondition, how);
        } catch (StoreIOException e) {
            components.health.recoverable().failed(Work.WRITES, e);
            throw e;
        } finally {
            components.events.ended(begun, operation);
        }
    }

    private long write(String operation, Write write) {
        Object begun = components.events.beginOperation();
        try {
            while (true) {
                try {
                    return components.writeQueue.write(write);
                } catch (StoreFullException e) {
                    awaitRoom(!write.isPut(), e);
                }
            }
        } finally {
            components.events.ended(begun, operation);
        }
    }

    /**
     * Deletes free space only through a later merge. On a full disk they wait for that merge instead of failing, so
     * that a full store can be emptied.
     */
    private void awaitRoom(boolean onlyDeletes, StoreFullException refusal) {
        if (!onlyDeletes || !components.backgroundMerge.awaitRoom()) {
            throw refusal;
        }
    }

    private Write put(KeyBytes key, ByteBuffer value, Condition condition, long expectedVersion, WriteOptions how) {
        checkValue(value);
        return put(key, value, components.clock.expiry(how), condition, expectedVersion, how);
    }

    private Write put(
            KeyBytes key, ByteBuffer value, long expiry, Condition condition, long expectedVersion, WriteOptions how) {
        return Write.put(
                key, components.reads.fingerprint(key), value, expiry, condition, expectedVersion, durability(how));
    }

    private Write delete(KeyBytes key, Condition condition, long expectedVersion, WriteOptions how) {
        return Write.delete(key, components.reads.fingerprint(key), condition, expectedVersion, durability(how));
    }

    @Override
    public Durability durability() {
        return options.durability();
    }

    private Durability durability(WriteOptions how) {
        return Write.durability(how, options);
    }

    private static void checkValue(ByteBuffer value) {
        if (value.remaining() > MAX_VALUE_LENGTH) {
            throw new IllegalArgumentException(
                    "a value must be at most " + MAX_VALUE_LENGTH + " bytes, got " + value.remaining());
        }
    }

    private void ensureOpen() {
        if (components.closed) {
            throw new StoreClosedException();
        }
    }
}
