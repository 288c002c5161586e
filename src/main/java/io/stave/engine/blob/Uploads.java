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

/** The uploads of the store: open ones, and those that wait in the directory to be resumed. */
final class Uploads {

    private final Blobs blobs;
    private final StoreDirectory directory;
    private final BlobCommit commit;
    private final Options options;
    private final StoreLog log;

    // Concurrent, because an upload that ends holds its own lock and must not take the one of this object: begin and
    // resume take the two in the other order.
    private final Map<Long, Upload> open = new ConcurrentHashMap<>();

    /**
     * Uploads that have ended: added before they are removed from {@link #open}, and removed when their journal is
     * deleted.
     */
    private final Set<Long> over = ConcurrentHashMap.newKeySet();

    Uploads(Blobs blobs, StoreDirectory directory, BlobCommit commit, Options options) {
        this.blobs = blobs;
        this.directory = directory;
        this.commit = commit;
        this.options = options;
        this.log = new StoreLog(directory.path());
    }

    /** Begins an upload, which survives a crash from the return on. */
    synchronized BlobUpload begin(KeyBytes key) {
        deleteOld();
        BlobOutput output = blobs.create(0);
        long id = output.id();
        byte[] itsKey = key.array();
        long begun = options.clock().millis();
        try {
            // Before there is a journal, so that every upload that can be resumed has a header.
            output.force();
            UploadJournal journal =
                    UploadJournal.create(directory, blobs.storeId(), id, itsKey, begun, output.chunkLength());
            Upload upload = opened(new State(id, itsKey, begun, output.chunkLength(), Map.of(), 0), output, journal);
            forceNames(upload);
            return upload;
        } catch (IOException e) {
            CloseHelper.quietClose(output);
            boolean unused = blobs.delete(BlobNames.upload(id));
            blobs.delete(id);
            throw blobs.failed("beginning an upload", e);
        }
    }

    private void forceNames(Upload upload) throws IOException {
        try {
            directory.forceNames();
        } catch (IOException e) {
            upload.close();
            throw e;
        }
    }

    /** Continues an upload. */
    synchronized BlobUpload resume(long id) {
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
            state.chunks().forEach((index, chunk) -> reopened.known(index, chunk.checksum()));
            return opened(state, reopened, UploadJournal.reopen(directory, blobs.storeId(), state));
        } catch (NoSuchFileException e) {
            CloseHelper.quietClose(output);
            throw new IllegalArgumentException("there is no upload " + id, e);
        } catch (IOException e) {
            CloseHelper.quietClose(output);
            throw blobs.failed("resuming the upload " + id, e);
        }
    }

    private Upload opened(State state, BlobOutput output, UploadJournal journal) {
        Upload upload = new Upload(this, blobs, commit, state, output, journal);
        open.put(state.id(), upload);
        blobs.begun(upload);
        return upload;
    }

    /** An upload was closed, committed or aborted. */
    void left(Upload upload) {
        open.remove(upload.id(), upload);
        blobs.ended(upload);
    }

    /**
     * An upload is being committed or aborted: nobody may resume it any more, and {@link #deleteOld} must not delete
     * its blob.
     */
    void ending(Upload upload) {
        over.add(upload.id());
    }

    /**
     * Deletes the journal of an upload that was committed or aborted, for good. If that fails, the commit is valid all
     * the same: a failed force stops the store, and the next open deletes the journal.
     */
    void finished(Upload upload) {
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
                    Instant.ofEpochMilli(state.begun()),
                    state.chunks().size(),
                    state.bytes()));
        }
        return pending;
    }

    /** Deletes uploads that nobody has continued for too long. */
    private void deleteOld() {
        long oldest = Blobs.oldestUpload(options);
        for (State state : states()) {
            if (state.begun() < oldest && isNobodys(state.id())) {
                boolean unused = blobs.delete(BlobNames.upload(state.id()));
                blobs.delete(state.id());
            }
        }
    }

    /**
     * Checks in this order, because an upload that ends is added to {@link #over} before it leaves {@link #open}, and
     * stays there until its journal is deleted.
     */
    private boolean isNobodys(long id) {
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
            // It is just being begun, or ended.
            return;
        } catch (IOException e) {
            log.warn(
                    BlobNames.upload(id) + " cannot be read: " + e
                            + ". The upload is left as it is and not listed; see to the disk.",
                    e);
        }
    }
}
