package io.stave.kafka;

import io.stave.Batch;
import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Options;
import io.stave.Range;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.WriteOptions;
import java.io.IOException;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.ConsumerRecord;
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
 * <p><b>Crashes.</b> Before the first write, the checkpoint is marked unclean. A close marks it clean again if Kafka
 * has committed every write. Under exactly-once, an unclean store is {@linkplain KafkaTask#discardsAfterCrash usually
 * discarded}. Otherwise Kafka replays the changelog from the committed offset, and the input after it. That input needs
 * the windows that were live at the commit, so those are kept until the next one.
 *
 * <p><b>Locking.</b> Interactive queries run on other threads. The lock guards writes, the position and the scans. Gets
 * do not take it.
 */
final class Storage {

    /** Batches up to this size are not copied to temporary off-heap memory. */
    private static final int BATCH_BYTES = 128 * 1024;

    /** Up to 4.2, Kafka commits a task after this many changelog records, so possibly never if it has no changelog. */
    private static final int WRITES_PER_EXPIRY = 10_000;

    private final Stave stave;
    private final StoreFiles files;
    private final Layout layout;
    private final Upgrades upgrades;
    private final StreamTime time;
    private final StateStoreContext context;
    private final KafkaTask task;
    private final Runnable recordDropped;
    private final Position position = Position.emptyPosition();
    private final ReentrantLock lock = new ReentrantLock();
    private volatile boolean open = true;

    // Guarded by the lock.
    private final Set<Scan<?>> scansWithoutSnapshot = new HashSet<>();
    private final Checkpoint checkpoint;
    private final Handover handover;
    private final TimeIndex timeIndex;
    private byte[] savedCheckpoint;
    private boolean saveBeforeWrite;
    private long writes;
    private boolean uncommitted;

    private Storage(
            StoreOpener.Opened opened,
            StoreFiles files,
            Layout layout,
            StreamTime time,
            StateStoreContext context,
            KafkaTask task) {
        this.stave = opened.stave();
        this.checkpoint = opened.checkpoint();
        this.savedCheckpoint = checkpoint.encode();
        this.upgrades = checkpoint.upgrades;
        this.files = files;
        this.layout = layout;
        this.time = time;
        this.context = context;
        this.task = task;
        this.handover = new Handover(files, task);
        this.timeIndex = new TimeIndex(layout);
        this.recordDropped = layout.timed() ? KafkaInternals.droppedRecords(context) : () -> {};
        checkpoint.position.forEach((input, at) -> position.withComponent(input.topic(), input.partition(), at));
        time.setFloor(checkpoint.oldestLive);
    }

    static Storage open(String name, Layout layout, StateStoreContext context) {
        Options options = StoreConfig.options(name, context.appConfigs());
        StoreFiles files = new StoreFiles(context.stateDir().toPath(), name);
        StreamTime time = new StreamTime(layout.retention());
        KafkaTask task = new KafkaTask(name, context);
        try {
            StoreOpener.Opened opened =
                    new StoreOpener(files, layout, task).open(layout.timed() ? options.clock(time) : options);
            try {
                Storage storage = new Storage(opened, files, layout, time, context, task);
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

    Position position() {
        return position;
    }

    long oldestLive() {
        return time.oldestLive();
    }

    /** Needs the lock. */
    KeyShape keyShape() {
        return checkpoint.keyShape;
    }

    /** Needs the lock. */
    TimeIndex timeIndex() {
        return timeIndex;
    }

    byte @Nullable [] get(byte[] key) {
        if (layout.timed() && layout.time(key) < time.oldestLive()) {
            return null;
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

    byte[] value(Entry entry) {
        return upgrades.value(entry);
    }

    long size() {
        return locked(() -> stave.stats().keys() - (stave.contains(Layout.checkpointKey()) ? 1 : 0));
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
        return locked(() -> KafkaInternals.query(query, bound, config, store, position, context));
    }

    /** Returns the store for a scan to read, and has the scan take a snapshot before the next write. Needs the lock. */
    Stave register(Scan<?> scan) {
        scansWithoutSnapshot.add(scan);
        return stave;
    }

    /** Frees the resources of a scan, even if the store is closed. */
    void release(Scan<?> scan) {
        lock.lock();
        try {
            scansWithoutSnapshot.remove(scan);
            scan.free();
        } finally {
            lock.unlock();
        }
    }

    // ---- writes

    /** Sets the value of a key, or deletes it if the value is null. */
    void put(byte[] key, byte @Nullable [] value) {
        runLocked(() -> {
            handover.beforePut();
            beforeWrite();
            if (admit(key, value)) {
                write(key, value);
            } else if (value != null) {
                recordDropped.run();
            }
            RecordMetadata input = context.recordMetadata().orElse(null);
            if (input != null && input.topic() != null) {
                position.withComponent(input.topic(), input.partition(), input.offset());
            }
        });
    }

    void restore(Collection<ConsumerRecord<byte[], byte[]>> records) {
        runLocked(() -> {
            beforeWrite();
            Batch batch = new Batch();
            for (ConsumerRecord<byte[], byte[]> record : records) {
                restore(record, batch);
            }
            stave.apply(batch);
            KafkaInternals.restorePosition(records, position, context);
        });
    }

    private void restore(ConsumerRecord<byte[], byte[]> record, Batch batch) {
        byte[] key = Layout.stored(record.key());
        byte[] value = record.value();
        if (!admit(key, value)) {
            return;
        }
        int length = key.length + (value == null ? 0 : value.length);
        if (batch.bytes() + length > BATCH_BYTES) {
            stave.apply(batch);
            batch.clear();
        }
        if (length > BATCH_BYTES) {
            write(key, value);
        } else if (value == null) {
            batch.delete(key);
        } else {
            batch.put(key, value, options(key));
        }
    }

    private void write(byte[] key, byte @Nullable [] value) {
        if (value == null) {
            stave.delete(key);
        } else {
            stave.put(key, value, options(key));
        }
    }

    private WriteOptions options(byte[] key) {
        return layout.timed() ? StreamTime.expiry(layout.time(key)) : WriteOptions.defaults();
    }

    /** Advances the stream time to a key, and prepares its write. Returns false if the key has expired. */
    private boolean admit(byte[] key, byte @Nullable [] value) {
        if (!layout.timed()) {
            return true;
        }
        long keyTime = layout.time(key);
        boolean accepted = time.observe(keyTime);
        if (task.discardsAfterCrash()) {
            // Kafka does not commit a running store under exactly-once, and a crash discards it.
            time.releaseExpired();
        } else if (!KafkaRelease.STORES_KEEP_OFFSETS && task.changelog() == null && writes % WRITES_PER_EXPIRY == 0) {
            expire();
        }
        if (!accepted || value == null) {
            timeIndex.remove(key);
            return keyTime >= time.oldestLive();
        }
        if (keyTime < time.oldestLive()) {
            removeFloor();
        }
        timeIndex.add(key);
        KeyShape shape = checkpoint.keyShape.with(key, layout);
        if (shape.minLength() != checkpoint.keyShape.minLength()
                || shape.lastZero() != checkpoint.keyShape.lastZero()) {
            checkpoint.keyShape = shape;
            save();
        }
        return true;
    }

    /** Deletes what expired in earlier runs, so that it does not reappear next to a write of the same age. */
    private void removeFloor() {
        long floor = time.oldestLive();
        try (Range.Cursor<byte[]> keys = Layout.data(stave).keys()) {
            for (byte[] key : keys) {
                if (layout.time(key) < floor) {
                    stave.delete(key);
                }
            }
        }
        // The scan has not seen what is behind the clock.
        checkpoint.oldestLive = time.millis();
        save();
        time.setFloor(0);
    }

    private void beforeWrite() {
        snapshotScans();
        if (checkpoint.clean || saveBeforeWrite) {
            checkpoint.clean = false;
            save();
        }
        writes++;
        uncommitted = true;
    }

    private void snapshotScans() {
        if (!scansWithoutSnapshot.isEmpty()) {
            for (Scan<?> scan : List.copyOf(scansWithoutSnapshot)) {
                scan.continueIn(stave.snapshot());
                scansWithoutSnapshot.remove(scan);
            }
        }
    }

    // ---- commits

    @Nullable
    Long committedOffset(TopicPartition changelog) {
        return locked(() -> {
            Long offset = checkpoint.offsets.get(changelog);
            // Under exactly-once, Kafka would answer null by deleting the task's directory, with RocksDB's copy.
            boolean protect = offset == null && handover.pending() && task.exactlyOnce();
            return protect ? Long.valueOf(OffsetCheckpoint.OFFSET_UNKNOWN) : offset;
        });
    }

    Map<TopicPartition, Long> committedOffsets() {
        return locked(() -> checkpoint.offsets);
    }

    void commit(Map<TopicPartition, Long> offsets) {
        runLocked(() -> {
            handover.beforeCommit();
            Map<TopicPartition, Long> inputs = new HashMap<>();
            for (String topic : position.getTopics()) {
                position.getPartitionPositions(topic)
                        .forEach((partition, offset) -> inputs.put(new TopicPartition(topic, partition), offset));
            }
            checkpoint.position = inputs;
            checkpoint.offsets = covered(offsets);
            if (layout.timed()) {
                expire();
            } else {
                save();
            }
            uncommitted = false;
        });
    }

    /** Makes the offsets invalid if the next open finds no {@link OffsetFile}. */
    void requireOffsetFile() {
        runLocked(() -> {
            checkpoint.needsOffsetFile = true;
            save();
        });
    }

    /** Saves the checkpoint with the oldest live time, and then lets Stave discard what is older. */
    private void expire() {
        checkpoint.oldestLive = time.oldestLive();
        save();
        snapshotScans();
        time.releaseExpired();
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

    /** Writes the checkpoint if it has changed. If that fails, no data is written until it has succeeded. */
    private void save() {
        byte[] encoded = checkpoint.encode();
        if (!Arrays.equals(encoded, savedCheckpoint)) {
            saveBeforeWrite = true;
            stave.put(Layout.checkpointKey(), encoded);
            savedCheckpoint = encoded;
        }
        saveBeforeWrite = false;
    }

    /** Closes the store and its scans. Idempotent. */
    void close() {
        lock.lock();
        try (stave) {
            if (open && !uncommitted) {
                checkpoint.clean = true;
                save();
            }
        } catch (StaveException e) {
            throw translate(e);
        } finally {
            open = false;
            scansWithoutSnapshot.clear();
            lock.unlock();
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

    private RuntimeException translate(StaveException e) {
        return e instanceof StoreClosedException
                ? closed()
                : new ProcessorStateException("State store " + files.directory() + " failed: " + e.getMessage(), e);
    }

    private InvalidStateStoreException closed() {
        return new InvalidStateStoreException("State store " + files.directory() + " is closed");
    }
}
