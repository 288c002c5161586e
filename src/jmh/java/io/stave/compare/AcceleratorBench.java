package io.stave.compare;

import io.stave.CheckpointOptions;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.compare.result.Spread;
import io.stave.compare.work.Directories;
import io.stave.engine.Engine;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.IndexMemory;
import io.stave.engine.common.IndexSettings;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Measures each accelerator of the engine off and on, in alternating turns of one JVM. */
final class AcceleratorBench {

    private static final int KEYS = 500_000;
    private static final int TURNS = 5;
    private static final long TURN_NANOS = 200_000_000;
    private static final int OFF = Integer.MAX_VALUE;
    private static final IndexSettings ON = IndexSettings.DEFAULT;
    private static final Options OPTIONS =
            Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());

    /** Returns the nanoseconds per operation of one turn. */
    private interface Turn {
        double run(boolean on) throws Exception;
    }

    private final Path root;
    private final Random random = new Random(1);

    private AcceleratorBench(Path root) {
        this.root = root;
    }

    public static void main(String[] args) throws Exception {
        Path root = Files.createTempDirectory(Path.of("target"), "accelerators");
        try {
            new AcceleratorBench(root).run();
        } finally {
            Directories.delete(root);
        }
    }

    private void run() throws Exception {
        load();
        IndexMemory none = new IndexMemory(0);
        IndexSettings noIndex = settings(none, OFF, ON.viewSeeks(), ON.deadEntries(), true);
        steady("sorted view", settings(none, OFF, OFF, ON.deadEntries(), true), noIndex, store -> scan(store, 10));
        steady("range index", noIndex, ON, store -> scan(store, 10));
        steady(
                "locations",
                settings(ON.memory(), ON.fillMisses(), ON.viewSeeks(), ON.deadEntries(), false),
                ON,
                store -> scan(store, 100));
        bulkFill();
        readAhead();
        summary();
        deadRanges();
        mappedAppends();
    }

    private static IndexSettings settings(
            IndexMemory memory, int fillMisses, int viewSeeks, int deadEntries, boolean locations) {
        return new IndexSettings(memory, ON.leafKeys(), ON.clock(), fillMisses, viewSeeks, deadEntries, locations);
    }

    /** Creates two equal stores, each of whose segments has keys from the whole range. */
    private void load() {
        try (Stave store = Stave.open(path(false), OPTIONS.segmentLength(2 << 20))) {
            for (long i = 0; i < KEYS; i++) {
                store.put(Codec.LONG.encode(i * 7919 % KEYS), new byte[200]);
            }
            store.checkpoint(path(true), CheckpointOptions.defaults().link(false));
        }
    }

    private Path path(boolean on) {
        return root.resolve(on ? "on" : "off");
    }

    private Stave open(boolean on, IndexSettings settings) throws IOException {
        Stave store = Engine.open(RealDirectory.open(path(on)), OPTIONS, EngineSettings.DEFAULT.withIndex(settings));
        store.stats(); // waits for the keydir
        return store;
    }

    private byte[] anyKey() {
        return Codec.LONG.encode((long) random.nextInt(KEYS - 100));
    }

    private void scan(Stave store, int length) {
        check(store.range(anyKey(), null).first(length).size() == length);
    }

    private void steady(String name, IndexSettings without, IndexSettings with, Consumer<Stave> operation)
            throws Exception {
        try (Stave slow = open(false, without);
                Stave fast = open(true, with)) {
            compare(name, 20, on -> repeat(() -> operation.accept(on ? fast : slow)));
        }
    }

    private void bulkFill() throws Exception {
        IndexSettings single = settings(ON.memory(), OFF, ON.viewSeeks(), ON.deadEntries(), true);
        compare("bulk fills", 1, on -> {
            try (Stave store = open(on, on ? ON : single)) {
                return time(20_000, () -> scan(store, 10));
            }
        });
    }

    private void readAhead() throws Exception {
        compare("read-ahead", 1, on -> {
            for (Path file : Directories.files(path(true))) {
                Directories.evict(file);
            }
            try (Stave store = open(true, ON)) {
                return time(20, () -> get(store, on));
            }
        });
    }

    private void get(Stave store, boolean together) {
        List<byte[]> keys = Stream.generate(this::anyKey).limit(100).toList();
        check(!(together ? store.getAll(keys) : keys.stream().map(store::get).toList()).contains(null));
    }

    private void summary() throws Exception {
        compare("SUMMARY", 1, on -> {
            Files.deleteIfExists(path(false).resolve(Summary.NAME));
            try (Stave store = open(on, ON)) {
                return time(1, () -> check(store.range(null, null).count() == KEYS));
            }
        });
    }

    private void deadRanges() throws Exception {
        byte[] head = Codec.LONG.encode(KEYS / 10L);
        for (boolean on : List.of(false, true)) {
            try (Stave store = open(on, ON)) {
                store.deleteRange(null, head);
            }
        }
        IndexSettings without = settings(ON.memory(), ON.fillMisses(), ON.viewSeeks(), OFF, true);
        compare("dead ranges", 1, on -> {
            Files.deleteIfExists(path(on).resolve(Summary.NAME));
            try (Stave store = open(on, on ? ON : without)) {
                return time(
                        100,
                        () -> check(Arrays.equals(
                                head, store.range(null, null).first(1).get(0).key())));
            }
        });
    }

    private void mappedAppends() throws Exception {
        try (Stave slow = Engine.open(appending(false), OPTIONS, EngineSettings.DEFAULT);
                Stave fast = Engine.open(appending(true), OPTIONS, EngineSettings.DEFAULT)) {
            compare("mapped appends", 15, on -> repeat(() -> (on ? fast : slow).put(anyKey(), new byte[200])));
        }
    }

    private StoreDirectory appending(boolean mapped) throws IOException {
        StoreDirectory real = RealDirectory.open(path(mapped));
        InvocationHandler handler = (proxy, method, arguments) -> {
            try {
                Object result = method.invoke(real, arguments);
                return !mapped && result instanceof WritableFile file ? new Unmapped(file) : result;
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        };
        return (StoreDirectory)
                Proxy.newProxyInstance(getClass().getClassLoader(), new Class<?>[] {StoreDirectory.class}, handler);
    }

    /** Leaves {@code overwrite} to its default, which writes through the channel. */
    private record Unmapped(WritableFile file) implements WritableFile {

        @Override
        public String name() {
            return file.name();
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            file.write(source, position);
        }

        @Override
        public void extend(long length) throws IOException {
            file.extend(length);
        }

        @Override
        public void force() throws IOException {
            file.force();
        }

        @Override
        public void writeBack(long position, long length) throws IOException {
            file.writeBack(position, length);
        }

        @Override
        public void close() throws IOException {
            file.close();
        }
    }

    private static double time(int count, Runnable operation) {
        long start = System.nanoTime();
        for (int i = 0; i < count; i++) {
            operation.run();
        }
        return (double) (System.nanoTime() - start) / count;
    }

    private static double repeat(Runnable operation) {
        long start = System.nanoTime();
        long count = 0;
        for (; System.nanoTime() - start < TURN_NANOS; count++) {
            operation.run();
        }
        return (double) (System.nanoTime() - start) / count;
    }

    private static void compare(String name, int warmUps, Turn turn) throws Exception {
        List<Double> gains = new ArrayList<>();
        for (int i = 0; i < warmUps + TURNS; i++) {
            gains.add(turn.run(false) / turn.run(true));
        }
        Spread gain = Spread.of(gains.subList(warmUps, gains.size()));
        System.out.printf(
                Locale.ROOT, "%s: %.2f times as fast (%.2f to %.2f)%n", name, gain.median(), gain.min(), gain.max());
    }

    private static void check(boolean holds) {
        if (!holds) {
            throw new IllegalStateException("wrong result");
        }
    }
}
