package io.stave.engine.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.ReadableByteChannel;
import java.nio.channels.SeekableByteChannel;
import java.nio.channels.WritableByteChannel;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileAttribute;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;

/**
 * Wraps the real file system and tracks what a power loss would discard: unsynced file data and unsynced directory
 * entries. For code that uses {@link Files} and {@link FileChannel}.
 */
public final class PowerCut extends WatchedFileSystem {

    private final Set<Path> unforced = new ConcurrentSkipListSet<>();
    private final Set<Path> lost = new ConcurrentSkipListSet<>();

    /** Returns the watched equivalent of a path. */
    public Path at(Path real) {
        return watched(real);
    }

    /** Returns the files and directories that were unsynced when they got their final names. */
    public Set<Path> lost() {
        return new TreeSet<>(lost);
    }

    /** Returns the files and directories with unsynced changes. */
    public Set<Path> unforced() {
        return new TreeSet<>(unforced);
    }

    private void change(Path real) {
        unforced.add(real);
    }

    private void changeNames(Path real) {
        change(real.toAbsolutePath().getParent());
    }

    private Path open(Path path, Set<? extends OpenOption> options) {
        Path real = WatchedPath.real(path);
        if (options.size() > 1 && !Files.exists(real)) { // that is, not read-only
            changeNames(real);
            change(real);
        }
        return real;
    }

    /** Receives the fsyncs of {@link DurableFiles}. */
    @Override
    synchronized void note(String event, Path real) {
        super.note(event, real);
        if (event.endsWith("sync")) {
            unforced.remove(real);
        }
    }

    @Override
    public void createLink(Path link, Path existing) throws IOException {
        changeNames(Files.createLink(WatchedPath.real(link), WatchedPath.real(existing)));
    }

    @Override
    public void copy(Path source, Path target, CopyOption... options) throws IOException {
        super.copy(source, target, options);
        change(WatchedPath.real(target));
        changeNames(WatchedPath.real(target));
    }

    @Override
    public FileChannel newFileChannel(Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
            throws IOException {
        Path real = open(path, options);
        return new Channel(real, super.newFileChannel(real, options, attributes));
    }

    @Override
    public SeekableByteChannel newByteChannel(
            Path path, Set<? extends OpenOption> options, FileAttribute<?>... attributes) throws IOException {
        return newFileChannel(path, options, attributes);
    }

    @Override
    public void createDirectory(Path directory, FileAttribute<?>... attributes) throws IOException {
        Path real = WatchedPath.real(directory);
        real.getFileSystem().provider().createDirectory(real, attributes);
        changeNames(real);
    }

    @Override
    public DirectoryStream<Path> newDirectoryStream(Path directory, DirectoryStream.Filter<? super Path> filter)
            throws IOException {
        List<Path> found = new ArrayList<>();
        try (DirectoryStream<Path> all = super.newDirectoryStream(directory, filter)) {
            all.forEach(path -> found.add(watched(path)));
        }
        return new DirectoryStream<>() {
            @Override
            public Iterator<Path> iterator() {
                return found.iterator();
            }

            @Override
            public void close() {}
        };
    }

    @Override
    public void delete(Path path) throws IOException {
        super.delete(path);
        unforced.remove(WatchedPath.real(path));
    }

    @Override
    public void move(Path source, Path target, CopyOption... options) throws IOException {
        super.move(source, target, options);
        for (Path changed : unforced()) {
            if (changed.startsWith(WatchedPath.real(source))) {
                unforced.remove(changed);
                lost.add(WatchedPath.real(target)
                        .resolve(WatchedPath.real(source).relativize(changed)));
            }
        }
        changeNames(WatchedPath.real(target));
    }

    /** A real channel that records its modifications and fsyncs. */
    private final class Channel extends FileChannel {
        private final Path path;
        private final FileChannel channel;

        Channel(Path path, FileChannel channel) {
            this.path = path;
            this.channel = channel;
        }

        @Override
        public void force(boolean metadata) throws IOException {
            channel.force(metadata);
            unforced.remove(path);
        }

        @Override
        public int write(ByteBuffer source) throws IOException {
            change(path);
            return channel.write(source);
        }

        @Override
        public long write(ByteBuffer[] sources, int offset, int length) throws IOException {
            change(path);
            return channel.write(sources, offset, length);
        }

        @Override
        public int write(ByteBuffer source, long position) throws IOException {
            change(path);
            return channel.write(source, position);
        }

        @Override
        public long transferFrom(ReadableByteChannel source, long position, long count) throws IOException {
            change(path);
            return channel.transferFrom(source, position, count);
        }

        @Override
        public FileChannel truncate(long size) throws IOException {
            change(path);
            channel.truncate(size);
            return this;
        }

        @Override
        public int read(ByteBuffer target) throws IOException {
            return channel.read(target);
        }

        @Override
        public long read(ByteBuffer[] targets, int offset, int length) throws IOException {
            return channel.read(targets, offset, length);
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            return channel.read(target, position);
        }

        @Override
        public long position() throws IOException {
            return channel.position();
        }

        @Override
        public FileChannel position(long position) throws IOException {
            channel.position(position);
            return this;
        }

        @Override
        public long size() throws IOException {
            return channel.size();
        }

        @Override
        public long transferTo(long position, long count, WritableByteChannel target) throws IOException {
            return channel.transferTo(position, count, target);
        }

        @Override
        public MappedByteBuffer map(MapMode mode, long position, long size) {
            throw new UnsupportedOperationException("what is written in memory cannot be noted");
        }

        @Override
        public FileLock lock(long position, long size, boolean shared) throws IOException {
            return channel.lock(position, size, shared);
        }

        @Override
        public FileLock tryLock(long position, long size, boolean shared) throws IOException {
            return channel.tryLock(position, size, shared);
        }

        @Override
        protected void implCloseChannel() throws IOException {
            channel.close();
        }
    }
}
