package io.stave.engine.io;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.channels.WritableByteChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.StandardOpenOption;
import java.util.Set;

/** The {@link ReadableFile} implementation for the real file system. */
final class RealReadableFile implements ReadableFile {
    private final String name;
    private final NamedFile file;
    private final PositionalChannel channel;

    private RealReadableFile(String name, NamedFile file, PositionalChannel channel) {
        this.name = name;
        this.file = file;
        this.channel = channel;
    }

    static RealReadableFile open(PinnedDirectory directory, String name) throws IOException {
        PositionalChannel channel = directory.use(
                name, file -> PositionalChannel.open(directory.path().resolve(name), file, StandardOpenOption.READ));
        try {
            return new RealReadableFile(name, new NamedFile(directory, name), channel);
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public long length() throws IOException {
        return channel.length();
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        return channel.read(target, position);
    }

    @Override
    public Mapping map(long position, long length) throws IOException {
        if (length < 0 || length > StoreDirectory.MAX_MAPPING) {
            throw new IllegalArgumentException(file.path() + ": mapping length must be 0 to "
                    + StoreDirectory.MAX_MAPPING + " bytes, not " + length);
        }
        long present = channel.length();
        if (position + length > present) {
            throw new EOFException(file.path() + ": is " + present + " bytes long, cannot map " + (position + length));
        }
        Mapping mapping = file.map(MapMode.READ_ONLY, position, length);
        try {
            if (file.hasKey()) {
                return new FileMapping(mapping, file, position);
            }
            // Without a key, the file cannot be reopened safely. On Windows, keeping it open would also block renames.
            checkNotReplaced();
            return mapping;
        } catch (IOException | RuntimeException | Error e) {
            mapping.release();
            throw e;
        }
    }

    /**
     * A mapping is made by name. Without file keys, the header tells whether the name still belongs to this file: it
     * holds the store's id and the file's id or generation. Creation times would not do, as NTFS passes them on to the
     * next file of the same name.
     */
    private void checkNotReplaced() throws IOException {
        try (PositionalChannel current = file.openCurrent()) {
            if (!header(current).equals(header(channel))) {
                throw file.replaced();
            }
        }
    }

    private static ByteBuffer header(PositionalChannel source) throws IOException {
        ByteBuffer header = ByteBuffer.allocate(FileHeader.LENGTH);
        source.read(header, 0);
        return header.flip();
    }

    /**
     * Transfers through a private channel, which an interrupt may safely close. That channel is opened by name, so this
     * falls back to copying if the file was deleted or replaced.
     */
    @Override
    public long transferTo(long position, long count, WritableByteChannel target) throws IOException {
        try (FileChannel fresh = file.open(Set.of(StandardOpenOption.READ))) {
            if (file.isSameFile()) {
                return transfer(fresh, position, count, target);
            }
        } catch (NoSuchFileException e) {
            // The file was unlinked, but is still readable through the open channel.
        }
        return ReadableFile.super.transferTo(position, count, target);
    }

    private static long transfer(FileChannel source, long position, long count, WritableByteChannel target)
            throws IOException {
        long done = 0;
        while (done < count) {
            long now = source.transferTo(position + done, count - done, target);
            if (now == 0) {
                break;
            }
            done += now;
        }
        return done;
    }

    @Override
    public void close() throws IOException {
        channel.close();
    }
}
