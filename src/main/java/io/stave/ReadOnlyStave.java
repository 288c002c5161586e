package io.stave;

/**
 * A read-only view of a store that a writer, in this process or another, may be concurrently writing, merging, closing
 * or reopening. Any number of readers can be open at once.
 *
 * <pre>{@code
 * try (ReadOnlyStave store = Stave.openReadOnly(Path.of("data"))) {
 *     byte[] found = store.get(key);        // as of the open
 *     if (store.refresh()) {
 *         found = store.get(key);           // as of the refresh
 *     }
 * }
 * }</pre>
 *
 * <p><b>Consistency.</b> A reader sees a fixed point in time, meaning every write up to some version and none after it,
 * until {@link #refresh()} advances it. It sees only fsynced writes, whatever the writer's {@link Durability}, so a
 * crash never undoes what it has read. How far a refresh lags behind depends on the writer:
 *
 * <ul>
 *   <li>An idle writer's last write becomes visible within a second, in every mode.
 *   <li>A busy writer's latest group of writes becomes visible when the next group follows. Writes that are not
 *       {@link Durability#SYNC} become visible once they are fsynced, within about five seconds.
 *   <li>With no writer, a reader sees everything that opening for writing would recover, even after a crash.
 * </ul>
 *
 * <p><b>Isolation.</b> A reader holds no lock, never blocks the writer, and does not modify the directory, which may be
 * on a read-only file system. Its keydir is backed by an unlinked file in the temporary directory. Segments that the
 * writer's merges delete remain readable, and their disk space is freed once the reader has refreshed past them.
 *
 * <p><b>Threads.</b> All methods are thread-safe. Reads never block, not even during a refresh, and a refresh becomes
 * visible to all threads atomically. Interrupts are harmless, and the interrupt flag is preserved.
 *
 * <p>This interface is not meant to be implemented outside the library; future releases may add methods.
 *
 * @see Stave#openReadOnly(java.nio.file.Path)
 * @since 0.1
 */
public interface ReadOnlyStave extends StaveReader {

    /**
     * Advances to the latest durable state. On return, every write that the writer had marked as fsynced before the
     * call is visible. If nothing has changed, this reads only a few bytes. Otherwise it reads the new records and the
     * keys that merges have moved. After a repair or a rollback, or if over a quarter of a large store's keys have
     * changed or moved, the keydir is rebuilt, which takes as long as an open and temporarily needs memory for two
     * keydirs.
     *
     * <p>If this method throws, the reader keeps its previous state and can be refreshed again. Concurrent refreshes
     * run one at a time.
     *
     * @return true if there were new writes or merges, or the keydir was rebuilt; false if nothing has changed
     * @throws CorruptionException if fsynced data is corrupt or missing, or the directory now holds a different store
     * @throws FormatVersionException if a newer release of Stave has since written to the store
     * @throws StoreIOException if a file cannot be read, memory cannot be allocated, or merges kept replacing segments
     *     while they were being opened
     */
    boolean refresh();

    /**
     * Returns the version of the latest visible write. All writes with lower versions are visible too, and the result
     * never decreases, unless the store is rolled back or a repair drops its newest writes. To wait for a particular
     * write, refresh until this reaches its version. A delete with a higher version may already be in effect if a merge
     * has removed all traces of it.
     *
     * @return the version, or {@link Stave#NO_VERSION} if the store was empty
     */
    long version();

    /**
     * Opens a view of the current state that later refreshes do not change. It waits until the keydir is loaded, and
     * for the last step of a refresh in progress. A refresh never waits for a snapshot.
     *
     * <p>The snapshot takes up to 85 bytes for each key that a refresh changes or finds moved by a merge. If that would
     * exceed {@link Options#snapshotBytes()} for all snapshots together, the refresh builds a new keydir and leaves
     * them the old one, so they never overflow. Merged segments stay on the disk until the snapshot is closed. Blobs do
     * not: reading one that the writer has deleted throws {@link StoreIOException}.
     *
     * @return the snapshot, which the caller must close
     * @throws StoreIOException if the last refresh has failed halfway
     * @since 0.10
     */
    default Snapshot snapshot() {
        throw new UnsupportedOperationException(getClass().getName() + " does not implement ReadOnlyStave.snapshot");
    }

    /**
     * Visits every record of the current state in disk order, both live and dead. Reads each segment in full and
     * verifies every record. Blocks {@link #refresh()} and {@link #close()}, but not reads.
     *
     * @param visitor called on this thread; must not refresh or close this reader. An exception from it ends the walk
     *     and propagates to the caller
     * @throws CorruptionException if a record fails verification and the visitor does not override
     *     {@link StoredRecord.Visitor#damaged}
     * @throws StoreIOException if a file cannot be read
     */
    void walk(StoredRecord.Visitor visitor);

    /**
     * Computes what {@link Stave#merge()} would do if the store were opened for writing now. Expired values and those
     * of unfinished drops count as garbage. To find them, it reads the hints of the segments that may have any.
     *
     * @return the plan; the store is not modified
     * @throws StoreIOException if a file cannot be read
     */
    MergePlan planMerge();

    /**
     * Closes this reader: rejects new calls, waits for any refresh in progress, and frees its memory. Idempotent.
     *
     * @throws StoreIOException if a file cannot be closed; the reader is closed regardless
     */
    @Override
    void close();
}
