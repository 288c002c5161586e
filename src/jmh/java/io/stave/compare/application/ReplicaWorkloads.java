package io.stave.compare.application;

import static io.stave.compare.work.Results.secondsSince;

import io.stave.compare.result.Spread;
import io.stave.compare.work.Directories;
import io.stave.compare.work.Disk;
import io.stave.compare.work.Results;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;

/** What a replicated service does with its storage: it truncates a log, and checkpoints and drops its state. */
public final class ReplicaWorkloads {
    public static final String APPEND = "append";
    public static final String TRUNCATE = "truncate";
    public static final String PEAK_DISK = "peakDisk";
    public static final String CHECKPOINT = "checkpoint";
    public static final String UPLOAD = "upload";
    public static final String DROP = "drop";
    public static final String NEXT_SCAN = "nextScan";
    public static final String FREED = "freed";

    private static final int VALUE_BYTES = 200;
    private static final int BATCH = 100;
    private static final int CHECKPOINTS = 20;

    /** The share of the keys that is overwritten between two checkpoints. */
    private static final int CHANGED_DIVISOR = 50;

    /** The log's warm-up and its measurement each take this many times the duration of an application's workload. */
    private static final int LOG_FACTOR = 7;

    /** The result for a store that has not freed the space by then. */
    private static final int MAX_FREEING_FACTOR = 30;

    private static final long POLL_MILLIS = 100;

    private final int keys;
    private final double seconds;
    private final Random random = new Random(1);
    private final byte[] value = new byte[VALUE_BYTES];
    private final Results results = new Results();

    // The entries of the log.
    private long first;
    private long next;

    private ReplicaWorkloads(int keys, double seconds) {
        this.keys = keys;
        this.seconds = seconds;
        random.nextBytes(value);
    }

    /** {@code keys} is the size of the state, and the length at which the log loses its older half. */
    static Results run(Engine engine, Path directory, int keys, double seconds) throws Exception {
        ReplicaWorkloads workloads = new ReplicaWorkloads(keys, seconds);
        Path log = directory.resolve("log");
        try (Replica replica = engine.openReplica(log, Duration.ZERO)) {
            workloads.append(replica, log); // the warm-up
            workloads.append(replica, log);
        }
        Directories.delete(log);
        Directories.sync(directory);

        Path state = directory.resolve("state");
        try (Replica replica = engine.openReplica(state, Duration.ZERO)) {
            workloads.load(replica);
            workloads.checkpoints(engine, replica, directory);
            workloads.drop(replica, state);
        }
        return workloads.results;
    }

    private void append(Replica log, Path directory) throws Exception {
        List<Double> truncations = new ArrayList<>();
        long before = next;
        long peak = 0;
        long start = System.nanoTime();
        while (truncations.isEmpty() || secondsSince(start) < LOG_FACTOR * seconds) {
            while (next - first < keys) {
                log.put(LongStream.range(next, next + BATCH).toArray(), value, false);
                next += BATCH;
            }
            peak = Math.max(peak, Disk.bytes(directory));
            long from = first;
            first += keys / 2;
            truncations.add(time(() -> {
                log.drop(from, first);
                checkFirst(log, first);
            }));
        }
        results.set(APPEND, (next - before) / secondsSince(start))
                .set(TRUNCATE, Spread.of(truncations).median())
                .set(PEAK_DISK, peak);
    }

    /** Each batch is spread over all keys. One more key follows them, and survives the drop. */
    private void load(Replica state) throws Exception {
        int batches = (keys + BATCH - 1) / BATCH;
        for (int batch = 0; batch < batches; batch++) {
            state.put(
                    LongStream.iterate(batch, key -> key < keys, key -> key + batches)
                            .toArray(),
                    value,
                    false);
        }
        state.put(new long[] {keys}, value, false);
        state.compact();
    }

    private void checkpoints(Engine engine, Replica state, Path directory) throws Exception {
        int batches = Math.max(1, keys / CHANGED_DIVISOR / BATCH);
        Path previous = directory.resolve("checkpoint-0");
        state.checkpoint(previous);
        List<Double> times = new ArrayList<>();
        long newBytes = 0;
        for (int i = 1; i <= CHECKPOINTS; i++) {
            for (int batch = 0; batch < batches; batch++) {
                state.put(random.longs(BATCH, 0, keys).toArray(), value, false);
            }
            Path target = directory.resolve("checkpoint-" + i);
            times.add(time(() -> state.checkpoint(target)));
            Map<Object, Long> added = lengthsByFile(target);
            added.keySet().removeAll(lengthsByFile(previous).keySet());
            newBytes += added.values().stream().mapToLong(Long::longValue).sum();
            Directories.delete(previous);
            previous = target;
        }
        try (Replica copy = engine.openReplica(previous, Duration.ZERO)) {
            checkFirst(copy, 0);
        }
        Directories.delete(previous);
        double written = (double) CHECKPOINTS * batches * BATCH * (Long.BYTES + VALUE_BYTES);
        results.set(CHECKPOINT, Spread.of(times).median()).set(UPLOAD, newBytes / written);
    }

    private static Map<Object, Long> lengthsByFile(Path directory) throws IOException {
        Map<Object, Long> lengths = new HashMap<>();
        for (Path file : Directories.files(directory)) {
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            lengths.put(attributes.fileKey(), attributes.size());
        }
        return lengths;
    }

    private void drop(Replica state, Path directory) throws Exception {
        Directories.sync(directory);
        long before = Disk.bytes(directory);
        long start = System.nanoTime();
        results.set(DROP, time(() -> state.drop(0, keys)));
        results.set(NEXT_SCAN, time(() -> checkFirst(state, keys)));
        state.compact();
        while (Disk.bytes(directory) > before / 4 && secondsSince(start) < MAX_FREEING_FACTOR * seconds) {
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
        results.set(FREED, secondsSince(start));
    }

    private static void checkFirst(Replica replica, long expected) throws Exception {
        long found = replica.first();
        if (found != expected) {
            throw new IllegalStateException("the first key is " + found + ", expected " + expected);
        }
    }

    private static double time(Recorder.Action action) throws Exception {
        long start = System.nanoTime();
        action.run();
        return secondsSince(start);
    }
}
