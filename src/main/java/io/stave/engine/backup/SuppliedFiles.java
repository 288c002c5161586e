package io.stave.engine.backup;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.Closeable;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Presents an open file, or just the names of files, to code that reads from a directory. */
final class SuppliedFiles implements StoreDirectory {

    private final Set<String> names;
    private final @Nullable ReadableFile file;

    private SuppliedFiles(Set<String> names, @Nullable ReadableFile file) {
        this.names = names;
        this.file = file;
    }

    static SuppliedFiles of(ReadableFile file) {
        return new SuppliedFiles(Set.of(file.name()), file);
    }

    static SuppliedFiles named(Set<String> names) {
        return new SuppliedFiles(names, null);
    }

    @Override
    public List<String> list() {
        return names.stream().sorted().toList();
    }

    @Override
    public boolean exists(String name) {
        return names.contains(name);
    }

    @Override
    public ReadableFile open(String name) throws NoSuchFileException {
        if (file == null || !exists(name)) {
            throw new NoSuchFileException(name);
        }
        return file;
    }

    @Override
    public void close() {}

    @Override
    public Path path() {
        throw new UnsupportedOperationException();
    }

    @Override
    public StoreDirectory subdirectory(String name) {
        throw new UnsupportedOperationException();
    }

    @Override
    public WritableFile create(String name) {
        throw new UnsupportedOperationException();
    }

    @Override
    public WritableFile reopen(String name) {
        throw new UnsupportedOperationException();
    }

    @Override
    public boolean link(StoreDirectory source, String name) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void truncate(String name, long length) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void rename(String from, String to) {
        throw new UnsupportedOperationException();
    }

    @Override
    public boolean delete(String name) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void forceNames() {
        throw new UnsupportedOperationException();
    }

    @Override
    public Closeable tryLock(String name) {
        throw new UnsupportedOperationException();
    }

    @Override
    public boolean isLocked(String name) {
        throw new UnsupportedOperationException();
    }

    @Override
    public void force(String name) {
        throw new UnsupportedOperationException();
    }

    @Override
    public long usableBytes() {
        throw new UnsupportedOperationException();
    }

    @Override
    public long totalBytes() {
        throw new UnsupportedOperationException();
    }

    @Override
    public Mapping allocate(long bytes) {
        throw new UnsupportedOperationException();
    }
}
