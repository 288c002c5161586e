package io.stave.compare;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.Compression;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.CompressionType;
import org.rocksdb.LRUCache;
import org.rocksdb.RocksDB;

/**
 * Compares the disk use and random gets of Stave and RocksDB with zstd, on Debian's package index as JSON.
 *
 * <pre>
 *   apt-cache dumpavail | ./bench compression EMPTY_DIRECTORY
 * </pre>
 *
 * <p>All files are in the page cache, and one thread reads. RocksDB runs twice: with its default block cache of 32 MiB,
 * and with one that holds all data decompressed. The stores take turns, and the median of their turns is reported.
 * {@link CompressionCacheBench} then reads the same documents with a limited page cache.
 */
public final class CompressionBench {

    private static final Set<String> CHECKSUM_FIELDS = Set.of("MD5sum", "SHA1", "SHA256", "SHA512", "Description-md5");
    private static final int TURNS = 7;
    private static final int GETS_PER_TURN = 200_000;

    private final Path root;
    private final List<byte[]> keys = new ArrayList<>();
    private final List<byte[]> values = new ArrayList<>();
    private final List<Subject> subjects = new ArrayList<>();

    private interface Getter {
        byte[] get(byte[] key) throws Exception;
    }

    private record Subject(String name, long diskBytes, Getter getter, AutoCloseable store, List<Double> rates) {}

    private CompressionBench(Path root) {
        this.root = root;
    }

    public static void main(String[] arguments) throws Exception {
        CompressionBench bench = new CompressionBench(Files.createDirectories(Path.of(arguments[0])));
        bench.readPackages(new BufferedReader(new InputStreamReader(System.in, UTF_8)));
        bench.addStave(Compression.NONE);
        bench.addStave(Compression.ZSTD);
        bench.addRocksDb(32);
        bench.addRocksDb(256);
        bench.run();
        CompressionCacheBench.run(bench.root, bench.values);
    }

    private void readPackages(BufferedReader in) throws IOException {
        Map<String, String> fields = new LinkedHashMap<>();
        String field = "";
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            if (line.startsWith(" ")) {
                fields.merge(field, line, String::concat);
            } else if (!line.isEmpty()) {
                field = line.substring(0, line.indexOf(':'));
                fields.put(field, line.substring(field.length() + 1).strip());
            } else if (!fields.isEmpty()) {
                keys.add((fields.get("Package") + ":" + fields.get("Architecture")).getBytes(UTF_8));
                values.add(fields.entrySet().stream()
                        .filter(entry -> !CHECKSUM_FIELDS.contains(entry.getKey()))
                        .map(entry -> quote(entry.getKey()) + ":" + quote(entry.getValue()))
                        .collect(Collectors.joining(",", "{", "}"))
                        .getBytes(UTF_8));
                fields.clear();
            }
        }
    }

    private static String quote(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }

    private void addStave(Compression compression) throws IOException {
        Path path = root.resolve("stave-" + compression);
        Options options = Options.defaults()
                .durability(Durability.OS)
                .mergePolicy(MergePolicy.manual())
                .compression(compression);
        try (Stave store = Stave.open(path, options)) {
            for (int i = 0; i < keys.size(); i++) {
                store.put(keys.get(i), values.get(i));
            }
            System.out.println("merge with " + compression + ": "
                    + store.merge().duration().toMillis() + " ms");
        }
        long bytes = diskBytes(path, ".*");
        Stave store = Stave.open(path, options);
        subjects.add(new Subject("Stave, " + compression, bytes, store::get, store, new ArrayList<>()));
    }

    private void addRocksDb(long cacheMiB) throws Exception {
        RocksDB.loadLibrary();
        Path path = root.resolve("rocksdb-" + cacheMiB);
        org.rocksdb.Options options = new org.rocksdb.Options()
                .setCreateIfMissing(true)
                .setCompressionType(CompressionType.ZSTD_COMPRESSION)
                .setTableFormatConfig(new BlockBasedTableConfig()
                        .setBlockCache(new LRUCache(cacheMiB << 20))
                        .setFilterPolicy(new BloomFilter(10)));
        RocksDB store = RocksDB.open(options, path.toString());
        for (int i = 0; i < keys.size(); i++) {
            store.put(keys.get(i), values.get(i));
        }
        store.compactRange();
        String name = "RocksDB, zstd, " + cacheMiB + " MiB cache";
        subjects.add(new Subject(name, diskBytes(path, ".*\\.sst"), store::get, store, new ArrayList<>()));
    }

    private static long diskBytes(Path directory, String pattern) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().matches(pattern))
                    .mapToLong(file -> file.toFile().length())
                    .sum();
        }
    }

    private void run() throws Exception {
        long raw = Stream.concat(keys.stream(), values.stream())
                .mapToLong(bytes -> bytes.length)
                .sum();
        System.out.printf(Locale.ROOT, "%,d documents, %,d bytes of keys and values%n", keys.size(), raw);
        for (int turn = 0; turn < TURNS; turn++) {
            for (Subject subject : subjects) {
                subject.rates.add(getsPerSecond(subject.getter, new SplittableRandom(turn)));
            }
        }
        for (Subject subject : subjects) {
            subject.rates.sort(null);
            System.out.printf(
                    Locale.ROOT,
                    "%-30s %.3f of the raw size %,10.0f gets/s%n",
                    subject.name,
                    (double) subject.diskBytes / raw,
                    subject.rates.get(TURNS / 2));
            subject.store.close();
        }
    }

    private double getsPerSecond(Getter getter, SplittableRandom random) throws Exception {
        long started = System.nanoTime();
        for (int i = 0; i < GETS_PER_TURN; i++) {
            int index = random.nextInt(keys.size());
            if (getter.get(keys.get(index)).length != values.get(index).length) {
                throw new IllegalStateException("wrong value for " + new String(keys.get(index), UTF_8));
            }
        }
        return GETS_PER_TURN * 1e9 / (System.nanoTime() - started);
    }
}
