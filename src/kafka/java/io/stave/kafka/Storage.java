package io.stave.kafka;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Options;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFullException;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.IsolationLevel;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.errors.ProcessorStateException;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.processor.StateStoreContext;
import org.apache.kafka.streams.processor.api.RecordMetadata;
import org.apache.kafka.streams.query.Position;
import org.apache.kafka.streams.query.PositionBound;
import org.apache.kafka.streams.query.Query;
import org.apache.kafka.streams.query.QueryConfig;
import org.apache.kafka.streams.query.QueryResult;
import org.apache.kafka.streams.state.internals.OffsetCheckpoint;
import org.jspecify.annotations.Nullable;

/**
 * The data of an open state store: one Stave store with its {@link Checkpoint}. Keys are in their {@linkplain Layout
 * stored form}.
 *
 * <p><b>Crashes.</b> The checkpoint is marked unclean before a write that Kafka has not committed, and clean at the
 * commit. Under exactly-once, an unclean store is {@linkplain KafkaTask#discardsAfterCrash usually discarded}.
 * Otherwise Kafka replays the changelog from the committed offset, and the input after it. That input needs the windows
 * that were live at the commit, so those are kept until the next one.
 *
 * <p><b>Transactions.</b> A transactional store keeps writes in a {@link TransactionBuffer} until the commit, so it
 * stays clean. The commit need not be atomic: the changelog has all writes by then, and the offset is saved last, so a
 * replay completes it. Restored records are committed already, and bypass the buffer.
 *
 * <p><b>Locking.</b> Interactive queries run on other threads. The lock guards writes, the position and the scans. Gets
 * take it only in a transactional store, and not while they read from Stave.
 */
final class Storage {

    private final Stave stave;
    private final StoreFiles files;
    private final Layout layout;
    private final Upgrades upgrades;
    private final StreamTime time;
    private final StateStoreContext context;
    private final KafkaTask task;
    private final boolean transactional;
    private final Runnable recordDropped;
    private final Position position = Position.emptyPosition();
    private final ReentrantLock lock = new ReentrantLock();
    private volatile boolean open = true;
    private volatile Position committedPosition;
    private volatile long committedOldestLive;
    private volatile long bufferedBytes;

    // Guarded by the lock.
    private final LiveScans scans;
    private final Retention retention;
    private final Checkpoint checkpoint;
    private final CheckpointWriter checkpointWriter;
    private final Handover handover;
    private final TimeIndex timeIndex;
    private final CommitGuard commitGuard;
    private final PendingSessions pending;
    private TransactionBuffer buffer;
    private long writes;

    private Storage(
            StoreOpener.Opened opened,
            StoreFiles files,
            Layout layout,
            StreamTime time,
            StateStoreContext context,
            KafkaTask task,
            boolean mayEmitOnClose) {
        this.stave = opened.stave();
        this.checkpoint = opened.checkpoint();
        this.checkpointWriter = new CheckpointWriter(stave, checkpoint);
        this.upgrades = checkpoint.upgrades;
        this.files = files;
        this.layout = layout;
        this.time = time;
        this.context = context;
        this.task = task;
        this.transactional = StoreConfig.transactional(context.appConfigs()) && !task.global();
        this.buffer = new TransactionBuffer(stave::contains);
        this.scans = new LiveScans(stave);
        this.retention = new Retention(stave, layout, time, task, checkpoint, checkpointWriter, scans);
        this.handover = new Handover(files, task);
        this.timeIndex = new TimeIndex(layout);
        this.commitGuard = new CommitGuard(context, task.exactlyOnce());
        this.recordDropped = layout.timed() ? KafkaInternals.droppedRecords(context) : () -> {};
        checkpoint.position.forEach((input, at) -> position.withComponent(input.topic(), input.partition(), at));
        this.pending = new PendingSessions(files.name(), mayEmitOnClose, context, time, checkpoint);
        time.resume(checkpoint);
        this.committedPosition = position.copy();
        this.committedOldestLive = time.oldestLive();
    }

    static Storage open(String name, Layout layout, StateStoreContext context, boolean mayEmitOnClose) {
        Options options = StoreConfig.options(name, context.appConfigs());
        StoreFiles files = new StoreFiles(context.stateDir().toPath(), name);
        StreamTime time = new StreamTime(layout.retention());
        KafkaTask task = new KafkaTask(name, context);
        try {
            StoreOpener.Opened opened =
                    new StoreOpener(files, layout, task).open(layout.timed() ? options.clock(time) : options);
            try {
                Storage storage = new Storage(opened, files, layout, time, context, task, mayEmitOnClose);
                storage.handover.start(storage);
                return storage;
            } catch (IOException | RuntimeException | LinkageError e) {
                opened.stave().close();
                throw e;
            }
        } catch (CorruptionException e) {
            throw new ProcessorStateException(
                    "State store " + files.directory() + " is damaged. If it has a changelog, delete the directory to "
                            + "restore it"
                            + (task.exactlyOnce() ? "; Kafka then also empties the task's other stores" : "")
                            + ". Otherwise, follow this advice: " + e.getMessage(),
                    e);
        } catch (IOException | StaveException e) {
            throw new ProcessorStateException(
                    "Cannot open state store " + files.directory() + ": " + e.getMessage(), e);
        }
    }

    // ---- reads

    boolean isOpen() {
        return open;
    }

    private boolean hidesBuffer(IsolationLevel isolation) {
        return transactional && isolation == IsolationLevel.READ_COMMITTED;
    }

    long bufferedBytes() {
        return bufferedBytes;
    }

    Position position(IsolationLevel isolation) {
        return hidesBuffer(isolation) ? committedPosition : position;
    }

    long oldestLive(IsolationLevel isolation) {
        return hidesBuffer(isolation) ? committedOldestLive : time.oldestLive();
    }

    /** As {@link #oldestLive}, but with the {@link PendingSessions}. Needs the lock. */
    long oldestLiveOrPending(IsolationLevel isolation) {
        return Math.min(oldestLive(isolation), Math.max(pending.oldest(), time.oldestPresent()));
    }

    boolean keepsPendingSessions() {
        return locked(pending::mayExist);
    }

    /** Needs the lock. */
    KeyShape keyShape() {
        return checkpoint.keyShape;
    }

    /** Needs the lock. */
    TimeIndex timeIndex() {
        return timeIndex;
    }

    boolean startTimeIndexFill(long minTime) {
        return locked(() -> timeIndex.startFill(minTime, buffer));
    }

    byte @Nullable [] get(byte[] key, IsolationLevel isolation) {
        // A committed read takes the lock too, so that successive gets do not see half of a commit.
        TransactionBuffer.Write write = transactional ? buffered(key, isolation) : null;
        if (layout.timed() && layout.time(key) < oldestLive(isolation)) {
            return null;
        }
        if (write != null) {
            return write.copyOfValue();
        }
        try {
            if (!upgrades.any()) {
                return stave.get(key);
            }
            Entry entry = stave.getEntry(key);
            return entry == null ? null : value(entry);
        } catch (StaveException e) {
            throw translate(e);
        }
    }

    private TransactionBuffer.@Nullable Write buffered(byte[] key, IsolationLevel isolation) {
        return locked(() -> hidesBuffer(isolation) ? null : buffer.get(key));
    }

    byte[] value(Entry entry) {
        return upgrades.value(entry);
    }

    long size(IsolationLevel isolation) {
        return locked(() -> stave.stats().keys()
                - (stave.contains(Layout.checkpointKey()) ? 1 : 0)
                + (hidesBuffer(isolation) ? 0 : buffer.addedKeys()));
    }

    /** Returns the statistics without waiting, or null if the store is closed. */
    @Nullable
    Stats stats() {
        try {
            return stave.peekStats();
        } catch (StoreClosedException e) {
            return null;
        }
    }

    <R> QueryResult<R> query(Query<R> query, PositionBound bound, QueryConfig config, StateStore store) {
        // Queries have an isolation level only from Kafka 4.4 on.
        IsolationLevel isolation = transactional ? config.getIsolationLevel() : IsolationLevel.READ_UNCOMMITTED;
        return locked(() -> KafkaInternals.query(query, bound, config, store, position(isolation), context));
    }

    /** Opens a cursor that moves to a snapshot before the next write. Needs the lock. */
    StoredCursor storedCursor(Selection selection, TransactionBuffer.@Nullable Cursor buffered) {
        return scans.open(selection, buffered);
    }

    /** Returns null if no buffered write is visible. Needs the lock. */
    TransactionBuffer.@Nullable Cursor bufferedCursor(Selection selection, IsolationLevel isolation) {
        return buffer.isEmpty() || hidesBuffer(isolation) ? null : buffer.cursor(selection);
    }

    /** Needs the lock. */
    void release(StoredCursor cursor) {
        scans.close(cursor);
    }

    // ---- writes

    /** Sets the value of a key, or deletes it if the value is null. */
    void put(byte[] key, byte @Nullable [] value) {
        runLocked(() -> {
            handover.beforePut();
            pending.beforePut();
            boolean live = transactional ? putBuffered(key, value) : putStored(key, value);
            if (!live && value != null) {
                recordDropped.run();
            }
            RecordMetadata input = context.recordMetadata().orElse(null);
            if (input != null && input.topic() != null) {
                position.withComponent(input.topic(), input.partition(), input.offset());
            }
        });
    }

    private boolean putStored(byte[] key, byte @Nullable [] value) {
        markUnclean();
        beforeWrite();
        writes++;
        boolean live = retention.admit(key, value, writes);
        if (live) {
            timeIndex.update(key, value);
            BatchWriter.write(stave, layout, key, value);
        }
        return live;
    }

    private boolean putBuffered(byte[] key, byte @Nullable [] value) {
        // At the commit it would be too late: the changelog would have a record that no restore gets past.
        if (key.length > Stave.MAX_KEY_LENGTH) {
            throw new IllegalArgumentException("State store " + files.name() + " cannot store a key of " + key.length
                    + " bytes; the maximum is " + Stave.MAX_KEY_LENGTH);
        }
        commitGuard.beforeBufferedWrite();
        writes++;
        boolean live = retention.admit(key, value, writes);
        if (live) {
            buffer.put(key, value);
            timeIndex.updateBuffered(key, value);
            bufferedBytes = buffer.bytes();
        }
        return live;
    }

    /** Discards buffered writes: they are among the changelog's records if Kafka has committed them. */
    void restore(Collection<ConsumerRecord<byte[], byte[]>> records) {
        runLocked(() -> {
            replaceBuffer();
            beforeWrite();
            writes++;
            BatchWriter batch = new BatchWriter(stave, layout);
            for (ConsumerRecord<byte[], byte[]> record : records) {
                byte[] key = Layout.stored(record.key());
                if (retention.admit(key, record.value(), writes)) {
                    timeIndex.update(key, record.value());
                    batch.add(key, record.value());
                }
                pending.restored(record.offset());
            }
            batch.flush();
            KafkaInternals.restorePosition(records, position, context);
            publishCommitted();
        });
    }

    private void markUnclean() {
        if (checkpoint.clean) {
            checkpoint.clean = false;
            checkpointWriter.save();
        }
    }

    /** Precedes each write of data to Stave. */
    private void beforeWrite() {
        scans.moveToSnapshots();
        checkpointWriter.beforeData();
    }

    // ---- commits

    @Nullable
    Long committedOffset(TopicPartition changelog) {
        return locked(() -> {
            Long offset = checkpoint.offsets.get(changelog);
            // Under exactly-once, Kafka would answer null by deleting the task's directory. That would take RocksDB's
            // copy with it, or the rows of a store that has changed between its source and its own changelog.
            boolean protect =
                    offset == null && task.exactlyOnce() && (handover.pending() || !checkpoint.offsets.isEmpty());
            return protect ? Long.valueOf(OffsetCheckpoint.OFFSET_UNKNOWN) : offset;
        });
    }

    Map<TopicPartition, Long> committedOffsets() {
        return locked(() -> checkpoint.offsets);
    }

    void commit(Map<TopicPartition, Long> offsets) {
        runLocked(() -> {
            handover.beforeCommit();
            if (task.reportsCorruption(offsets)) {
                replaceBuffer();
                checkpoint.offsets = Map.of();
                checkpoint.clean = false;
                checkpointWriter.save();
            } else if (commitGuard.allowsCommit()) {
                save(offsets);
            }
        });
    }

    private void save(Map<TopicPartition, Long> offsets) {
        pending.beforeCommit();
        writeBuffer();
        commitGuard.reset();
        publishCommitted();
        checkpoint.setPosition(position);
        checkpoint.offsets = covered(offsets);
        checkpoint.clean = true;
        if (layout.timed()) {
            retention.expire();
        } else {
            checkpointWriter.save();
        }
    }

    private void writeBuffer() {
        if (buffer.isEmpty()) {
            return;
        }
        beforeWrite();
        BatchWriter batch = new BatchWriter(stave, layout);
        buffer.writes().forEach(write -> {
            timeIndex.update(write.key(), write.value());
            batch.add(write.key(), write.value());
        });
        batch.flush();
        timeIndex.endTransaction(true);
        replaceBuffer();
    }

    private void replaceBuffer() {
        commitGuard.reset();
        timeIndex.endTransaction(false);
        buffer = new TransactionBuffer(stave::contains);
        bufferedBytes = 0;
    }

    private void publishCommitted() {
        committedPosition = position.copy();
        committedOldestLive = time.oldestLive();
    }

    /** Makes the offsets invalid if the next open finds no {@link OffsetFile}. */
    void requireOffsetFile() {
        runLocked(() -> {
            checkpoint.needsOffsetFile = true;
            checkpointWriter.save();
        });
    }

    void sync() {
        runLocked(stave::sync);
    }

    /**
     * Limits offsets to those that the data covers. Without a write they cannot have advanced: Kafka commits the
     * offsets of a checkpoint file that RocksDB left before 4.3 to whichever store it opens next. A negative offset
     * stands for an empty changelog.
     */
    private Map<TopicPartition, Long> covered(Map<TopicPartition, Long> offsets) {
        Map<TopicPartition, Long> covered = new HashMap<>();
        if (!offsets.isEmpty() && !task.global()) {
            // A table may return to an earlier changelog, whose old records must not be replayed over newer rows.
            covered.putAll(checkpoint.offsets);
            covered.keySet().removeAll(offsets.keySet());
        }
        offsets.forEach((changelog, offset) -> {
            Long known = checkpoint.offsets.get(changelog);
            if (offset != null && (writes > 0 || offset < 0)) {
                covered.put(changelog, offset);
            } else if (offset != null && known != null) {
                covered.put(changelog, Math.min(offset, known));
            }
        });
        return covered;
    }

    /** Closes the store and its scans, and discards the writes of an unfinished transaction. Idempotent. */
    void close() {
        runEvenIfClosed(() -> {
            try (stave) {
                if (open
                        && writes > 0
                        && (!checkpoint.clean || !buffer.isEmpty())
                        && KafkaInternals.isClosingCleanly()) {
                    settleFinalWrites();
                }
            } finally {
                open = false;
                scans.clear();
                replaceBuffer();
            }
        });
    }

    /** Kafka closes its processors after the last commit. Their writes must not look like a crash. */
    private void settleFinalWrites() {
        if (task.changelog() == null) {
            save(Map.of());
        } else if (!checkpoint.clean) {
            checkpoint.taskClosedCleanly = true;
            checkpointWriter.save();
        }
    }

    // ---- locking and errors

    /** Runs an action on the open store under the lock, and throws Kafka's exceptions instead of Stave's. */
    <T extends @Nullable Object> T locked(Supplier<T> action) {
        lock.lock();
        try {
            if (!open) {
                throw closed();
            }
            return action.get();
        } catch (StaveException e) {
            throw translate(e);
        } finally {
            lock.unlock();
        }
    }

    void runLocked(Runnable action) {
        locked(() -> {
            action.run();
            return true;
        });
    }

    void runEvenIfClosed(Runnable action) {
        lock.lock();
        try {
            action.run();
        } catch (StaveException e) {
            throw translate(e);
        } finally {
            lock.unlock();
        }
    }

    private RuntimeException translate(StaveException e) {
        if (e instanceof StoreFullException) {
            return new ProcessorStateException(
                    "The disk of state store " + files.directory() + " is full. Free some space and restart", e);
        }
        return e instanceof StoreClosedException
                ? closed()
                : new ProcessorStateException("State store " + files.directory() + " failed: " + e.getMessage(), e);
    }

    private InvalidStateStoreException closed() {
        return new InvalidStateStoreException("State store " + files.directory() + " is closed");
    }
}
