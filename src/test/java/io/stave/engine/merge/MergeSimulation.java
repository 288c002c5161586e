package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.TestSettings;
import io.stave.engine.support.VirtualTime;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LongSummaryStatistics;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A real store, with one writer and the background merge sharing a simulated disk in virtual time. The store is about a
 * thousand times smaller than in production, and the disks are slow enough that a round takes many of the controller's
 * steps.
 */
final class MergeSimulation implements AutoCloseable {

    static final int KEYS = 4000;

    private static final int VALUE = 4000;
    private static final long VOLUME = 1L << 40;
    private static final int WINDOWS = 8;
    private static final long PUT_NANOS = TimeUnit.MICROSECONDS.toNanos(20);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    /** An unsynced writer waits once this much writeback is queued. */
    private static final long MAX_QUEUED_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    /** A durable writer stands for this many threads that share each fsync. */
    private static final int PUTS_PER_SYNC = 8;

    enum Disk {
        FAST(25, 200_000),
        SLOW(125, 2_000_000);

        final long nanosPerByte;
        final long syncNanos;

        Disk(long nanosPerByte, long syncNanos) {
            this.nanosPerByte = nanosPerByte;
            this.syncNanos = syncNanos;
        }
    }

    /**
     * The results of a phase, most of them over equal windows of its puts.
     *
     * @param interval the mean time between puts, in nanoseconds
     * @param waited the share of the time that the writer was throttled
     * @param unevenness the duration of the slowest window over that of the fastest
     * @param oscillation the same without the first window, before which the merge has caught up with a paused writer
     * @param copies the bytes copied per byte put
     * @param maxSpace the peak size of the segments over that of the live records
     */
    record Phase(long interval, double waited, double unevenness, double oscillation, double copies, double maxSpace) {}

    private final VirtualTime time = new VirtualTime();
    private final SplittableRandom random;
    private final Disk disk;
    private final boolean durable;
    private final Stave store;
    private final int[] versions = new int[KEYS];
    private boolean skewed;
    private long diskIdleAt;
    private @Nullable Thread mergeThread;
    private boolean writing;

    MergeSimulation(Path path, long seed, MergePolicy policy, Disk disk, boolean durable) throws IOException {
        this.random = new SplittableRandom(seed);
        this.disk = disk;
        this.durable = durable;
        GateDirectory directory = new GateDirectory(RealDirectory.create(path));
        directory.skipSyncs();
        directory.total(VOLUME);
        directory.usable(VOLUME);
        directory.rule((operation, name, position, length) -> {
            if (Thread.currentThread() == mergeThread) {
                switch (operation) {
                    case READ, WRITE -> useDisk(length * disk.nanosPerByte, 0);
                    case FORCE, FORCE_NAMES -> useDisk(disk.syncNanos, 0);
                    default -> {}
                }
            }
        });
        Options options = Options.defaults()
                .segmentLength(768 << 10)
                .durability(Durability.OS)
                .mergePolicy(policy);
        store = Engine.open(directory, options, TestSettings.inline(time));
        for (int key = 0; key < KEYS; key++) {
            store.put(key(key), value(0));
        }
    }

    /** Sends nine puts in ten to a twentieth of the keys. */
    void skew() {
        skewed = true;
    }

    /** Queues work for the disk, and waits until at most {@code slack} of the queue is left. */
    private void useDisk(long nanos, long slack) {
        diskIdleAt = Math.max(diskIdleAt, time.now()) + nanos;
        time.spend(Math.max(0, diskIdleAt - slack - time.now()));
    }

    /** Makes {@code count} puts, each at the earliest when the schedule says, in nanoseconds from the start. */
    Phase run(int count, IntToLongFunction schedule) {
        Phase[] result = new Phase[1];
        writing = true;
        time.run(this::merge, () -> {
            try {
                result[0] = write(count, schedule);
            } finally {
                writing = false;
            }
        });
        return result[0];
    }

    private void merge() {
        mergeThread = Thread.currentThread();
        while (writing) {
            time.sleep(StoreInternals.backgroundMerge(store).work() == 0 ? 0 : POLL_NANOS);
        }
    }

    private Phase write(int count, IntToLongFunction schedule) {
        Stats before = store.stats();
        long start = time.now();
        long[] windows = new long[WINDOWS];
        long maxBytes = 0;
        for (int i = 0; i < count; i++) {
            long began = time.now();
            time.sleep(Math.max(PUT_NANOS, start + schedule.applyAsLong(i) - began));
            put(durable && i % PUTS_PER_SYNC == 0);
            windows[(int) ((long) i * WINDOWS / count)] += time.now() - began;
            if (i % 16 == 0) {
                maxBytes = Math.max(maxBytes, store.stats().space().diskBytes());
            }
        }
        Stats after = store.stats();
        long elapsed = time.now() - start;
        return new Phase(
                elapsed / count,
                (double) (after.backPressure().totalNanos()
                                - before.backPressure().totalNanos())
                        / elapsed,
                spread(windows, 0),
                spread(windows, 1),
                (double) (after.merges().bytesWritten() - before.merges().bytesWritten()) / count / VALUE,
                (double) maxBytes / after.space().liveBytes());
    }

    private static double spread(long[] windows, int first) {
        LongSummaryStatistics durations = Arrays.stream(windows, first, WINDOWS).summaryStatistics();
        return (double) durations.getMax() / durations.getMin();
    }

    private void put(boolean sync) {
        int key = skewed && random.nextInt(10) > 0 ? 20 * random.nextInt(KEYS / 20) : random.nextInt(KEYS);
        store.put(
                key(key),
                value(++versions[key]),
                WriteOptions.defaults().durability(sync ? Durability.SYNC : Durability.OS));
        useDisk(VALUE * disk.nanosPerByte + (sync ? disk.syncNanos : 0), sync ? 0 : MAX_QUEUED_NANOS);
    }

    private static byte[] key(int key) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(key).array();
    }

    private static byte[] value(int version) {
        return ByteBuffer.allocate(VALUE).putInt(version).array();
    }

    /** Checks that every key has its latest value. */
    @Override
    public void close() {
        try (store) {
            for (int key = 0; key < KEYS; key++) {
                assertArrayEquals(value(versions[key]), store.get(key(key)));
            }
        }
    }
}
