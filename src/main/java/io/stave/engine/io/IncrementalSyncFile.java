package io.stave.engine.io;

import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * A long file that is fsynced every few MiB while it is written. Cold reads and the log's fsyncs queue behind whatever
 * the disk is writing, so one fsync of the whole file would stall them for 100 ms or more. Any write may therefore
 * throw {@link ForceFailedException}. Not thread-safe.
 */
public final class IncrementalSyncFile implements WritableFile {

    /** An SSD writes this in a few milliseconds. */
    public static final int BYTES_PER_SYNC = 4 << 20;

    private final WritableFile file;
    private long unsynced;

    public IncrementalSyncFile(WritableFile file) {
        this.file = file;
    }

    @Override
    public String name() {
        return file.name();
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
        unsynced += source.remaining();
        file.write(source, position);
        if (unsynced >= BYTES_PER_SYNC) {
            force();
        }
    }

    @Override
    public void extend(long length) throws IOException {
        file.extend(length);
    }

    @Override
    public void force() throws IOException {
        unsynced = 0;
        file.force();
    }

    @Override
    public void close() throws IOException {
        file.close();
    }
}
