package io.stave.engine.blob;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.BatchResult;
import io.stave.BlobUpload;
import io.stave.BlobWriter;
import io.stave.Options;
import io.stave.PendingUpload;
import io.stave.StaveException;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.WriteOptions;
import io.stave.engine.blob.BlobCommit.Condition;
import io.stave.engine.common.BackgroundErrorHandler;
import io.stave.engine.common.Failures;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.StoreLog;
import io.stave.engine.disk.DiskSpace;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobOutput;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.lock.Mutex;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.ObsoleteFiles;
import io.stave.engine.segments.Reclaimer;
import io.stave.engine.storage.Storage;
import io.stave.engine.write.DirectWriteGuard;
import io.stave.engine.write.Write;
import io.stave.engine.write.WriteRequest;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/**
 * Writes blobs: large values stored in separate files. A blob's file is complete and fsynced before the record that
 * refers to it is written. A crash therefore leaves either the old value or the new one, plus at most an orphaned file,
 * which the next open deletes. Merges copy the record, never the file.
 */
public final class Blobs {

    private final StoreDirectory directory;
    private final ManifestEditor manifestEditor;
    private final DiskSpace space;
    private final Reclaimer reclaimer;
    private final BackgroundErrorHandler errorHandler;
    private final BlobCommit commit;
    private final Options options;
    private final int largeBytes;
    private final Uploads uploads;
    private final StoreLog logger;
    private final ObsoleteFiles obsoleteFiles;

    private final Set<OpenBlob> open = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    private final Mutex mutex = new Mutex();

    /** The puts and commits that may have a file without a record. */
    @GuardedBy("mutex")
    private int inFlight;

    public Blobs(Storage store, BlobCommit commit) {
        this.directory = store.directory;
        this.manifestEditor = store.manifestEditor;
        this.space = store.space;
        this.reclaimer = store.reclaimer;
        this.errorHandler = store.errorHandler;
        this.commit = commit;
        this.largeBytes = store.settings.largeBytes();
        this.options = store.options;
        this.uploads = new Uploads(this, directory, commit, options);
        this.logger = store.logger;
        this.obsoleteFiles = new ObsoleteFiles(directory);
    }

    /** The time in epoch milliseconds before which uploads are considered expired. */
    public static long oldestUpload(Options options) {
        try {
            return Math.subtractExact(
                    options.clock().millis(), options.uploadLifetime().toMillis());
        } catch (ArithmeticException e) {
            return Long.MIN_VALUE; // uploads never expire
        }
    }

    /** Whether a value of {@code length} bytes becomes a blob. */
    public boolean isBlobLength(long length) {
        return length > options.blobThreshold();
    }

    /** Writes a value as a blob. Returns its version, or 0 if the condition failed. */
    public long put(KeyBytes key, ByteBuffer value, Condition condition, WriteOptions writeOptions) {
        enter();
        try {
            return commit.holds(key, condition) ? commit(target(key, writeOptions), write(value), condition) : 0;
        } finally {
            exit();
        }
    }

    /**
     * Begins the blobs of a batch or transaction. The caller closes the result after the commit.
     *
     * @param conditions supplies the commit without its writes, which is evaluated before the first blob is written
     */
    public StagedBlobs stage(Supplier<WriteRequest> conditions) {
        return new StagedBlobs(this, largeBytes, conditions);
    }

    BatchResult check(WriteRequest conditions) {
        return commit.check(conditions);
    }

    /** Deletes a blob that no record refers to. A stopped store leaves it to the next open (I8). */
    void discard(BlobReference blob) {
        if (!errorHandler.failed()) {
            delete(blob.id());
        }
    }

    /** Writes and fsyncs a blob, to which no record refers yet. */
    BlobReference write(ByteBuffer value) {
        BlobOutput output = create(value.remaining());
        try (output) {
            int at = 0;
            for (int index = 0; at < value.remaining(); index++) {
                int length = Math.min(output.chunkLength(), value.remaining() - at);
                int unused = output.write(index, BlobOutput.onHeap(value.slice(value.position() + at, length)));
                at += length;
            }
            BlobReference blob = output.finish(value.remaining());
            space.recount();
            return blob;
        } catch (IOException e) {
            delete(output.id());
            throw failed("writing a blob", e);
        }
    }

    /** Opens a streaming writer. */
    public BlobWriter openWriter(KeyBytes key, WriteOptions writeOptions) {
        ensureOpen();
        return new StreamWriter(this, commit, target(KeyBytes.copyOf(key), writeOptions), options.blobChunkLength());
    }

    public BlobUpload beginUpload(KeyBytes key) {
        ensureOpen();
        return uploads.begin(KeyBytes.copyOf(key));
    }

    public BlobUpload resumeUpload(long id) {
        ensureOpen();
        return uploads.resume(id);
    }

    /** Lists the uploads that are neither committed nor aborted. */
    public List<PendingUpload> uploads() {
        ensureOpen();
        return uploads.list();
    }

    // ---- shared by writers and uploads

    /** A writer or upload with an open file. */
    interface OpenBlob {
        /** Closes the file because the store is closing. */
        void leave();
    }

    /** Registers a writer or upload until {@link #ended}. */
    void register(OpenBlob blob) {
        open.add(blob);
        if (closed) {
            blob.leave();
            throw new StoreClosedException();
        }
    }

    void ended(OpenBlob blob) {
        open.remove(blob);
    }

    BlobTarget target(KeyBytes key, WriteOptions writeOptions) {
        return new BlobTarget(key, writeOptions, Write.durability(writeOptions, options));
    }

    StoreId storeId() {
        return manifestEditor.storeId();
    }

    /** Creates a blob file, provided that there is space for at least {@code bytes}. */
    BlobOutput create(long bytes) {
        String doing = "creating a blob";
        try {
            admit(bytes);
        } catch (IOException e) {
            throw failed(doing, e);
        }
        long id = errorHandler.reporting(manifestEditor::newBlobId);
        try {
            return BlobOutput.create(
                    directory, storeId(), id, manifestEditor.history().currentId(), options.blobChunkLength());
        } catch (IOException e) {
            delete(id);
            throw failed(doing, e);
        }
    }

    /** Throws unless the store is open, accepts writes, and has space for {@code bytes}. */
    void admit(long bytes) throws IOException {
        ensureWritable();
        try {
            space.checkFile(bytes);
        } catch (StoreFullException e) {
            reclaimer.await(); // it may be about to delete the blob that the caller has just made room with
            space.checkFile(bytes);
        }
    }

    /** Like {@link #admit}, for the next chunk of a value of unknown length. */
    void admitStreamed(long written, long chunk) throws IOException {
        ensureWritable();
        try {
            space.checkStream(written, chunk);
        } catch (StoreFullException e) {
            reclaimer.await();
            space.checkStream(written, chunk);
        }
    }

    private void ensureWritable() {
        ensureOpen();
        try {
            errorHandler.check();
        } catch (StoreFailedException e) {
            throw errorHandler.reported(e);
        }
    }

    private void ensureOpen() {
        if (closed) {
            throw new StoreClosedException();
        }
    }

    StaveException failed(String doing, IOException e) {
        return errorHandler.reported(Failures.translate(doing + " in " + directory.path(), e, errorHandler));
    }

    /**
     * Writes the record that refers to a blob. The blob is deleted if the record was definitely not written; if the
     * outcome is unknown, the next open resolves it.
     */
    long commit(BlobTarget target, BlobReference blob, Condition condition) {
        try {
            long version = commit.refer(target, blob, condition);
            if (version == 0) {
                delete(blob.id());
            }
            return version;
        } catch (StoreFailedException e) {
            throw e;
        } catch (StaveException | DirectWriteGuard.RefusedException e) {
            delete(blob.id());
            throw e;
        }
    }

    /** Deletes the file of an unreferenced blob. */
    public void delete(long id) {
        delete(BlobNames.blob(id));
    }

    /** Deletes a file and returns whether it is gone. */
    boolean delete(String name) {
        return obsoleteFiles.delete(name);
    }

    /** Closes a file whose contents are already fsynced. */
    void close(Closeable file) {
        try {
            file.close();
        } catch (IOException e) {
            logger.debug("a blob file could not be closed", e);
        }
    }

    /** Makes a close wait until {@link #exit}, so that the caller can still commit or delete its files. */
    void enter() {
        addInFlight(1);
    }

    void exit() {
        addInFlight(-1);
    }

    private void addInFlight(int change) {
        mutex.lock();
        try {
            inFlight += change;
            mutex.signalAll();
        } finally {
            mutex.unlock();
        }
    }

    /** Closes all writers and uploads, and waits for the puts and commits that have begun a blob. */
    public void close() {
        closed = true;
        open.forEach(OpenBlob::leave);
        mutex.lock();
        try {
            while (inFlight > 0) {
                mutex.await();
            }
        } finally {
            mutex.unlock();
        }
    }
}
