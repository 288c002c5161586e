package io.stave.engine.read;

import io.stave.engine.io.Mapping;
import io.stave.engine.io.TransferBuffers;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Detects records that are not in the page cache, and reads them from the file instead of the mapping.
 *
 * <p>A page fault would read the device's whole readahead, often 128 KiB or more. In a store that is larger than memory
 * that takes many times as long and evicts useful pages. The JDK cannot tell the kernel that a mapping is accessed
 * randomly, but the kernel treats isolated file reads as random.
 *
 * <p>A residency check is a system call that costs as much as reading a cached record from the file, so it is skipped
 * where the result is predictable:
 *
 * <pre>
 *   recent records     checked     the others are read from
 *   none cold          1 in 257    the mapping
 *   none, but earlier  1 in 31     the mapping
 *   some cold          all
 *   a quarter cold     1 in 17     the file
 * </pre>
 *
 * <p>Thread-safe. The statistics are striped by thread id: a thread that reads a hot set is rarely slowed by one that
 * reads cold data, and short-lived threads inherit what their predecessors found. They are updated without
 * synchronization, because a lost update only misjudges a read.
 */
final class ColdReads {

    /**
     * The sampling periods are prime, because operations such as updates read a record more than once, and the samples
     * must not always fall on the repeated read, which is never cold.
     */
    static final int SAMPLE_PERIOD = 257;

    static final int COLD_SAMPLE_PERIOD = 17;

    /**
     * The period for a reader that has had misses before. Merges move its hot set, so misses return in bursts, and
     * about one period of them become page faults before a sample notices. The readahead of 257 would evict the hot
     * set.
     */
    static final int ALERT_SAMPLE_PERIOD = 31;

    /**
     * How many samples use that period after the last miss: 16 million reads, which outlast the pause between merges.
     */
    static final int ALERT_SAMPLES = 1 << 19;

    /** Unchecked records count as cold if at least this many of the last 32 checked ones were. */
    static final int COLD_THRESHOLD = 8;

    /**
     * How many more checks follow a cold record. They take half a millisecond in all, in the range of what one avoided
     * readahead saves: 100 µs to several ms.
     */
    static final int CHECKS_AFTER_COLD = 512;

    /** How many reads each stripe checks after the store is opened. */
    static final int FIRST_CHECKS = 128;

    /**
     * The maximum number of pending checks. A cold record found by sampling schedules this many, because it represents
     * a whole period of unchecked reads. The checks then cost about as much as the faults they avoid, and continue as
     * long as one read in {@link #CHECKS_AFTER_COLD} is cold.
     */
    static final int MAX_CHECKS = SAMPLE_PERIOD * CHECKS_AFTER_COLD;

    /**
     * Longer records are only loaded into the page cache, since a copy would double the heap that a get needs. Only
     * their start is checked: if it is cached, either the rest is too or readahead is appropriate.
     */
    static final int MAX_COPY = TransferBuffers.LENGTH;

    static final int STRIPES = 64;

    /** Each failed attempt to allocate a transfer buffer costs a garbage collection and half a second. */
    private static final int UNCHECKED_AFTER_OUT_OF_MEMORY = 1 << 20;

    /** Ints on either side of a stripe's fields: a cache line, which keeps other objects' writes away from them. */
    private static final int PADDING = 16;

    // The fields of a stripe. HISTORY has one bit per check, set if the record was cold.
    private static final int UNTIL_CHECK = PADDING;
    private static final int CHECKS_LEFT = PADDING + 1;
    private static final int HISTORY = PADDING + 2;
    private static final int ALERT_SAMPLES_LEFT = PADDING + 3;

    /** Allocated on first use, since most of a process's many stores are read by few threads. */
    private final int[][] stripes = new int[STRIPES][];

    private int[] stripe() {
        int index = (int) Thread.currentThread().getId() & (STRIPES - 1);
        int[] stripe = stripes[index];
        if (stripe == null) {
            stripe = new int[ALERT_SAMPLES_LEFT + 1 + PADDING];
            stripe[CHECKS_LEFT] = FIRST_CHECKS;
            stripes[index] = stripe;
        }
        return stripe;
    }

    /** Whether the calling thread has recently found a cold record. */
    boolean recentlyCold() {
        return stripe()[HISTORY] != 0;
    }

    /** Whether a range should be read from the file. The caller is inside the reader epoch. */
    boolean isCold(Mapping mapping, int offset, int length) {
        int[] stripe = stripe();
        if (--stripe[UNTIL_CHECK] > 0) {
            if (!oftenCold(stripe[HISTORY])) {
                return false;
            }
            if (length <= MAX_COPY) {
                return true;
            }
        }
        return check(mapping, offset, length);
    }

    /** Whether to {@link #check} the next record, for a caller that must not mistake a cached one for cold. */
    boolean mayBeCold() {
        int[] stripe = stripe();
        if (stripe[UNTIL_CHECK] <= 1 || oftenCold(stripe[HISTORY])) {
            return true;
        }
        stripe[UNTIL_CHECK]--;
        return false;
    }

    boolean isOftenCold() {
        return oftenCold(stripe()[HISTORY]);
    }

    private static boolean oftenCold(int history) {
        return Integer.bitCount(history) >= COLD_THRESHOLD;
    }

    /** Asks the kernel whether a range is cold. The caller is inside the reader epoch. */
    boolean check(Mapping mapping, int offset, int length) {
        int[] stripe = stripe();
        boolean cold;
        try {
            cold = !mapping.resident(offset, Math.min(length, MAX_COPY));
        } catch (OutOfMemoryError e) {
            suspend();
            return false;
        }
        int checks = stripe[CHECKS_LEFT];
        if (!cold) {
            checks = Math.max(0, checks - 1);
        } else if (checks > 0 || mapping.estimatesResidency()) { // one slow read may just have been preempted
            checks = Math.min(checks + CHECKS_AFTER_COLD, MAX_CHECKS);
        } else {
            checks = MAX_CHECKS;
        }
        int history = stripe[HISTORY] << 1 | (cold ? 1 : 0);
        stripe[CHECKS_LEFT] = checks;
        stripe[HISTORY] = history;
        if (cold && !mapping.estimatesResidency()) {
            stripe[ALERT_SAMPLES_LEFT] = ALERT_SAMPLES;
        }
        stripe[UNTIL_CHECK] = oftenCold(history) ? COLD_SAMPLE_PERIOD : checks > 0 ? 1 : nextSample(stripe);
        return cold;
    }

    private static int nextSample(int[] stripe) {
        if (stripe[ALERT_SAMPLES_LEFT] == 0) {
            return SAMPLE_PERIOD;
        }
        stripe[ALERT_SAMPLES_LEFT]--;
        return ALERT_SAMPLE_PERIOD;
    }

    /** Reads a cold range. Returns its bytes, or null if the caller must take them from the mapping. */
    byte @Nullable [] fetch(Mapping mapping, int offset, int length) {
        if (length > MAX_COPY) {
            load(mapping, offset, length);
            return null;
        }
        byte[] bytes = new byte[length];
        return read(mapping, ByteBuffer.wrap(bytes), offset) ? bytes : null;
    }

    /** Like {@link #fetch}, but reads a longer range with one call if a buffer for that is free. */
    byte @Nullable [] fetchRun(Mapping mapping, int offset, int length) {
        if (length <= MAX_COPY || length > TransferBuffers.LONG_LENGTH) {
            return fetch(mapping, offset, length);
        }
        byte[] bytes = new byte[length];
        ByteBuffer buffer;
        try {
            buffer = TransferBuffers.LONG.acquire();
        } catch (OutOfMemoryError e) {
            suspend();
            return null;
        }
        try {
            if (!buffer.isDirect()) {
                return read(mapping, ByteBuffer.wrap(bytes), offset) ? bytes : null;
            }
            if (!read(mapping, buffer.limit(length), offset)) {
                return null;
            }
            buffer.get(0, bytes);
            return bytes;
        } finally {
            TransferBuffers.LONG.release(buffer);
        }
    }

    /** Like {@link Mapping#readFile}. */
    boolean read(Mapping mapping, ByteBuffer target, int offset) {
        try {
            return mapping.readFile(target, offset);
        } catch (OutOfMemoryError e) {
            suspend();
            return false;
        }
    }

    /** Like {@link Mapping#load}. */
    void load(Mapping mapping, int offset, int length) {
        try {
            mapping.load(offset, length);
        } catch (OutOfMemoryError e) {
            suspend();
        }
    }

    /** Forgets all misses, which say nothing about a cache that has been warmed since. */
    void reset() {
        Arrays.fill(stripes, null);
    }

    /** Falls back to the mapping, which needs no direct memory. */
    private void suspend() {
        int[] stripe = stripe();
        stripe[HISTORY] = 0;
        stripe[UNTIL_CHECK] = UNCHECKED_AFTER_OUT_OF_MEMORY;
    }
}
