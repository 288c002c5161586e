package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A read-only view of a store directory that another process may be writing. It rejects every modification and
 * allocates memory elsewhere, so it cannot write by accident and works on a read-only file system.
 *
 * <p>It takes no lock, but can check whether one is held.
 */
public final class ReadOnlyDirectory implements StoreDirectory {

    private final StoreDirectory files;
    private final MemoryFile memory;
    private volatile boolean closed;

    private ReadOnlyDirectory(StoreDirectory files, MemoryFile memory) {
        this.files = files;
        this.memory = memory;
    }

    /**
     * Opens an existing directory. The caller must close it.
     *
     * @throws NoSuchFileException if the path does not exist
     * @throws NotDirectoryException if it is not a directory
     * @throws IOException if it cannot be opened
     */
    public static ReadOnlyDirectory open(Path path) throws IOException {
        return new ReadOnlyDirectory(RealDirectory.openForReading(path), MemoryFile.outside(path));
    }

    @Override
    public Path path() {
        return files.path();
    }

    @Override
    public @Nullable String identity() {
        return files.identity();
    }

    @Override
    public List<String> list() throws IOException {
        return files.list();
    }

    @Override
    public boolean isLinked(String name) {
        return files.isLinked(name);
    }

    @Override
    public boolean exists(String name) throws IOException {
        return files.exists(name);
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        return files.open(name);
    }

    @Override
    public boolean isLocked(String name) throws IOException {
        return files.isLocked(name);
    }

    @Override
    public void force(String name) throws IOException {
        files.force(name);
    }

    @Override
    public long usableBytes() throws IOException {
        return files.usableBytes();
    }

    @Override
    public long totalBytes() throws IOException {
        return files.totalBytes();
    }

    /** {@inheritDoc} The backing file is created outside the store, preferably in the temporary directory. */
    @Override
    public Mapping allocate(long bytes) {
        if (closed) {
            throw new UncheckedIOException(new IOException(path() + ": the directory was closed"));
        }
        return memory.allocate(bytes);
    }

    @Override
    public void close() throws IOException {
        closed = true;
        try (files) {
            memory.close();
        }
    }

    // ---- modifications, which are programming errors here

    @Override
    public WritableFile create(String name) {
        throw refused("create " + name);
    }

    @Override
    public WritableFile reopen(String name) {
        throw refused("reopen " + name);
    }

    @Override
    public StoreDirectory subdirectory(String name) {
        throw refused("create " + name);
    }

    @Override
    public boolean link(StoreDirectory source, String name) {
        throw refused("link " + name);
    }

    @Override
    public void truncate(String name, long length) {
        throw refused("truncate " + name);
    }

    @Override
    public void rename(String from, String to) {
        throw refused("rename " + from);
    }

    @Override
    public boolean delete(String name) {
        throw refused("delete " + name);
    }

    @Override
    public void forceNames() {
        throw refused("sync the directory");
    }

    @Override
    public Closeable tryLock(String name) {
        throw refused("lock " + name);
    }

    private UnsupportedOperationException refused(String what) {
        return new UnsupportedOperationException(path() + " is open for reading only, cannot " + what);
    }
}
