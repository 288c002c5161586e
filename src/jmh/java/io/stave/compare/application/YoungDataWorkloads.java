package io.stave.compare.application;

import io.stave.compare.work.Directories;
import io.stave.compare.work.ProcessStats;
import io.stave.compare.work.Results;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/** A cache and a log, whose records die within seconds. The costs include the open and the close. */
public final class YoungDataWorkloads {

    // The names of the results.
    public static final String SECONDS = "seconds";
    public static final String CPU = "cpu";
    public static final String WRITTEN = "written";

    private static final int BATCH = 100;
    private static final int CACHE_PUTS_PER_SECOND = 20_000;
    private static final Duration LIFETIME = Duration.ofSeconds(10);
    private static final int TRUNCATE_EVERY = 100_000;

    private YoungDataWorkloads() {}

    /** Puts new keys at a steady rate, without fsync. */
    static Results cache(Engine engine, Path directory, int keys) throws Exception {
        byte[] value = new byte[500];
        return measure(directory, (long) keys * (Long.BYTES + value.length), () -> {
            try (Replica store = engine.openReplica(directory, LIFETIME)) {
                long start = System.nanoTime();
                for (long first = 0; first < keys; first += BATCH) {
                    TimeUnit.NANOSECONDS.sleep(
                            start + TimeUnit.SECONDS.toNanos(first) / CACHE_PUTS_PER_SECOND - System.nanoTime());
                    store.put(batch(first), value, false);
                }
            }
        });
    }

    /** Appends twice as many entries in durable batches, and keeps 50,000 to 150,000. */
    static Results log(Engine engine, Path directory, int keys) throws Exception {
        byte[] value = new byte[256];
        return measure(directory, 2L * keys * (Long.BYTES + value.length), () -> {
            try (Replica store = engine.openReplica(directory, Duration.ZERO)) {
                long oldest = 0;
                for (long first = 0; first < 2L * keys; first += BATCH) {
                    store.put(batch(first), value, true);
                    if (first > 0 && first % TRUNCATE_EVERY == 0) {
                        oldest = first - TRUNCATE_EVERY / 2;
                        store.drop(0, oldest);
                    }
                }
                if (store.first() != oldest) {
                    throw new IllegalStateException("the log does not start at " + oldest);
                }
            }
        });
    }

    private static long[] batch(long first) {
        long[] keys = new long[BATCH];
        Arrays.setAll(keys, i -> first + i);
        return keys;
    }

    private static Results measure(Path directory, long bytes, Recorder.Action workload) throws Exception {
        long written = deviceBytes(directory);
        double cpu = ProcessStats.cpuSecondsWithoutCompiler();
        long start = System.nanoTime();
        workload.run();
        Results results = new Results();
        results.set(SECONDS, (System.nanoTime() - start) / 1e9);
        results.set(CPU, ProcessStats.cpuSecondsWithoutCompiler() - cpu);
        results.set(WRITTEN, (double) (deviceBytes(directory) - written) / bytes);
        return results;
    }

    /** The process's own counter would include pages that were deleted before their writeback. */
    private static long deviceBytes(Path directory) throws IOException, InterruptedException {
        Directories.sync(directory);
        Path device = Path.of(Files.getFileStore(directory).name());
        if (!device.startsWith("/dev")) {
            throw new IOException(directory + " is not on a block device: choose another with --dir=");
        }
        Path counters = Path.of("/sys/class/block")
                .resolve(device.toRealPath().getFileName())
                .resolve("stat");
        return 512 * Long.parseLong(Files.readString(counters).strip().split(" +")[6]);
    }
}
