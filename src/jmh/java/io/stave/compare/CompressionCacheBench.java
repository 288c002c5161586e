package io.stave.compare;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.stave.Compression;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.compare.work.ProcessStats;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/**
 * Measures random gets from a store that fits into a limited page cache only when it is compressed.
 *
 * <p>The reader is a child JVM in a memory cgroup, which the benchmark creates and removes. Where it cannot create one,
 * it says so and skips the measurement.
 */
public final class CompressionCacheBench {

    private static final long LIMIT_MIB = 256;

    /** Each value is compressed on its own, so repeating the documents does not improve the ratio. */
    private static final int COPIES = 8;

    private static final long TURN_NANOS = TimeUnit.SECONDS.toNanos(5);
    private static final Options OPTIONS =
            Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());

    private CompressionCacheBench() {}

    static void run(Path root, List<byte[]> documents) throws IOException, InterruptedException {
        MemoryCgroup cgroup;
        try {
            cgroup = MemoryCgroup.create(LIMIT_MIB << 20);
        } catch (IOException e) {
            System.out.println("limited page cache: SKIPPED, cannot create a memory cgroup: " + e);
            return;
        }
        try {
            int keys = COPIES * documents.size();
            System.out.printf(Locale.ROOT, "%,d documents, %d MiB for the JVM and the page cache%n", keys, LIMIT_MIB);
            Path path = root.resolve("stave-limited");
            try (Stave store = Stave.open(path, OPTIONS)) {
                for (int i = 0; i < keys; i++) {
                    store.put(key(i), documents.get(i % documents.size()));
                }
            }
            for (Compression compression : Compression.values()) {
                try (Stave store = Stave.open(path, OPTIONS.compression(compression))) {
                    store.merge();
                }
                System.out.printf(
                        Locale.ROOT, "%-12s %4d MiB on disk ", "Stave, " + compression, MemoryCgroup.evict(path) >> 20);
                execute(cgroup.wrap(List.of(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "--enable-native-access=ALL-UNNAMED",
                        "-Xmx32m",
                        "-XX:+UseSerialGC",
                        "-cp",
                        System.getProperty("java.class.path"),
                        CompressionCacheBench.class.getName(),
                        path.toString(),
                        Integer.toString(keys))));
            }
        } finally {
            cgroup.close();
        }
    }

    private static void execute(List<String> command) throws IOException, InterruptedException {
        int code = new ProcessBuilder(command).inheritIO().start().waitFor();
        if (code != 0) {
            throw new IOException("the reader exited with " + code);
        }
    }

    private static byte[] key(int index) {
        return ("document-" + index).getBytes(US_ASCII);
    }

    /** The reader. Its arguments are the store and the number of keys. */
    public static void main(String[] arguments) throws IOException {
        int keys = Integer.parseInt(arguments[1]);
        try (Stave store = Stave.open(Path.of(arguments[0]), OPTIONS)) {
            for (int i = 0; i < keys; i++) {
                get(store, i);
            }
            SplittableRandom random = new SplittableRandom(1);
            turn(store, keys, random); // warm-up
            long before = ProcessStats.readBytes();
            long gets = turn(store, keys, random);
            System.out.printf(
                    Locale.ROOT,
                    "%,10.0f gets/s %,8d bytes read from disk per get%n",
                    gets * 1e9 / TURN_NANOS,
                    (ProcessStats.readBytes() - before) / gets);
        }
    }

    /** Reads at random for one turn, and returns the number of gets. */
    private static long turn(Stave store, int keys, SplittableRandom random) {
        long gets = 0;
        for (long started = System.nanoTime(); System.nanoTime() - started < TURN_NANOS; gets++) {
            get(store, random.nextInt(keys));
        }
        return gets;
    }

    private static void get(Stave store, int index) {
        if (store.get(key(index)) == null) {
            throw new IllegalStateException("document " + index + " is missing");
        }
    }
}
