package io.stave.engine;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.Changes;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.Durability;
import io.stave.Isolation;
import io.stave.MergePlan;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.PendingUpload;
import io.stave.ReadView;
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
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.backup.Checkpoints;
import io.stave.engine.backup.Restore;
import io.stave.engine.blob.BlobCommit;
import io.stave.engine.blob.StagedBlobs;
import io.stave.engine.changes.StoreChanges;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.RecoverableErrors.Work;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.lock.EagerInitialization;
import io.stave.engine.lock.StackGuard;
import io.stave.engine.merge.SpaceRetries;
import io.stave.engine.read.PointReads;
import io.stave.engine.spi.SelectiveCheckpoints;
import io.stave.engine.storage.Storage;
import io.stave.engine.transaction.OpenTransaction;
import io.stave.engine.transaction.RetryLoop;
import io.stave.engine.transaction.TransactionContext;
import io.stave.engine.transaction.TurnQueue;
import io.stave.engine.write.BatchWrites;
import io.stave.engine.write.PutExpiry;
import io.stave.engine.write.Write;
import io.stave.engine.write.Write.Condition;
import io.stave.engine.write.WriteRequest;
import io.stave.internal.Attachments;
import io.stave.internal.Attempt;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** The implementation of {@link Stave}. It validates arguments and delegates to the {@link StoreComponents}. */
public final class Engine extends AbstractStoreReader
        implements Stave, SelectiveCheckpoints, CheckpointView.OpenStore, TransactionContext.Source, Attachments.Owner {

    final StoreComponents components;
    private final Storage storage;
    private final StoreCloser closer;

    private final PutExpiry expiries;
    private final SpaceRetries spaceRetries;
    private final TransactionContext transactions;
    private final Attachments attachments = new Attachments();

    private volatile @Nullable TemporaryStore temporary;

    private Engine(StoreComponents components) {
        super(
                components.storage.reads,
                components.storage.events,
                components.queries.keys(),
                components.queries.views());
        this.components = components;
        this.storage = components.storage;
        this.closer = new StoreCloser(components);
        this.expiries = new PutExpiry(components.writes.queue, storage.reads, storage.clock);
        this.spaceRetries = new SpaceRetries(
                components.writes.queue,
                components.maintenance.backgroundMerge,
                components.maintenance.merger,
                storage.options.mergePolicy());
        this.transactions = new TransactionContext(
                this,
                components.writes.queue,
                storage.reads,
                storage.clock,
                storage.events,
                components.queries.keys(),
                components.queries::transactionSnapshot,
                storage.publication::published,
                spaceRetries::submit,
                components.writes.blobs,
                storage.options.batchBytes(),
                components.purger,
                new TurnQueue(storage.settings.clock(), storage.counters.transactions));
    }

    /** Implements {@link Stave#openTemporary(Path, Options)}. */
    @SuppressWarnings("try") // the resources are only closed
    public static Stave openTemporary(Path parent, Options options) {
        StackGuard.ensureRoom();
        TemporaryStore temporary = TemporaryStore.create(parent);
        Engine store = null;
        try {
            store = (Engine) open(temporary.path(), options.createIfMissing(true));
            store.temporary = temporary;
            temporary.mark();
            return store;
        } catch (RuntimeException | Error e) {
            try (temporary;
                    Engine opened = store) {
                throw e;
            }
        }
    }

    /** Implements {@link Stave#open(Path, Options)}. */
    public static Stave open(Path path, Options options) {
        StoreOpener.checkDependencies(options, path); // fail before creating the directory
        StoreDirectory directory;
        try {
            directory = options.createIfMissing() ? RealDirectory.create(path) : RealDirectory.open(path);
        } catch (IOException e) {
            throw new StoreIOException("cannot open the directory " + path + ": " + FileErrors.describe(e), e);
        }
        return open(directory, options, EngineSettings.DEFAULT);
    }

    /** Opens the store in {@code directory}. Closing the store closes the directory. */
    public static Stave open(StoreDirectory directory, Options options, EngineSettings settings) {
        EagerInitialization.run();
        try {
            return new Engine(StoreOpener.open(directory, options, settings));
        } catch (IOException e) {
            throw cannotOpen(directory, e);
        } catch (UncheckedIOException e) {
            // The keydir could not be allocated.
            throw cannotOpen(directory, Objects.requireNonNull(e.getCause()));
        }
    }

    /** Implements {@link Stave#restore(Path, Path)}. */
    public static CheckpointReport restore(Path checkpoint, Path directory) {
        StackGuard.ensureRoom();
        return Restore.run(checkpoint, directory);
    }

    /** Implements {@link Stave#transaction(Function, WriteOptions)}, also for an application's implementation. */
    public static <R extends @Nullable Object> R transaction(
            Stave store, WriteOptions options, Function<Attempt<ReadView, WriteOptions>, R> function) {
        return RetryLoop.transaction(store, options, function);
    }

    /** Implements {@link Stave#begin(Isolation)}. */
    public static Attempt.Handle<ReadView, WriteOptions> begin(Stave store, Isolation isolation) {
        return OpenTransaction.begin(store, isolation);
    }

    private static StaveException cannotOpen(StoreDirectory directory, IOException cause) {
        if (cause instanceof NoSpaceException) {
            return new StoreFullException(
                    "opening the store " + directory.path(),
                    " Free some disk space outside the store, and open it again. A read-only open needs none."
                            + NoSpaceException.CHECK_INODES,
                    cause);
        }
        return new StoreIOException(
                "cannot open the store " + directory.path() + ": " + FileErrors.describe(cause), cause);
    }

    @Override
    public long put(byte[] key, byte[] value, WriteOptions writeOptions) {
        return put("put", KeyBytes.of(key), valueOf(value), Condition.ALWAYS, 0, writeOptions);
    }

    @Override
    public long put(ByteBuffer key, ByteBuffer value, WriteOptions writeOptions) {
        return put("put", KeyBytes.of(key), value, Condition.ALWAYS, 0, writeOptions);
    }

    @Override
    public long delete(byte[] key, WriteOptions writeOptions) {
        return write("delete", delete(KeyBytes.of(key), Condition.PRESENT, 0, writeOptions));
    }

    @Override
    public long delete(ByteBuffer key, WriteOptions writeOptions) {
        return write("delete", delete(KeyBytes.of(key), Condition.PRESENT, 0, writeOptions));
    }

    @Override
    public long compareAndSet(byte[] key, long expectedVersion, byte[] value, WriteOptions writeOptions) {
        return put("compareAndSet", KeyBytes.of(key), valueOf(value), Condition.VERSION, expectedVersion, writeOptions);
    }

    @Override
    public long compareAndSet(ByteBuffer key, long expectedVersion, ByteBuffer value, WriteOptions writeOptions) {
        return put("compareAndSet", KeyBytes.of(key), value, Condition.VERSION, expectedVersion, writeOptions);
    }

    @Override
    public long delete(byte[] key, long expectedVersion, WriteOptions writeOptions) {
        return write("delete", delete(KeyBytes.of(key), Condition.VERSION, expectedVersion, writeOptions));
    }

    @Override
    public long delete(ByteBuffer key, long expectedVersion, WriteOptions writeOptions) {
        return write("delete", delete(KeyBytes.of(key), Condition.VERSION, expectedVersion, writeOptions));
    }

    @Override
    public byte @Nullable [] update(byte[] key, UnaryOperator<byte @Nullable []> function, WriteOptions writeOptions) {
        return RetryLoop.update(this, key, function, writeOptions);
    }

    @Override
    public TransactionContext transactions() {
        return transactions;
    }

    @Override
    public Attachments attachments() {
        ensureOpen();
        return attachments;
    }

    @Override
    public long setExpiry(byte[] key, @Nullable Instant expiry, WriteOptions writeOptions) {
        return setExpiry(KeyBytes.of(key), expiry, writeOptions);
    }

    @Override
    public long setExpiry(ByteBuffer key, @Nullable Instant expiry, WriteOptions writeOptions) {
        return setExpiry(KeyBytes.of(key), expiry, writeOptions);
    }

    private long setExpiry(KeyBytes key, @Nullable Instant expiry, WriteOptions writeOptions) {
        long millis = ExpiryClock.millis(expiry);
        for (PointReads.Stored there = expiries.stored(key); there != null; there = expiries.stored(key)) {
            ByteBuffer value = ByteBuffer.wrap(there.value());
            Fingerprint fingerprint = storage.reads.fingerprint(key);
            Durability durability = durability(writeOptions);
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
    public BlobWriter openWriter(byte[] key, WriteOptions writeOptions) {
        StackGuard.ensureRoom();
        return components.writes.blobs.openWriter(KeyBytes.of(key), writeOptions);
    }

    @Override
    public BlobUpload beginUpload(byte[] key) {
        StackGuard.ensureRoom();
        return components.writes.blobs.beginUpload(KeyBytes.of(key));
    }

    @Override
    public BlobUpload resumeUpload(long id) {
        StackGuard.ensureRoom();
        storage.load.await();
        return components.writes.blobs.resumeUpload(id);
    }

    @Override
    public List<PendingUpload> uploads() {
        StackGuard.ensureRoom();
        storage.load.await();
        return components.writes.blobs.uploads();
    }

    @Override
    public CompletableFuture<Long> putAsync(byte[] key, byte[] value, WriteOptions writeOptions) {
        return putAsync(KeyBytes.of(key), valueOf(value), writeOptions);
    }

    @Override
    public CompletableFuture<Long> putAsync(ByteBuffer key, ByteBuffer value, WriteOptions writeOptions) {
        return putAsync(KeyBytes.of(key), value, writeOptions);
    }

    private static ByteBuffer valueOf(byte[] value) {
        return ByteBuffer.wrap(Objects.requireNonNull(value, "value must not be null; use delete to remove a key"));
    }

    private CompletableFuture<Long> putAsync(KeyBytes key, ByteBuffer value, WriteOptions writeOptions) {
        checkValue(value);
        if (writeOptions.keepExpiry()) {
            return putAsyncKeepingExpiry(key, value, writeOptions);
        }
        return components.writes.queue.writeAsync(
                put(key, value, Condition.ALWAYS, 0, writeOptions), writeOptions.overflow());
    }

    /** Only a batch can be encoded again when the key's expiry changes before the write is admitted. */
    private CompletableFuture<Long> putAsyncKeepingExpiry(KeyBytes key, ByteBuffer value, WriteOptions writeOptions) {
        long now = storage.clock.now();
        Instant ifAbsent = ExpiryClock.instant(storage.clock.expiry(writeOptions, now));
        WriteOptions keep = WriteOptions.defaults().keepExpiry(true);
        Batch put = new Batch()
                .put(
                        ByteBuffer.wrap(key.array(), key.offset(), key.length()),
                        value,
                        ifAbsent == null ? keep : keep.expiry(ifAbsent));
        WriteRequest request = WriteRequest.ofPut(
                new BatchWrites(put, storage, now, durability(writeOptions), components.purger, any -> null));
        return components.writes.queue.writeAsync(
                request, writeOptions.overflow(), () -> request.result().firstVersion());
    }

    @Override
    public CompletableFuture<Long> compareAndSetAsync(
            byte[] key, long expectedVersion, byte[] value, WriteOptions writeOptions) {
        return compareAndSetAsync(KeyBytes.of(key), expectedVersion, valueOf(value), writeOptions);
    }

    @Override
    public CompletableFuture<Long> compareAndSetAsync(
            ByteBuffer key, long expectedVersion, ByteBuffer value, WriteOptions writeOptions) {
        return compareAndSetAsync(KeyBytes.of(key), expectedVersion, value, writeOptions);
    }

    private CompletableFuture<Long> compareAndSetAsync(
            KeyBytes key, long expectedVersion, ByteBuffer value, WriteOptions writeOptions) {
        checkValue(value);
        long expiry = expiries.expiry(key, expectedVersion, writeOptions);
        Write write = put(key, value, expiry, Condition.VERSION, expectedVersion, writeOptions);
        return components.writes.queue.writeAsync(write, writeOptions.overflow());
    }

    @Override
    public CompletableFuture<Long> deleteAsync(byte[] key, WriteOptions writeOptions) {
        return components.writes.queue.writeAsync(
                delete(KeyBytes.of(key), Condition.PRESENT, 0, writeOptions), writeOptions.overflow());
    }

    @Override
    public CompletableFuture<Long> deleteAsync(ByteBuffer key, WriteOptions writeOptions) {
        return components.writes.queue.writeAsync(
                delete(KeyBytes.of(key), Condition.PRESENT, 0, writeOptions), writeOptions.overflow());
    }

    @Override
    public Batch newBatch() {
        return new Batch(storage.options.batchBytes());
    }

    @Override
    public BatchResult apply(Batch batch, WriteOptions writeOptions) {
        Object jfrEvent = storage.events.beginOperation();
        try (StagedBlobs blobs = components.writes.blobs.stage(() -> BatchWrites.conditionsOf(batch, storage))) {
            WriteRequest request = blobs.referredBy(batch(batch, writeOptions, blobs));
            long unused = spaceRetries.submit(request);
            return request.result();
        } catch (StagedBlobs.KnownConflictException e) {
            return e.result;
        } finally {
            storage.events.ended(jfrEvent, "apply");
        }
    }

    private WriteRequest batch(Batch batch, WriteOptions writeOptions, BatchWrites.LargeValues largeValues) {
        if (writeOptions.timeToLive() != null || writeOptions.expiry() != null || writeOptions.keepExpiry()) {
            throw new IllegalArgumentException(
                    "a batch cannot have an expiry; set it on each put when adding it. Options given: " + writeOptions);
        }
        // An application's own implementation of Stave may be a wrapper of this store.
        if (batch.store() instanceof Engine owner && !owner.equals(this)) {
            throw new IllegalArgumentException("the batch uses key spaces of another store");
        }
        if (batch.bytes() > storage.options.batchBytes()) {
            throw new IllegalArgumentException(
                    "the batch takes " + batch.bytes() + " bytes, which exceeds the store's limit of "
                            + storage.options.batchBytes() + ". Split it, or raise Options.batchBytes");
        }
        return WriteRequest.of(new BatchWrites(
                batch, storage, storage.clock.now(), durability(writeOptions), components.purger, largeValues));
    }

    @Override
    public CompletableFuture<BatchResult> applyAsync(Batch batch, WriteOptions writeOptions) {
        WriteRequest request = batch(batch, writeOptions, value -> {
            checkValue(value);
            return null;
        });
        return components.writes.queue.writeAsync(request, writeOptions.overflow(), request::result);
    }

    @Override
    public void sync() {
        Object jfrEvent = storage.events.beginOperation();
        try {
            components.writes.queue.sync();
        } finally {
            storage.events.ended(jfrEvent, "sync");
        }
    }

    @Override
    public Changes changes(byte[] prefix) {
        StackGuard.ensureRoom();
        return StoreChanges.of(components.changes, prefix);
    }

    @Override
    public Snapshot snapshot() {
        Object jfrEvent = storage.events.beginOperation();
        try {
            return components.queries.snapshot(version -> StoreChanges.tokenAt(components.changes, version));
        } finally {
            storage.events.ended(jfrEvent, "snapshot");
        }
    }

    @Override
    public MergePlan planMerge() {
        StackGuard.ensureRoom();
        ensureOpen();
        return storage.errorHandler.reporting(() -> components.maintenance.merger.forecast(null));
    }

    @Override
    public MergePlan planMerge(Collection<Long> segmentIds) {
        StackGuard.ensureRoom();
        ensureOpen();
        return storage.errorHandler.reporting(() -> components.maintenance.merger.forecast(segmentIds));
    }

    @Override
    public MergeReport merge() {
        StackGuard.ensureRoom();
        return storage.errorHandler.reporting(() -> components.maintenance.merger.merge(null));
    }

    @Override
    public MergeReport merge(Collection<Long> segmentIds) {
        StackGuard.ensureRoom();
        return storage.errorHandler.reporting(() -> components.maintenance.merger.merge(segmentIds));
    }

    @Override
    public CheckpointReport checkpoint(Path path) {
        return checkpoint(path, CheckpointOptions.defaults());
    }

    @Override
    public CheckpointReport checkpoint(Path path, CheckpointOptions settings) {
        Objects.requireNonNull(settings, "options");
        return withCheckpoints(path, (checkpoints, destination) -> checkpoints.take(destination, settings));
    }

    @Override
    public CompletableFuture<CheckpointReport> checkpointAsync(Path path, CheckpointOptions settings) {
        Objects.requireNonNull(settings, "options");
        return withCheckpoints(path, (checkpoints, destination) -> checkpoints.start(destination, settings));
    }

    @Override
    public void checkpoint(Path path, Predicate<Path> verify) {
        var unused = withCheckpoints(
                path,
                (checkpoints, destination) ->
                        checkpoints.takeConcurrently(destination, name -> verify.test(path.resolve(name))));
    }

    @Override
    public CheckpointReport checkpointForUpload(Path path) {
        return withCheckpoints(path, Checkpoints::takeForUpload);
    }

    @Override
    public CheckpointView.Source views() {
        StackGuard.ensureRoom();
        ensureOpen();
        return components.maintenance.checkpoints;
    }

    @Override
    public void recheck(String file) {
        ensureOpen();
        var unused = components.maintenance.damage.recheck(file);
    }

    @Override
    public boolean prepareCheckpoint() {
        ensureOpen();
        return components.maintenance.imageSaver.requestCatchUp();
    }

    @Override
    @SuppressWarnings("deprecation")
    public CheckpointReport checkpointCopy(Path path) {
        return checkpoint(path, CheckpointOptions.defaults().link(false));
    }

    private <T> T withCheckpoints(Path path, BiFunction<Checkpoints, Checkpoints.Destination, T> call) {
        StackGuard.ensureRoom();
        ensureOpen();
        Checkpoints.Destination destination = Checkpoints.Destination.of(Objects.requireNonNull(path, "directory"));
        return storage.errorHandler.reporting(() -> call.apply(components.maintenance.checkpoints, destination));
    }

    @Override
    public Stats stats() {
        StackGuard.ensureRoom();
        ensureOpen();
        return components.stats();
    }

    @Override
    public Stats peekStats() {
        StackGuard.ensureRoom();
        ensureOpen();
        return components.peekStats();
    }

    @Override
    public StoreHealth health() {
        StackGuard.ensureRoom();
        return components.health();
    }

    @Override
    public RecoveryReport recoveryReport() {
        StackGuard.ensureRoom();
        return storage.load.awaitReport();
    }

    @Override
    public void close() {
        StackGuard.ensureRoom();
        try {
            closeSortedView();
            closer.close();
        } catch (IOException e) {
            throw new StoreIOException("closing " + storage.directory.path() + " failed: " + FileErrors.describe(e), e);
        } finally {
            transactions.turns().close();
            closeRanges();
            TemporaryStore files = temporary;
            if (files != null) {
                files.close();
            }
            attachments.close();
        }
    }

    private long put(
            String operation,
            KeyBytes key,
            ByteBuffer value,
            Condition condition,
            long expectedVersion,
            WriteOptions writeOptions) {
        if (!components.writes.blobs.isBlobLength(value.remaining())) {
            return writeOptions.keepExpiry()
                    ? expiries.write(
                            key,
                            condition,
                            expectedVersion,
                            writeOptions,
                            (when, version, expiry) ->
                                    write(operation, put(key, value, expiry, when, version, writeOptions)))
                    : write(operation, put(key, value, condition, expectedVersion, writeOptions));
        }
        StackGuard.ensureRoom();
        BlobCommit.Condition blobCondition = new BlobCommit.Condition(condition, expectedVersion);
        Object jfrEvent = storage.events.beginOperation();
        try {
            return components.writes.blobs.put(key, value, blobCondition, writeOptions);
        } catch (StoreIOException e) {
            storage.errorHandler.recoverable().failed(Work.WRITES, e);
            throw e;
        } finally {
            storage.events.ended(jfrEvent, operation);
        }
    }

    private long write(String operation, Write write) {
        Object jfrEvent = storage.events.beginOperation();
        try {
            return spaceRetries.submit(WriteRequest.of(write));
        } finally {
            storage.events.ended(jfrEvent, operation);
        }
    }

    private Write put(
            KeyBytes key, ByteBuffer value, Condition condition, long expectedVersion, WriteOptions writeOptions) {
        checkValue(value);
        return put(key, value, storage.clock.expiry(writeOptions), condition, expectedVersion, writeOptions);
    }

    private Write put(
            KeyBytes key,
            ByteBuffer value,
            long expiry,
            Condition condition,
            long expectedVersion,
            WriteOptions writeOptions) {
        return Write.put(
                key,
                storage.reads.fingerprint(key),
                value,
                expiry,
                condition,
                expectedVersion,
                durability(writeOptions));
    }

    private Write delete(KeyBytes key, Condition condition, long expectedVersion, WriteOptions writeOptions) {
        return Write.delete(key, storage.reads.fingerprint(key), condition, expectedVersion, durability(writeOptions));
    }

    @Override
    public Durability durability() {
        return storage.options.durability();
    }

    private Durability durability(WriteOptions writeOptions) {
        return Write.durability(writeOptions, storage.options);
    }

    private static void checkValue(ByteBuffer value) {
        if (value.remaining() > MAX_VALUE_LENGTH) {
            throw new IllegalArgumentException("a value must be at most " + MAX_VALUE_LENGTH + " bytes, got "
                    + value.remaining() + ". Write a longer one with Stave.put or Stave.apply");
        }
    }

    private void ensureOpen() {
        if (components.closed) {
            throw new StoreClosedException();
        }
    }
}
