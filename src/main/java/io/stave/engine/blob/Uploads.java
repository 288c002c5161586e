package io.stave.engine.blob;

import io.stave.BlobUpload;
import io.stave.CorruptionException;
import io.stave.Options;
import io.stave.PendingUpload;
import io.stave.StaveException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobOutput;
import io.stave.engine.format.blob.UploadJournal;
import io.stave.engine.format.blob.UploadJournal.State;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.agrona.CloseHelper;

/** The store's uploads, both open ones and those on disk waiting to be resumed. */
final class Uploads {

    private final Blobs blobs;
    private final StoreDirectory directory;
    private final BlobCommit commit;
    private final Options options;
    private final StoreLog logger;

    // Concurrent, because a finishing upload holds its own lock and must not take this object's: begin and resume take
    // the two in the opposite order.
    private final Map<Long, ResumableUpload> open = new ConcurrentHashMap<>();

    /** Finished uploads. Added before they leave {@link #open}, and removed once their journal is deleted. */
    private final Set<Long> over = ConcurrentHashMap.newKeySet();

    private final Mutex mutex = new Mutex(LockRank.JOB);

    Uploads(Blobs blobs, StoreDirectory directory, BlobCommit commit, Options options) {
        this.blobs = blobs;
        this.directory = directory;
        this.commit = commit;
        this.options = options;
        this.logger = new StoreLog(directory.path());
    }

    /** Starts an upload, which is durable when this returns. */
    BlobUpload begin(KeyBytes key) {
        mutex.lock();
        try {
            deleteOld();
            BlobOutput output = blobs.create(0);
            long id = output.id();
            byte[] itsKey = key.array();
            long createdAt = options.clock().millis();
            try {
                // Sync before creating the journal, so that every resumable upload has a header.
                output.force();
                UploadJournal journal =
                        UploadJournal.create(directory, blobs.storeId(), id, itsKey, createdAt, output.chunkLength());
                ResumableUpload upload =
                        opened(new State(id, itsKey, createdAt, output.chunkLength(), Map.of(), 0), output, journal);
                forceNames(upload);
                return upload;
            } catch (IOException e) {
                CloseHelper.quietClose(output);
                blobs.delete(BlobNames.upload(id));
                blobs.delete(id);
                throw blobs.failed("beginning an upload", e);
            } catch (Error e) {
                CloseHelper.quietClose(output);
                throw e;
            }
        } finally {
            mutex.unlock();
        }
    }

    private void forceNames(ResumableUpload upload) throws IOException {
        try {
            directory.forceNames();
        } catch (IOException e) {
            upload.close();
            throw e;
        }
    }

    BlobUpload resume(long id) {
        mutex.lock();
        try {
            if (open.containsKey(id)) {
                throw new IllegalStateException("the upload " + id + " is open already");
            }
            if (over.contains(id)) {
                throw new IllegalArgumentException("there is no upload " + id + " any more");
            }
            BlobOutput output = null;
            try {
                State state = UploadJournal.read(directory, id);
                BlobOutput reopened = BlobOutput.reopen(directory, blobs.storeId(), id, state.chunkLength());
                output = reopened;
                state.chunks().forEach((index, chunk) -> reopened.restoreChecksum(index, chunk.checksum()));
                return opened(state, reopened, UploadJournal.reopen(directory, blobs.storeId(), state));
            } catch (NoSuchFileException e) {
                CloseHelper.quietClose(output);
                throw new IllegalArgumentException("there is no upload " + id, e);
            } catch (IOException e) {
                CloseHelper.quietClose(output);
                throw blobs.failed("resuming the upload " + id, e);
            }
        } finally {
            mutex.unlock();
        }
    }

    private ResumableUpload opened(State state, BlobOutput output, UploadJournal journal) {
        ResumableUpload upload = new ResumableUpload(this, blobs, commit, state, output, journal);
        open.put(state.id(), upload);
        blobs.register(upload);
        return upload;
    }

    /** Called when an upload is closed, committed or aborted. */
    void left(ResumableUpload upload) {
        open.remove(upload.id(), upload);
        blobs.ended(upload);
    }

    /**
     * Called when an upload starts to commit or abort. It can no longer be resumed, and {@link #deleteOld} must not
     * delete its blob.
     */
    void ending(ResumableUpload upload) {
        over.add(upload.id());
    }

    /**
     * Durably deletes the journal of a committed or aborted upload. The commit stands even if this fails: a failed
     * fsync stops the store, and the next open deletes the journal.
     */
    void finished(ResumableUpload upload) {
        if (blobs.delete(BlobNames.upload(upload.id()))) {
            over.remove(upload.id());
        }
        try {
            directory.forceNames();
        } catch (IOException e) {
            StaveException unused = blobs.failed("ending the upload " + upload.id(), e);
        }
    }

    List<PendingUpload> list() {
        List<PendingUpload> pending = new ArrayList<>();
        for (State state : states()) {
            pending.add(new PendingUpload(
                    state.id(),
                    state.key(),
                    Instant.ofEpochMilli(state.createdAt()),
                    state.chunks().size(),
                    state.bytes()));
        }
        return pending;
    }

    /** Deletes expired uploads that are not open. */
    private void deleteOld() {
        long oldest = Blobs.oldestUpload(options);
        for (State state : states()) {
            if (state.createdAt() < oldest && isAbandoned(state.id())) {
                blobs.delete(BlobNames.upload(state.id()));
                blobs.delete(state.id());
            }
        }
    }

    /**
     * The order of the checks matters: a finishing upload is added to {@link #over} before it leaves {@link #open}, and
     * stays there until its journal is deleted.
     */
    private boolean isAbandoned(long id) {
        try {
            return !open.containsKey(id) && !over.contains(id) && directory.exists(BlobNames.upload(id));
        } catch (IOException e) {
            throw blobs.failed("looking for old uploads", e);
        }
    }

    private List<State> states() {
        List<State> states = new ArrayList<>();
        try {
            for (String name : directory.list()) {
                OptionalLong id = BlobNames.parseUpload(name);
                if (id.isPresent() && !over.contains(id.getAsLong())) {
                    addState(id.getAsLong(), states);
                }
            }
            return states;
        } catch (IOException e) {
            throw blobs.failed("listing uploads", e);
        }
    }

    private void addState(long id, List<State> states) {
        try {
            states.add(UploadJournal.read(directory, id));
        } catch (NoSuchFileException | CorruptionException e) {
            // The upload is just starting or finishing.
            return;
        } catch (IOException e) {
            logger.warn(
                    BlobNames.upload(id) + " cannot be read: " + e
                            + ". The upload is left unchanged and is not listed; check the disk.",
                    e);
        }
    }
}
