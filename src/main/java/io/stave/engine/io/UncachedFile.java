package io.stave.engine.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.OpenOption;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/** A file that is read with {@code O_DIRECT}, so that reads neither use nor fill the page cache. */
final class UncachedFile implements ReadableFile {

    /** Direct I/O needs the address, the offset and the length to be multiples of the device's block size. */
    private static final int ALIGNMENT = 4096;

    private static final @Nullable OpenOption DIRECT = directOption();

    private final ReadableFile cached;
    private final PositionalChannel direct;

    private UncachedFile(ReadableFile cached, PositionalChannel direct) {
        this.cached = cached;
        this.direct = direct;
    }

    /** By reflection, because the compiler warns of the class and a runtime may lack it. */
    private static @Nullable OpenOption directOption() {
        if (!"Linux".equals(System.getProperty("os.name"))) {
            return null;
        }
        try {
            return (OpenOption) Class.forName("com.sun.nio.file.ExtendedOpenOption")
                    .getField("DIRECT")
                    .get(null);
        } catch (ReflectiveOperationException e) {
            return null;
        }
    }

    /** Returns an ordinary file if the platform or the file system has no direct I/O. */
    static ReadableFile open(PinnedDirectory directory, String name) throws IOException {
        ReadableFile cached = RealReadableFile.open(directory, name);
        OpenOption option = DIRECT;
        if (option == null) {
            return cached;
        }
        PositionalChannel direct = null;
        try {
            direct = directory.use(
                    name,
                    file -> PositionalChannel.open(
                            directory.path().resolve(name), file, StandardOpenOption.READ, option));
            UncachedFile file = new UncachedFile(cached, direct);
            file.read(ByteBuffer.allocate(1), 0); // some file systems accept the flag and reject the reads
            return file;
        } catch (IOException | UnsupportedOperationException e) {
            close(direct);
            return cached;
        } catch (RuntimeException | Error e) {
            try (cached) {
                close(direct);
            }
            throw e;
        }
    }

    private static void close(@Nullable PositionalChannel channel) throws IOException {
        if (channel != null) {
            channel.close();
        }
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        ByteBuffer pooled = TransferBuffers.SHARED.acquire();
        try {
            // An exhausted pool returns a heap buffer, which cannot be aligned.
            return pooled.isDirect()
                    ? readThrough(pooled.alignedSlice(ALIGNMENT), target, position)
                    : cached.read(target, position);
        } finally {
            TransferBuffers.SHARED.release(pooled);
        }
    }

    private int readThrough(ByteBuffer blocks, ByteBuffer target, long position) throws IOException {
        int total = 0;
        while (target.hasRemaining()) {
            long at = position + total;
            int skip = (int) (at % ALIGNMENT);
            long wanted = ((long) skip + target.remaining() + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
            blocks.clear().limit((int) Math.min(blocks.capacity(), wanted));
            int length = Math.min(direct.readOnce(blocks, at - skip) - skip, target.remaining());
            if (length <= 0) {
                break;
            }
            target.put(blocks.slice(skip, length));
            total += length;
        }
        return total;
    }

    @Override
    public String name() {
        return cached.name();
    }

    @Override
    public long length() throws IOException {
        return cached.length();
    }

    @Override
    public Mapping map(long position, long length) throws IOException {
        return cached.map(position, length);
    }

    @Override
    public void close() throws IOException {
        try (cached) {
            direct.close();
        }
    }
}
