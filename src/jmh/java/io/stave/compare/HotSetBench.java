package io.stave.compare;

import io.stave.compare.Launcher.Ended;
import io.stave.compare.peer.Peer;
import io.stave.compare.peer.Peers;
import io.stave.compare.peer.Settings;
import io.stave.compare.peer.Settings.Cache;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.work.Directories;
import io.stave.compare.work.HotSetSteps;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;

/**
 * {@code ./bench hot-set}: skewed gets on more data than memory, with and without a cache. Each variant runs
 * {@link HotSetSteps} in a fresh JVM under a memory limit, starting with a cold page cache. Needs root.
 */
final class HotSetBench {
    private static final String HEAP = "256m";

    private record Variant(String title, Peer peer, Cache cache) {}

    private static final List<Variant> VARIANTS = List.of(
            new Variant("Stave with a cache", Peers.named(Peers.STAVE), Cache.RECORDS),
            new Variant("RocksDB, row cache", Peers.named("rocksdb-tuned"), Cache.RECORDS),
            new Variant("Stave without", Peers.named(Peers.STAVE), Cache.USUAL),
            new Variant("RocksDB, block cache", Peers.named("rocksdb-tuned"), Cache.BLOCKS));

    private static final List<MedianTable.Row> ROWS = List.of(
            new MedianTable.Row("NINETY.thousands", "Nine gets in ten go to 5% of the keys", "%.0f", " k/s"),
            new MedianTable.Row("NINETY.diskReadBytes", "The same: read from disk per get", "%,.0f", " B"),
            new MedianTable.Row("NINETY.cpuMicros", "The same: CPU time per get", "%.1f", " µs"),
            new MedianTable.Row("NINETY_WITH_PUTS.thousands", "The same with 5,000 puts per second", "%.0f", " k/s"),
            new MedianTable.Row("ZIPFIAN.thousands", "Zipfian gets", "%.0f", " k/s"),
            new MedianTable.Row("UNIFORM.thousands", "Uniform gets", "%.0f", " k/s"));

    private final Arguments arguments;
    private final Path directory;
    private final long keys;
    private final int valueBytes;
    private int children;

    private HotSetBench(Arguments arguments, Path directory, long keys, int valueBytes) {
        this.arguments = arguments;
        this.directory = directory;
        this.keys = keys;
        this.valueBytes = valueBytes;
    }

    static void run(Arguments arguments) throws Exception {
        Path directory = ApplicationBench.prepare(arguments, "hot-set-");
        try (MemoryCgroup cgroup = MemoryCgroup.create(arguments.memoryMebibytes() << 20)) {
            for (long keys : arguments.keys()) {
                for (int valueBytes : arguments.values()) {
                    new HotSetBench(arguments, directory, keys, valueBytes).measure(cgroup);
                }
            }
        }
    }

    private void measure(MemoryCgroup cgroup) throws IOException, InterruptedException {
        List<Variant> variants = new ArrayList<>(VARIANTS);
        variants.removeIf(variant ->
                arguments.peers().stream().noneMatch(peer -> peer.name().equals(variant.peer.name())));
        MedianTable table =
                new MedianTable(variants.stream().map(Variant::title).toList());
        for (Peer peer : arguments.peers()) {
            runChild(peer, Cache.USUAL, 0, null);
        }
        for (int round = 0; round < arguments.rounds(); round++) {
            for (Variant variant : variants) {
                MemoryCgroup.evict(directory.resolve(variant.peer.name()));
                Ended ended = runChild(variant.peer, variant.cache, arguments.seconds(), cgroup);
                System.err.println(variant.title + " " + ended.figures());
                ended.figures().forEach((name, value) -> table.add(variant.title, name, value));
            }
            Collections.reverse(variants);
        }
        for (Peer peer : arguments.peers()) {
            Directories.delete(directory.resolve(peer.name()));
        }
        table.print(String.format(Locale.ROOT, "%,d values of %,d bytes", keys, valueBytes), ROWS);
    }

    private Ended runChild(Peer peer, Cache cache, double seconds, MemoryCgroup cgroup)
            throws IOException, InterruptedException {
        Settings settings = HotSetSteps.settings(keys, valueBytes, arguments.memoryMebibytes() << 20, cache);
        Ended ended = new Launcher(arguments, directory.resolve("errors"))
                .run(
                        HotSetSteps.class,
                        HEAP,
                        HotSetSteps.arguments(peer, directory.resolve(peer.name()), settings, seconds, children++),
                        cgroup);
        if (ended.status() != Status.OK) {
            throw new IOException(peer.name() + " failed: " + ended.reason());
        }
        return ended;
    }
}
