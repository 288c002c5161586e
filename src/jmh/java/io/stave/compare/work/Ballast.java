package io.stave.compare.work;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A cached file that is truncated step by step during a load, so that the store gets memory that was just in use.
 *
 * <p>A virtual machine with free page reporting returns free memory to its host within seconds. Touching that memory
 * again can take ten times as long as writing to it, and a load then measures the hypervisor instead of the store.
 */
final class Ballast implements Closeable {
    /** Holds no memory. */
    static final Ballast NONE = new Ballast(null, 0, Long.MAX_VALUE);

    /** Leaves room for what a store needs in addition to its keys and values. */
    private static final double TIMES_THE_DATA = 1.6;

    private static final int STEPS = 16;
    private static final int STEPS_AHEAD = 2;
    private static final int BLOCK = 2 << 20;

    private final FileChannel file;
    private final long stepBytes;
    private final long stepKeys;
    private long nextStep;

    private Ballast(FileChannel file, long stepBytes, long stepKeys) {
        this.file = file;
        this.stepBytes = stepBytes;
        this.stepKeys = stepKeys;
        this.nextStep = stepKeys;
    }

    /** Writes and syncs the file next to the store's directory, and frees the memory for the first keys. */
    static Ballast forLoad(Context context) throws IOException {
        Path path = Files.createTempFile(context.directory().toAbsolutePath().getParent(), "ballast-", "");
        FileChannel file = FileChannel.open(path, StandardOpenOption.WRITE, StandardOpenOption.DELETE_ON_CLOSE);
        long stepBytes = ((long) (TIMES_THE_DATA * context.liveBytes() / STEPS) / BLOCK + 1) * BLOCK;
        ByteBuffer zeros = ByteBuffer.allocateDirect(BLOCK);
        while (file.position() < STEPS * stepBytes) {
            file.write(zeros.clear());
        }
        file.force(false);
        file.truncate((STEPS - STEPS_AHEAD) * stepBytes);
        return new Ballast(file, stepBytes, Math.max(1, context.keyCount() / STEPS));
    }

    /** Frees more memory if the load has come far enough. */
    void loaded(long keys) throws IOException {
        if (keys >= nextStep) {
            nextStep += stepKeys;
            file.truncate(Math.max(0, file.size() - stepBytes));
        }
    }

    @Override
    public void close() throws IOException {
        if (file != null) {
            file.close();
        }
    }
}
