package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;

/** Presents files that are stored in any way to code that reads from a directory. All other calls are bugs. */
public abstract class ReadOnlyFiles implements StoreDirectory {

    @Override
    public boolean exists(String name) throws IOException {
        return list().contains(name);
    }

    @Override
    public void close() throws IOException {}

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
