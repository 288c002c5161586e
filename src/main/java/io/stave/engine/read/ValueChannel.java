package io.stave.engine.read;

import io.stave.BlobReader;
import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.lock.StackGuard;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.NonWritableChannelException;
import java.nio.channels.WritableByteChannel;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** A {@link BlobReader} over an in-memory value or a blob file. */
public final class ValueChannel implements BlobReader {

    private final Source source;
    private final long version;
    private final @Nullable Instant expiry;
    private long position;
    private boolean open = true;

    private ValueChannel(Source source, long version, @Nullable Instant expiry) {
        this.source = source;
        this.version = version;
        this.expiry = expiry;
    }

    /** Creates a reader over a value that was copied into memory. */
    public static ValueChannel of(byte[] value, long version, @Nullable Instant expiry) {
        return new ValueChannel(new InMemory(value), version, expiry);
    }

    /** Creates a reader over a blob. */
    public static ValueChannel of(BlobFile blob, EventDispatcher events, long version, @Nullable Instant expiry) {
        return new ValueChannel(new InBlob(blob, events), version, expiry);
    }

    @Override
    public long version() {
        return version;
    }

    @Override
    public @Nullable Instant expiry() {
        return expiry;
    }

    @Override
    public boolean inBlob() {
        return source instanceof InBlob;
    }

    @Override
    public long size() {
        ensureOpen();
        return source.length();
    }

    @Override
    public long position() {
        ensureOpen();
        return position;
    }

    @Override
    public BlobReader position(long newPosition) {
        ensureOpen();
        position = checkPosition(newPosition);
        return this;
    }

    private static long checkPosition(long position) {
        if (position < 0) {
            throw new IllegalArgumentException("position must not be negative: " + position);
        }
        return position;
    }

    @Override
    public int read(ByteBuffer target) {
        ensureOpen();
        if (position >= source.length()) {
            return -1;
        }
        int before = target.remaining();
        try {
            while (target.hasRemaining() && position < source.length()) {
                int left = target.remaining();
                source.read(target, position);
                position += left - target.remaining();
            }
        } catch (IOException e) {
            throw failed(e);
        }
        return before - target.remaining();
    }

    private static StoreIOException failed(IOException e) {
        return new StoreIOException("the blob cannot be read: " + e.getMessage(), e);
    }

    @Override
    public long transferTo(long from, long count, WritableByteChannel target) throws IOException {
        ensureOpen();
        if (count < 0) {
            throw new IllegalArgumentException("count must not be negative: " + count);
        }
        return source.transferTo(checkPosition(from), count, target);
    }

    @Override
    public InputStream stream() {
        ensureOpen();
        return new Stream();
    }

    @Override
    public int write(ByteBuffer from) {
        throw new NonWritableChannelException();
    }

    @Override
    public BlobReader truncate(long size) {
        throw new NonWritableChannelException();
    }

    @Override
    public boolean isOpen() {
        return open;
    }

    @Override
    public void close() {
        if (open) {
            open = false;
            try {
                source.close();
            } catch (IOException e) {
                throw failed(e);
            }
        }
    }

    private void ensureOpen() {
        if (!open) {
            throw new IllegalStateException("the reader of this value was closed");
        }
    }

    /** A stream view that shares the channel's position. */
    private final class Stream extends InputStream {

        @Override
        public int read() {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] target, int offset, int length) {
            return length == 0 ? 0 : ValueChannel.this.read(ByteBuffer.wrap(target, offset, length));
        }

        @Override
        public long skip(long count) {
            long skipped = Math.max(0, Math.min(count, available(Long.MAX_VALUE)));
            position += skipped;
            return skipped;
        }

        @Override
        public int available() {
            return (int) available(Integer.MAX_VALUE);
        }

        private long available(long maxBytes) {
            return Math.min(maxBytes, Math.max(0, size() - position));
        }

        @Override
        public void close() {
            ValueChannel.this.close();
        }
    }

    /** The storage behind the value. */
    private interface Source extends Closeable {

        long length();

        /**
         * Copies at least one byte from {@code position}, which must be before the end. May stop before the buffer is
         * full.
         */
        void read(ByteBuffer target, long position) throws IOException;

        /** Transfers bytes to {@code target} and returns their number. */
        long transferTo(long position, long count, WritableByteChannel target) throws IOException;
    }

    /** A value that was copied into memory. */
    private static final class InMemory implements Source {

        private final byte[] value;

        InMemory(byte[] value) {
            this.value = value;
        }

        @Override
        public long length() {
            return value.length;
        }

        @Override
        public void read(ByteBuffer target, long position) {
            target.put(value, (int) position, (int) Math.min(target.remaining(), value.length - position));
        }

        @Override
        public long transferTo(long position, long count, WritableByteChannel target) throws IOException {
            // In pieces, because the JDK caches a native buffer per thread that is as large as the largest write.
            long total = Math.min(count, value.length - position);
            long done = 0;
            while (done < total) {
                int length = (int) Math.min(ReadableFile.TRANSFER_BUFFER_SIZE, total - done);
                int written = target.write(ByteBuffer.wrap(value, (int) (position + done), length));
                done += written;
                if (written < length) {
                    break;
                }
            }
            return done;
        }

        @Override
        public void close() {}
    }

    /** A blob. Buffers only the most recently read chunk, after verifying it. */
    private static final class InBlob implements Source {

        private static final int NONE = -1;

        private final BlobFile blob;
        private final BlobReference reference;
        private final EventDispatcher events;
        private ByteBuffer chunk = ByteBuffer.allocate(0);
        private int index = NONE;

        InBlob(BlobFile blob, EventDispatcher events) {
            this.blob = blob;
            this.reference = blob.reference();
            this.events = events;
        }

        @Override
        public long length() {
            return reference.length();
        }

        @Override
        public void read(ByteBuffer target, long position) throws IOException {
            int wanted = (int) (position / reference.chunkLength());
            if (wanted != index) {
                load(wanted);
            }
            int from = (int) (position % reference.chunkLength());
            int length = Math.min(target.remaining(), chunk.limit() - from);
            target.put(target.position(), chunk, from, length);
            target.position(target.position() + length);
        }

        private void load(int wanted) throws IOException {
            StackGuard.ensureRoom();
            index = NONE;
            if (chunk.capacity() == 0) {
                chunk = ByteBuffer.allocate(reference.chunkLength(0));
            }
            chunk.clear();
            try {
                blob.read(wanted, chunk);
            } catch (CorruptionException e) {
                throw events.corruption(e);
            }
            chunk.flip();
            index = wanted;
        }

        @Override
        public long transferTo(long position, long count, WritableByteChannel target) throws IOException {
            StackGuard.ensureRoom();
            return blob.transferTo(position, count, target);
        }

        @Override
        public void close() throws IOException {
            blob.close();
        }
    }
}
