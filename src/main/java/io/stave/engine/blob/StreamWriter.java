package io.stave.engine.blob;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.BlobWriter;
import io.stave.StoreClosedException;
import io.stave.engine.blob.BlobCommit.Condition;
import io.stave.engine.format.blob.BlobOutput;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.StackGuard;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The implementation of {@link BlobWriter}. It buffers bytes, and writes them to a file chunk by chunk once the value
 * is long enough to become a blob.
 *
 * <p>Meant for one thread; the lock only guards against a concurrent close of the store.
 */
final class StreamWriter implements BlobWriter, Blobs.OpenBlob {

    private static final int INITIAL_CAPACITY = 64 * 1024;
    private static final long UNKNOWN = -1;

    private final Blobs blobs;
    private final BlobCommit commit;
    private final BlobTarget target;
    private final int chunkLength;

    private final Mutex mutex = new Mutex(LockRank.JOB_STEP);

    @GuardedBy("mutex")
    private ByteBuffer buffer;

    @GuardedBy("mutex")
    private @Nullable BlobOutput output;

    @GuardedBy("mutex")
    private int chunks;

    @GuardedBy("mutex")
    private long length;

    @GuardedBy("mutex")
    private long expected = UNKNOWN;

    @GuardedBy("mutex")
    private boolean ended;

    @GuardedBy("mutex")
    private boolean left;

    /** Whether a write has consumed only part of its bytes. Stays set after a failure. */
    private boolean incomplete;

    StreamWriter(Blobs blobs, BlobCommit commit, BlobTarget target, int chunkLength) {
        this.blobs = blobs;
        this.commit = commit;
        this.target = target;
        this.chunkLength = chunkLength;
        this.buffer = ByteBuffer.allocate(Math.min(INITIAL_CAPACITY, chunkLength));
        blobs.register(this);
    }

    @Override
    public BlobWriter expect(long newLength) {
        StackGuard.ensureRoom();
        mutex.lock();
        try {
            ensureActive();
            if (newLength < length) {
                throw new IllegalArgumentException(
                        "expected length is " + newLength + " bytes, but " + length + " were already written");
            }
            try {
                blobs.admit(newLength - length);
            } catch (IOException e) {
                throw blobs.failed("checking free space for a blob", e);
            }
            expected = newLength;
            return this;
        } finally {
            mutex.unlock();
        }
    }

    @Override
    public int write(ByteBuffer source) {
        StackGuard.ensureRoom();
        mutex.lock();
        try {
            ensureActive();
            int count = source.remaining();
            incomplete = true;
            while (source.hasRemaining()) {
                if (!buffer.hasRemaining()) {
                    makeRoom();
                }
                int more = Math.min(source.remaining(), buffer.remaining());
                buffer.put(buffer.position(), source, source.position(), more);
                buffer.position(buffer.position() + more);
                source.position(source.position() + more);
                length += more;
            }
            incomplete = false;
            return count;
        } finally {
            mutex.unlock();
        }
    }

    /**
     * Makes room in the full buffer: doubles it while the value could still be inline, and otherwise flushes its
     * chunks.
     */
    @GuardedBy("mutex")
    private void makeRoom() {
        if (output == null && !(buffer.capacity() >= chunkLength && blobs.isBlobLength(length + 1))) {
            ByteBuffer longer = ByteBuffer.allocate((int) Math.min(2L * buffer.capacity(), Integer.MAX_VALUE));
            buffer = longer.put(buffer.flip());
            return;
        }
        writeChunks(chunkLength);
        if (buffer.capacity() > chunkLength) {
            buffer = ByteBuffer.allocate(chunkLength).put(buffer.flip());
        }
    }

    /** Writes chunks from the buffer while it holds at least {@code minBytes} bytes. */
    @GuardedBy("mutex")
    private void writeChunks(int minBytes) {
        BlobOutput to = output;
        if (to == null) {
            to = blobs.create(buffer.position());
            output = to;
        }
        buffer.flip();
        try {
            while (buffer.remaining() >= Math.max(1, minBytes)) {
                int chunk = Math.min(chunkLength, buffer.remaining());
                if (expected == UNKNOWN) {
                    blobs.admitStreamed((long) chunks * chunkLength, chunk);
                } else {
                    blobs.admit(chunk);
                }
                int unused = to.write(chunks, buffer.slice(buffer.position(), chunk));
                chunks++;
                buffer.position(buffer.position() + chunk);
            }
        } catch (IOException e) {
            throw blobs.failed("writing a blob", e);
        } finally {
            buffer.compact();
        }
    }

    @Override
    public OutputStream stream() {
        return new OutputStream() {
            @Override
            public void write(int one) {
                write(new byte[] {(byte) one}, 0, 1);
            }

            @Override
            public void write(byte[] bytes, int offset, int count) {
                int unused = StreamWriter.this.write(ByteBuffer.wrap(bytes, offset, count));
            }

            @Override
            public void close() {
                StreamWriter.this.close();
            }
        };
    }

    @Override
    public long length() {
        mutex.lock();
        try {
            ensureActive();
            return length;
        } finally {
            mutex.unlock();
        }
    }

    @Override
    public long commit() {
        StackGuard.ensureRoom();
        return commit(Condition.NONE);
    }

    @Override
    public long commitIf(long expectedVersion) {
        StackGuard.ensureRoom();
        return commit(Condition.version(expectedVersion));
    }

    private long commit(Condition condition) {
        mutex.lock();
        try {
            ensureActive();
            if (expected != UNKNOWN && expected != length) {
                throw new IllegalStateException(
                        expected + " bytes were expected, but " + length + " were written; write the rest or abort");
            }
            if (output == null && !blobs.isBlobLength(length)) {
                long version = commit.put(target, buffer.duplicate().flip(), condition);
                end();
                return version;
            }
            writeChunks(1);
            BlobReference blob = finish();
            // Blobs.commit owns the file from here on.
            output = null;
            end();
            return blobs.commit(target, blob, condition);
        } finally {
            mutex.unlock();
        }
    }

    @GuardedBy("mutex")
    private BlobReference finish() {
        BlobOutput whole = output;
        if (whole == null) {
            throw new IllegalStateException("the blob has no file");
        }
        try (whole) {
            return whole.finish(length);
        } catch (IOException e) {
            throw blobs.failed("completing a blob", e);
        }
    }

    @Override
    public void abort() {
        StackGuard.ensureRoomToRead(); // less than the open has checked, so that a finally block passes
        mutex.lock();
        try {
            BlobOutput started = output;
            if (started != null) {
                output = null;
                blobs.close(started);
                blobs.delete(started.id());
            }
            end();
        } finally {
            mutex.unlock();
        }
    }

    @GuardedBy("mutex")
    private void end() {
        ended = true;
        buffer = ByteBuffer.allocate(0);
        blobs.ended(this);
    }

    @Override
    public void close() {
        abort();
    }

    @Override
    public boolean isOpen() {
        mutex.lock();
        try {
            return !ended;
        } finally {
            mutex.unlock();
        }
    }

    @Override
    public void leave() {
        mutex.lock();
        try {
            left = true;
            abort();
        } finally {
            mutex.unlock();
        }
    }

    @GuardedBy("mutex")
    private void ensureActive() {
        if (left) {
            throw new StoreClosedException();
        }
        if (ended) {
            throw new IllegalStateException("the writer of this value was committed, aborted or closed");
        }
        if (incomplete) {
            throw new IllegalStateException("a write has failed, so this value is incomplete; abort it");
        }
    }
}
