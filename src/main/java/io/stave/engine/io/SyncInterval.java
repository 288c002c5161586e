package io.stave.engine.io;

import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * How many bytes of a long file are written between two fsyncs. Cold reads and the log's fsyncs queue behind whatever
 * the disk is writing, so one fsync of the whole file would stall them for 100 ms or more.
 *
 * <p>If every fsync is slow whatever its size, short intervals only slow the writer down. The interval then doubles for
 * as long as an fsync takes little more than that of the shortest. Not thread-safe.
 */
public final class SyncInterval {

    /** An SSD writes this in a few milliseconds. */
    public static final int MIN_BYTES = 4 << 20;

    private static final int MAX_BYTES = 32 << 20;
    private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final LongSupplier clock;
    private int bytes = MIN_BYTES;
    private int maxBytes = MAX_BYTES;
    private long unsynced;

    /** The duration of the last fsync of {@link #MIN_BYTES}. */
    private long baseNanos;

    public SyncInterval() {
        this(Platform::nanoTime);
    }

    SyncInterval(LongSupplier clock) {
        this.clock = clock;
    }

    public int bytes() {
        return bytes;
    }

    /** The bytes of the current file that have been written since its last fsync. */
    public long unsynced() {
        return unsynced;
    }

    /** Starts to count for another file. */
    public void restart() {
        unsynced = 0;
    }

    /** Counts a write to the current file, and fsyncs that at the end of an interval. */
    public void written(WritableFile file, int written) throws IOException {
        unsynced += written;
        if (unsynced >= bytes) {
            restart();
            sync(file);
        }
    }

    /** Fsyncs the current file before the interval ends. */
    public void force(WritableFile file) throws IOException {
        restart();
        file.force();
    }

    /** Fsyncs a file, and adapts the interval to the time that takes. */
    void sync(WritableFile file) throws IOException {
        long start = clock.getAsLong();
        file.force();
        long nanos = clock.getAsLong() - start;
        baseNanos = bytes == MIN_BYTES ? nanos : baseNanos;
        if (nanos < SLOW_NANOS || 3 * nanos < 2 * baseNanos) { // or the base had only waited for other I/O
            bytes = MIN_BYTES;
        } else if (2 * nanos > 3 * baseNanos) {
            bytes /= 2;
            maxBytes = bytes;
        } else {
            bytes = Math.min(2 * bytes, maxBytes);
        }
    }
}
