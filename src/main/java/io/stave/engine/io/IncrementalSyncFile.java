package io.stave.engine.io;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A long file that is fsynced after each {@link SyncInterval} while it is written. Any write may therefore throw
 * {@link ForceFailedException}. Not thread-safe.
 */
public final class IncrementalSyncFile implements WritableFile {

    private final WritableFile file;
    private final SyncInterval interval;

    public IncrementalSyncFile(WritableFile file) {
        this(file, new SyncInterval());
    }

    /** For one of several files that are written in turn, and share what the interval has learned. */
    public IncrementalSyncFile(WritableFile file, SyncInterval interval) {
        this.file = file;
        this.interval = interval;
        interval.restart();
    }

    @Override
    public String name() {
        return file.name();
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
        int bytes = source.remaining();
        file.write(source, position);
        interval.written(file, bytes);
    }

    @Override
    public void extend(long length) throws IOException {
        file.extend(length);
    }

    @Override
    public void force() throws IOException {
        interval.force(file);
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
