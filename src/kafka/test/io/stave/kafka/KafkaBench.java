package io.stave.kafka;

import com.sun.management.OperatingSystemMXBean;
import java.io.File;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.kstream.EmitStrategy;
import org.apache.kafka.streams.kstream.Windowed;
import org.apache.kafka.streams.kstream.internals.SessionWindow;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.state.BuiltInDslStoreSuppliers;
import org.apache.kafka.streams.state.DslKeyValueParams;
import org.apache.kafka.streams.state.DslSessionParams;
import org.apache.kafka.streams.state.DslStoreSuppliers;
import org.apache.kafka.streams.state.DslWindowParams;
import org.apache.kafka.streams.state.KeyValueIterator;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.StoreSupplier;
import org.apache.kafka.streams.state.WindowStore;

/**
 * Compares Stave with Kafka's default RocksDB on the store calls that the DSL makes for each record. There is no
 * broker, serialization or cache, so the process's CPU time is that of the store, its background threads and its
 * garbage. Arguments: the number of records per measurement, and optionally a workload; or {@code recovery} for
 * {@link RecoveryBench}.
 */
public final class KafkaBench {
    private static final TopicPartition CHANGELOG = new TopicPartition("changelog", 0);
    private static final int RECORDS_PER_COMMIT = 50_000;

    /** Under exactly-once, Kafka commits every 100 ms. */
    private static final int RECORDS_PER_TRANSACTION = 10_000;

    private static final int ROUNDS = 3;
    private static final OperatingSystemMXBean SYSTEM =
            (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();

    /** Keeps the values that are read alive. */
    private static long sink;

    /** Opens its stores, and returns the processing of the record with a given timestamp in milliseconds. */
    private interface Workload {
        LongConsumer open(Subject stores);
    }

    private record Result(double cpuMicros, double maxPauseMillis) {}

    private enum Variant {
        ROCKS_DB,
        STAVE,
        STAVE_TRANSACTIONAL
    }

    /** The stores of one measurement. */
    private static final class Subject {
        private final TestTask task;
        private final DslStoreSuppliers suppliers;
        private final List<StateStore> opened = new ArrayList<>();
        private final SplittableRandom random = new SplittableRandom(1);

        Subject(TestTask task, DslStoreSuppliers suppliers) {
            this.task = task;
            this.suppliers = suppliers;
        }

        KeyValueStore<Bytes, byte[]> keyValues() {
            return open(suppliers.keyValueStore(new DslKeyValueParams(name(), DslStoreFormat.TIMESTAMPED)));
        }

        WindowStore<Bytes, byte[]> windows(long retention, long size, boolean duplicates) {
            DslStoreFormat format = duplicates ? DslStoreFormat.PLAIN : DslStoreFormat.TIMESTAMPED;
            return open(suppliers.windowStore(new DslWindowParams(
                    name(),
                    Duration.ofMillis(retention),
                    Duration.ofMillis(size),
                    duplicates,
                    EmitStrategy.onWindowUpdate(),
                    false,
                    format)));
        }

        SessionStore<Bytes, byte[]> sessions(long retention) {
            return open(suppliers.sessionStore(new DslSessionParams(
                    name(), Duration.ofMillis(retention), EmitStrategy.onWindowUpdate(), DslStoreFormat.PLAIN)));
        }

        private String name() {
            return "store-" + opened.size();
        }

        private <S extends StateStore> S open(StoreSupplier<S> supplier) {
            S store = task.open(supplier.get());
            opened.add(store);
            return store;
        }

        Bytes key(int keys) {
            return TestTask.key("user-" + (100_000_000 + random.nextInt(keys)));
        }
    }

    private KafkaBench() {}

    private static Map<String, Workload> workloads() {
        Map<String, Workload> all = new LinkedHashMap<>();
        all.put("count", KafkaBench::count);
        all.put("table-join", KafkaBench::tableJoin);
        all.put("windowed-count", KafkaBench::windowedCount);
        all.put("sessions", KafkaBench::sessions);
        all.put("stream-join", KafkaBench::streamJoin);
        all.put("foreign-key-join", KafkaBench::foreignKeyJoin);
        return all;
    }

    private static LongConsumer count(Subject stores) {
        KeyValueStore<Bytes, byte[]> counts = stores.keyValues();
        return time -> {
            Bytes key = stores.key(1_000_000);
            read(counts.get(key));
            counts.put(key, new byte[16]);
        };
    }

    /** One record in five updates a table of 1 KiB rows, and four look a row up. */
    private static LongConsumer tableJoin(Subject stores) {
        KeyValueStore<Bytes, byte[]> table = stores.keyValues();
        byte[] row = new byte[1024];
        stores.random.nextBytes(row);
        for (int i = 0; i < 200_000; i++) {
            table.put(stores.key(200_000), row);
        }
        return time -> {
            if (time % 5 == 0) {
                table.put(stores.key(200_000), row);
            } else {
                read(table.get(stores.key(200_000)));
            }
        };
    }

    private static LongConsumer windowedCount(Subject stores) {
        WindowStore<Bytes, byte[]> counts = stores.windows(120_000, 60_000, false);
        return time -> {
            Bytes key = stores.key(100_000);
            long start = time - time % 60_000;
            read(counts.fetch(key, start));
            counts.put(key, new byte[16], start);
        };
    }

    private static LongConsumer sessions(Subject stores) {
        long gap = 60_000;
        SessionStore<Bytes, byte[]> sessions = stores.sessions(2 * gap);
        return time -> {
            Bytes key = stores.key(50_000);
            List<Windowed<Bytes>> merged = new ArrayList<>();
            try (KeyValueIterator<Windowed<Bytes>, byte[]> found = sessions.findSessions(key, time - gap, time + gap)) {
                found.forEachRemaining(session -> merged.add(session.key));
            }
            long start = time;
            for (Windowed<Bytes> session : merged) {
                start = Math.min(start, session.window().start());
                sessions.remove(session);
            }
            sessions.put(new Windowed<>(key, new SessionWindow(start, time)), new byte[8]);
        };
    }

    private static LongConsumer streamJoin(Subject stores) {
        long span = 60_000;
        List<WindowStore<Bytes, byte[]>> sides =
                List.of(stores.windows(2 * span, 2 * span, true), stores.windows(2 * span, 2 * span, true));
        return time -> {
            Bytes key = stores.key(30_000);
            sides.get((int) (time & 1)).put(key, new byte[100], time);
            read(sides.get((int) (~time & 1)).fetch(key, time - span, time + span));
        };
    }

    /** Records alternate between subscribing to a foreign key and scanning its subscribers, of which there are five. */
    private static LongConsumer foreignKeyJoin(Subject stores) {
        KeyValueStore<Bytes, byte[]> subscriptions = stores.keyValues();
        Serializer<Bytes> serializer = Serdes.Bytes().serializer();
        return time -> {
            Bytes foreign = stores.key(20_000);
            if (time % 2 == 0) {
                byte[] key = Arrays.copyOf(foreign.get(), foreign.get().length + 1);
                key[key.length - 1] = (byte) stores.random.nextInt(5);
                subscriptions.put(Bytes.wrap(key), new byte[40]);
            } else {
                read(subscriptions.prefixScan(foreign, serializer));
            }
        };
    }

    private static void read(byte[] value) {
        sink += value == null ? 0 : value.length;
    }

    private static void read(KeyValueIterator<?, byte[]> entries) {
        try (entries) {
            entries.forEachRemaining(entry -> read(entry.value));
        }
    }

    /** Fills new stores with half as many records as it then measures. */
    private static Result measure(Workload workload, Variant variant, int records) throws IOException {
        Path directory = Files.createTempDirectory(Files.createDirectories(Path.of("target")), "kafka-bench");
        boolean transactional = variant == Variant.STAVE_TRANSACTIONAL;
        int perCommit = transactional ? RECORDS_PER_TRANSACTION : RECORDS_PER_COMMIT;
        try (TestTask task = new TestTask(directory, transactional ? TestTask.TRANSACTIONAL : Map.of())) {
            Subject subject = new Subject(
                    task, variant == Variant.ROCKS_DB ? BuiltInDslStoreSuppliers.ROCKS_DB : new StaveStoreSuppliers());
            LongConsumer processor = workload.open(subject);
            run(subject, processor, 0, records / 2, perCommit);
            return run(subject, processor, records / 2, records, perCommit);
        } finally {
            Utils.delete(directory.toFile());
        }
    }

    /** The CPU time of the process; on Linux, without the JIT compiler's. */
    private static long cpuNanos() {
        File[] threads = Objects.requireNonNullElse(new File("/proc/self/task").listFiles(), new File[0]);
        return SYSTEM.getProcessCpuTime()
                - Stream.of(threads)
                        .mapToLong(thread -> compilerNanos(thread.toPath()))
                        .sum();
    }

    private static long compilerNanos(Path thread) {
        try {
            boolean compiler = Files.readString(thread.resolve("comm")).contains("CompilerThre");
            return compiler
                    ? Long.parseLong(
                            Files.readString(thread.resolve("schedstat")).split(" ")[0])
                    : 0;
        } catch (IOException e) {
            return 0; // the thread has ended
        }
    }

    private static Result run(Subject subject, LongConsumer processor, long first, int records, int perCommit) {
        long cpu = cpuNanos();
        long maxPause = 0;
        long before = System.nanoTime();
        for (long offset = first; offset < first + records; offset++) {
            processor.accept(1_800_000_000_000L + offset);
            if (offset % perCommit == 0) {
                Map<TopicPartition, Long> offsets = Map.of(CHANGELOG, offset);
                subject.opened.forEach(store -> store.commit(offsets));
            }
            long now = System.nanoTime();
            maxPause = Math.max(maxPause, now - before);
            before = now;
        }
        return new Result((cpuNanos() - cpu) / 1e3 / records, maxPause / 1e6);
    }

    /** Prints a table in Markdown. */
    public static void main(String[] args) throws Exception {
        if (List.of(args).equals(List.of("recovery"))) {
            RecoveryBench.run();
            return;
        }
        Map<String, Workload> workloads = workloads();
        workloads.keySet().removeIf(name -> args.length > 1 && !name.contains(args[1]));
        if (args.length > 2 || workloads.isEmpty() || (args.length > 0 && !args[0].matches("[1-9]\\d{0,8}"))) {
            System.err.println("usage: ./bench kafka [recovery | RECORDS [WORKLOAD]], with one of "
                    + workloads().keySet());
            System.exit(2);
        }
        int records = args.length > 0 ? Integer.parseInt(args[0]) : 500_000;
        System.out.println("| Workload | RocksDB, CPU us | Stave, CPU us | Ratio | Stave with transactions, CPU us"
                + " | RocksDB, pause ms | Stave, pause ms |");
        System.out.println("|---|--:|--:|--:|--:|--:|--:|");
        for (Map.Entry<String, Workload> entry : workloads.entrySet()) {
            Map<Variant, Result> results = medians(entry.getValue(), records);
            Result rocksDb = results.get(Variant.ROCKS_DB);
            Result stave = results.get(Variant.STAVE);
            System.out.printf(
                    Locale.ROOT,
                    "| %s | %.1f | %.1f | %.2f | %.1f | %.0f | %.0f |%n",
                    entry.getKey(),
                    rocksDb.cpuMicros(),
                    stave.cpuMicros(),
                    stave.cpuMicros() / rocksDb.cpuMicros(),
                    results.get(Variant.STAVE_TRANSACTIONAL).cpuMicros(),
                    rocksDb.maxPauseMillis(),
                    stave.maxPauseMillis());
        }
    }

    /** Alternates the variants, and returns the round with the median CPU time of each. */
    private static Map<Variant, Result> medians(Workload workload, int records) throws IOException {
        Result[][] results = new Result[Variant.values().length][ROUNDS];
        for (int round = 0; round < ROUNDS; round++) {
            for (Variant variant : Variant.values()) {
                results[variant.ordinal()][round] = measure(workload, variant, records);
            }
        }
        Map<Variant, Result> medians = new EnumMap<>(Variant.class);
        for (Variant variant : Variant.values()) {
            Arrays.sort(results[variant.ordinal()], Comparator.comparingDouble(Result::cpuMicros));
            medians.put(variant, results[variant.ordinal()][ROUNDS / 2]);
        }
        return medians;
    }
}
