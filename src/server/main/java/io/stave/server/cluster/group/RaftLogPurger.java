package io.stave.server.cluster.group;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.Range;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.WriteOptions;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Deletes the records of truncated {@link RaftLog} entries. There may be a million at a time, so those before the first
 * entry are deleted in the background, in batches short enough not to delay appends.
 */
final class RaftLogPurger {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final int BATCH_KEYS = 1_000;
    private static final WriteOptions NO_SYNC = WriteOptions.defaults().durability(Durability.OS);

    private final Stave store;
    private final Executor background;

    /** Held for each background batch. Fair, so that {@link #keepFrom} waits for only one. */
    private final Lock lock = new ReentrantLock(true);

    /** Background deletes stop at this key. Guarded by the lock. */
    private byte[] firstKept = {};

    private volatile boolean closed;

    RaftLogPurger(Stave store, Executor background) {
        this.store = store;
        this.background = background;
    }

    /** Protects this key and all later ones from pending deletes, since a reset may reuse them. */
    void keepFrom(byte[] key) {
        lock.lock();
        try {
            firstKept = closed ? new byte[0] : key;
        } finally {
            lock.unlock();
        }
    }

    /** Cancels background deletes, since a new replica of the group may reuse any key. */
    void close() {
        closed = true;
        keepFrom(new byte[0]);
    }

    void delete(Range garbage) {
        try (Range.Cursor<byte[]> keys = garbage.keys()) {
            delete(keys);
        }
    }

    void delete(Iterator<byte[]> keys) {
        while (keys.hasNext()) {
            deleteBatch(nextBatch(keys));
        }
    }

    void deleteLater(Range garbage) {
        later(() -> {
            try (Range.Cursor<byte[]> keys = garbage.keys()) {
                deleteUnlessKept(keys);
            }
        });
    }

    /** The keys must be in ascending order. */
    void deleteLater(Iterator<byte[]> keys) {
        later(() -> deleteUnlessKept(keys));
    }

    /** Whatever a task leaves behind is deleted after the next start. */
    private void later(Runnable task) {
        background.execute(() -> {
            try {
                task.run();
            } catch (StoreClosedException e) {
                // The node is stopping, or reopening the log.
            } catch (StaveException e) {
                LOG.log(Level.WARNING, "cannot delete truncated Raft log entries: " + e.getMessage());
            }
        });
    }

    private void deleteUnlessKept(Iterator<byte[]> keys) {
        boolean reachedKept = false;
        while (!reachedKept && keys.hasNext()) {
            List<byte[]> batch = nextBatch(keys);
            lock.lock();
            try {
                reachedKept = batch.removeIf(key -> Arrays.compareUnsigned(key, firstKept) >= 0);
                deleteBatch(batch);
            } finally {
                lock.unlock();
            }
        }
    }

    private static List<byte[]> nextBatch(Iterator<byte[]> keys) {
        List<byte[]> batch = new ArrayList<>();
        while (batch.size() < BATCH_KEYS && keys.hasNext()) {
            batch.add(keys.next());
        }
        return batch;
    }

    private void deleteBatch(List<byte[]> keys) {
        Batch batch = new Batch();
        keys.forEach(batch::delete);
        var unused = store.apply(batch, NO_SYNC);
    }
}
