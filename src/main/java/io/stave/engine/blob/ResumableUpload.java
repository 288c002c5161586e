package io.stave.engine.blob;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.BlobUpload;
import io.stave.StoreClosedException;
import io.stave.StoreFailedException;
import io.stave.WriteOptions;
import io.stave.engine.blob.BlobCommit.Condition;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.blob.BlobOutput;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.blob.UploadJournal;
import io.stave.engine.format.blob.UploadJournal.Chunk;
import io.stave.engine.format.blob.UploadJournal.State;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.StackGuard;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.HashSet;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/** An open upload: the file that will become the blob, and the journal of the chunks received. */
final class ResumableUpload implements BlobUpload, Blobs.OpenBlob {

    private final Uploads uploads;
    private final Blobs blobs;
    private final BlobCommit commit;
    private final long id;
    private final KeyBytes key;
    private final int chunkLength;
    private final BlobOutput output;
    private final UploadJournal journal;

    private final Mutex mutex = new Mutex(LockRank.JOB_STEP);

    @GuardedBy("mutex")
    private final TreeMap<Integer, Chunk> chunks;

    /** The chunks that may have a journal entry, including those whose entry failed to be written or removed. */
    private final Set<Integer> entered;

    private boolean ended;
    private boolean left;

    /** Whether a commit failed with an unknown outcome. If so, the blob is kept for the next open to resolve. */
    private boolean uncertain;

    ResumableUpload(
            Uploads uploads, Blobs blobs, BlobCommit commit, State state, BlobOutput output, UploadJournal journal) {
        this.uploads = uploads;
        this.blobs = blobs;
        this.commit = commit;
        this.id = state.id();
        this.key = KeyBytes.of(state.key());
        this.chunkLength = state.chunkLength();
        this.output = output;
        this.journal = journal;
        this.chunks = new TreeMap<>(state.chunks());
        this.entered = new HashSet<>(chunks.keySet());
    }

    @Override
    public long id() {
        return id;
    }

    @Override
    public byte[] key() {
        return key.array().clone();
    }

    @Override
    public int chunkLength() {
        return chunkLength;
    }

    @Override
    public SortedSet<Integer> chunks() {
        StackGuard.ensureRoom();
        mutex.lock();
        try {
            ensureActive();
            return Collections.unmodifiableSortedSet(new TreeSet<>(chunks.keySet()));
        } finally {
            mutex.unlock();
        }
    }

    @Override
    public void write(int index, ByteBuffer chunk) {
        StackGuard.ensureRoom();
        mutex.lock();
        try {
            ensureActive();
            if (!chunk.hasRemaining() || chunk.remaining() > chunkLength) {
                throw new IllegalArgumentException(
                        "chunk must be 1 to " + chunkLength + " bytes, got " + chunk.remaining());
            }
            if (index < 0 || index > BlobReference.MAX_CHUNKS - 1) {
                throw new IllegalArgumentException(
                        "chunk index must be 0 to " + (BlobReference.MAX_CHUNKS - 1) + ", got " + index);
            }
            try {
                ByteBuffer bytes = BlobOutput.onHeap(chunk);
                Chunk arriving = new Chunk(chunk.remaining(), output.checksum(index, bytes));
                if (arriving.equals(chunks.get(index)) && output.holds(index, bytes)) {
                    return;
                }
                blobs.admit(chunk.remaining());
                chunks.remove(index);
                if (entered.contains(index)) {
                    journal.invalidate(index);
                    entered.remove(index);
                }
                int unused = output.write(index, bytes);
                output.force();
                entered.add(index);
                journal.recordChunk(index, arriving);
                chunks.put(index, arriving);
            } catch (IOException e) {
                throw blobs.failed("writing chunk " + index + " of the upload " + id, e);
            }
        } finally {
            mutex.unlock();
        }
    }

    @Override
    public long commit(WriteOptions writeOptions) {
        StackGuard.ensureRoom();
        return commit(Condition.NONE, writeOptions);
    }

    @Override
    public long commitIf(long expectedVersion, WriteOptions writeOptions) {
        StackGuard.ensureRoom();
        return commit(Condition.version(expectedVersion), writeOptions);
    }

    private long commit(Condition condition, WriteOptions writeOptions) {
        mutex.lock();
        try {
            ensureActive();
            long length = checkedLength();
            try {
                blobs.admit(0);
                long version = commit.refer(blobs.target(key, writeOptions), output.finish(length), condition);
                if (version != 0) {
                    uploads.ending(this);
                    closeFiles();
                    uploads.finished(this);
                }
                return version;
            } catch (StoreFailedException e) {
                uncertain = true;
                throw e;
            } catch (IOException e) {
                throw blobs.failed("completing the upload " + id, e);
            }
        } finally {
            mutex.unlock();
        }
    }

    @GuardedBy("mutex")
    private long checkedLength() {
        long length = 0;
        for (int index = 0; index < chunks.size(); index++) {
            Chunk chunk = chunks.get(index);
            if (chunk == null) {
                throw new IllegalStateException(
                        "chunk " + index + " is missing, but chunk " + chunks.lastKey() + " is present");
            }
            if (chunk.length() < chunkLength && index < chunks.size() - 1) {
                throw new IllegalStateException("chunk " + index + " has " + chunk.length()
                        + " bytes, but only the last chunk may be shorter than " + chunkLength);
            }
            length += chunk.length();
        }
        return length;
    }

    @Override
    public void abort() {
        StackGuard.ensureRoomToRead(); // as in close
        mutex.lock();
        try {
            if (uncertain) {
                close();
            } else if (!ended) {
                uploads.ending(this);
                closeFiles();
                blobs.delete(id);
                uploads.finished(this);
            }
        } finally {
            mutex.unlock();
        }
    }

    @Override
    public void close() {
        StackGuard.ensureRoomToRead(); // less than the open has checked, so that a finally block passes
        mutex.lock();
        try {
            if (!ended) {
                closeFiles();
            }
        } finally {
            mutex.unlock();
        }
    }

    private void closeFiles() {
        ended = true;
        uploads.left(this);
        blobs.close(output);
        blobs.close(journal);
    }

    @Override
    public void leave() {
        mutex.lock();
        try {
            left = true;
            close();
        } finally {
            mutex.unlock();
        }
    }

    private void ensureActive() {
        if (left) {
            throw new StoreClosedException();
        }
        if (ended) {
            throw new IllegalStateException("the upload " + id + " was committed, aborted or closed");
        }
    }
}
