package io.stave.engine.read;

import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.TransferBuffers;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Loads the pages of a record that is not in the page cache, so that the read through the mapping finds them there.
 *
 * <p>A page fault would read the device's whole readahead, often 128 KiB or more. In a store that is larger than memory
 * that takes many times as long and evicts useful pages. The JDK cannot tell the kernel that a mapping is accessed
 * randomly, but the kernel treats isolated channel reads as random. The bytes that the channel returns are discarded.
 *
 * <p>Checking residency is a system call that costs as much as a get or two. So a thread checks every read only at
 * first and for a while after it has found a cold record; otherwise it samples.
 *
 * <p>Reusable, not thread-safe: one for each thread. Must be used inside a reader epoch.
 */
final class ColdPageLoader {

    /**
     * One in this many reads is always checked. A prime, because operations such as updates read a record more than
     * once, and the samples must not always fall on the repeated read, which is never cold.
     */
    static final int SAMPLE_PERIOD = 257;

    /**
     * How many more reads a thread checks after it has found a cold record. These checks take half a millisecond in
     * all, in the range of what one avoided readahead saves: 100 µs to several ms.
     */
    static final int CHECKS_AFTER_COLD = 512;

    /** How many reads a new thread checks. */
    static final int FIRST_CHECKS = 128;

    /**
     * The maximum number of pending checks. A cold record found by sampling schedules this many, because it represents
     * a whole period of unchecked reads. The checks then cost about as much as the faults they avoid, and a thread
     * keeps checking as long as one read in {@link #CHECKS_AFTER_COLD} is cold.
     */
    static final int MAX_CHECKS = SAMPLE_PERIOD * CHECKS_AFTER_COLD;

    /** If the start of a long record is cached, either the rest is too or readahead is appropriate. */
    private static final int CHECKED_LENGTH = 64 * 1024;

    private int untilSample = SAMPLE_PERIOD;

    /** How many reads are still to be checked. */
    private int checksLeft = FIRST_CHECKS;

    /** Whether allocating the read buffer has failed. Each retry would cost a garbage collection and half a second. */
    private boolean outOfMemory;

    /** Called when the record at {@code offset} is about to be read. */
    void before(StoreDirectory directory, Segment segment, int offset, int length) {
        boolean sampled = --untilSample == 0;
        if (sampled) {
            untilSample = SAMPLE_PERIOD;
        }
        if (sampled || checksLeft > 0) {
            check(directory, segment, offset, length);
        }
    }

    private void check(StoreDirectory directory, Segment segment, int offset, int length) {
        if (outOfMemory) {
            return;
        }
        if (!segment.mapping().resident(offset, Math.min(length, CHECKED_LENGTH))) {
            checksLeft = checksLeft > 0 ? Math.min(checksLeft + CHECKS_AFTER_COLD, MAX_CHECKS) : MAX_CHECKS;
            load(directory, segment.name(), offset, length);
        } else if (checksLeft > 0) {
            checksLeft--;
        }
    }

    /**
     * Opens the file each time, which is cheap compared with a disk read. If the open fails, a merge may have deleted
     * the file; if the read fails, the one through the mapping reports it.
     */
    private void load(StoreDirectory directory, String name, int offset, int length) {
        try (ReadableFile file = directory.open(name)) {
            readAndDiscard(file, offset, (long) offset + length);
        } catch (IOException e) {
            return; // the mapping is read next
        } catch (OutOfMemoryError e) {
            outOfMemory = true;
        }
    }

    private static void readAndDiscard(ReadableFile file, long from, long end) throws IOException {
        ByteBuffer sink = TransferBuffers.SHARED.acquire();
        try {
            int read = 1;
            for (long at = from; at < end && read > 0; at += read) {
                read = file.read(sink.clear().limit((int) Math.min(sink.capacity(), end - at)), at);
            }
        } finally {
            TransferBuffers.SHARED.release(sink);
        }
    }
}
