package io.stave.metrics;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.stave.Batch;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.StoreHealth;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.GateDirectory;
import io.stave.internal.Statistic;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.lang.reflect.RecordComponent;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the metrics of a store as Prometheus scrapes them. */
class StaveMetricsTest {

    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());

    @TempDir
    Path directory;

    private final AtomicLong time = new AtomicLong();
    private final AtomicInteger asked = new AtomicInteger();
    private final PrometheusMeterRegistry registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private StaveMetrics metrics(Stave store, String name) {
        return new StaveMetrics(store, name, Tags.empty(), time::get);
    }

    /**
     * Returns the samples by name and labels. Advances the time by a second first, so that nothing is cached from the
     * previous scrape.
     */
    private Map<String, Double> scrape() {
        time.addAndGet(TimeUnit.SECONDS.toNanos(1));
        Map<String, Double> samples = new HashMap<>();
        registry.scrape().lines().filter(line -> !line.startsWith("#")).forEach(line -> {
            int space = line.lastIndexOf(' ');
            samples.put(line.substring(0, space), Double.valueOf(line.substring(space + 1)));
        });
        return samples;
    }

    /** Wraps the store to count calls of {@code peekStats}. */
    private Stave counted(Stave store) {
        return (Stave) Proxy.newProxyInstance(
                Stave.class.getClassLoader(), new Class<?>[] {Stave.class}, (proxy, method, arguments) -> {
                    if (method.getName().equals("peekStats")) {
                        asked.incrementAndGet();
                    }
                    try {
                        return method.invoke(store, arguments);
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                });
    }

    private static void work(Stave store) {
        for (int i = 0; i < 100; i++) {
            store.put(bytes("key " + i % 50), new byte[1000]);
        }
        store.delete(bytes("key 0"));
        store.apply(new Batch().put(bytes("a"), bytes("1")).put(bytes("b"), bytes("2")));
        store.get(bytes("key 1"));
        store.get(bytes("key 2"));
        store.get(bytes("no such key"));
    }

    /** An inline store loads its keydir only when a caller waits for it. */
    @Test
    void scrapeNeitherWaitsForTheKeydirNorFailsWithIt() throws IOException {
        SimulatedDirectory disk = new SimulatedDirectory();
        try (Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            work(store);
            StoreInternals.saveImage(store);
        }
        GateDirectory files = new GateDirectory(new SimulatedProcess(disk));
        Stave store = Engine.open(files, OPTIONS, INLINE);
        metrics(store, "orders").bindTo(registry);
        store.get(bytes("a"));

        Map<String, Double> loading = scrape();
        assertFalse(StoreInternals.keydirLoad(store).isComplete());
        assertEquals(1, loading.get("stave_ready{store=\"orders\"}"));
        assertEquals(1, loading.get("stave_gets_operations_total{result=\"hit\",store=\"orders\"}"));

        files.fail(GateDirectory.FileOp.OPEN, GateDirectory::segment, new IOException("unreadable"));
        assertThrows(StoreIOException.class, store::stats);
        Map<String, Double> failed = scrape();
        assertEquals(1, failed.get("stave_live{store=\"orders\"}"));
        assertEquals(0, failed.get("stave_ready{store=\"orders\"}"));
        assertThrows(StoreFailedException.class, store::close);
    }

    @Test
    void scrapeReportsStoreStatistics() {
        try (Stave store = Stave.open(directory, OPTIONS)) {
            metrics(store, "orders").bindTo(registry);
            work(store);
            store.merge();
            Map<String, Double> samples = scrape();
            Stats stats = store.stats();
            StoreHealth health = store.health();

            assertEquals(51, samples.get("stave_keys{store=\"orders\"}"));
            assertEquals(102, samples.get("stave_puts_operations_total{store=\"orders\"}"));
            assertEquals(1, samples.get("stave_deletes_operations_total{store=\"orders\"}"));
            assertEquals(1, samples.get("stave_batches_operations_total{store=\"orders\"}"));
            assertEquals(2, samples.get("stave_gets_operations_total{result=\"hit\",store=\"orders\"}"));
            assertEquals(1, samples.get("stave_gets_operations_total{result=\"miss\",store=\"orders\"}"));
            assertEquals(stats.space().diskBytes(), samples.get("stave_space_disk_bytes{store=\"orders\"}"));
            assertEquals(stats.space().liveBytes(), samples.get("stave_space_live_bytes{store=\"orders\"}"));
            assertEquals(
                    stats.space().amplification(), samples.get("stave_space_amplification{store=\"orders\"}"), 1e-9);
            assertEquals(stats.keydir().bytes(), samples.get("stave_keydir_memory_bytes{store=\"orders\"}"));
            assertEquals(stats.commits().bytesWritten(), samples.get("stave_appended_bytes_total{store=\"orders\"}"));
            assertEquals(102, samples.get("stave_groups_total{store=\"orders\"}"));
            assertEquals(103, samples.get("stave_group_records_total{store=\"orders\"}"), 1e-6);
            assertEquals(2, samples.get("stave_group_max_records{store=\"orders\"}"));
            assertEquals(1, samples.get("stave_group_percentile_records{phi=\"0.99\",store=\"orders\"}"));
            assertEquals(1, samples.get("stave_merges_total{store=\"orders\"}"));
            assertEquals(0, samples.get("stave_merges_running{store=\"orders\"}"));
            assertEquals(stats.merges().bytesRead(), samples.get("stave_merge_read_bytes_total{store=\"orders\"}"));
            assertEquals(stats.segments().size(), samples.get("stave_segments{store=\"orders\"}"));
            assertEquals(0, samples.get("stave_damaged_segments{store=\"orders\"}"));
            assertEquals(1, samples.get("stave_live{store=\"orders\"}"));
            assertEquals(1, samples.get("stave_ready{store=\"orders\"}"), health::describe);
            assertTrue(samples.get("stave_disk_spare_bytes{store=\"orders\"}") > 0);
            assertTrue(samples.get("stave_disk_usable_bytes{store=\"orders\"}")
                    > samples.get("stave_disk_spare_bytes{store=\"orders\"}"));
        }
    }

    @Test
    void fsyncDistributionKeepsCountSumAndBounds() {
        try (Stave store = Stave.open(directory, OPTIONS)) {
            metrics(store, "orders").bindTo(registry);
            work(store);
            Map<String, Double> samples = scrape();
            Stats.Commits commits = store.stats().commits();
            assertTrue(commits.forces() > 0);
            assertEquals(commits.forces(), samples.get("stave_force_seconds_count{store=\"orders\"}"));
            double seconds = commits.forceNanos().mean() * commits.forces() / 1e9;
            assertEquals(seconds, samples.get("stave_force_seconds_sum{store=\"orders\"}"), 1e-9);
            assertEquals(
                    commits.forceNanos().median() / 1e9,
                    samples.get("stave_force_percentile_seconds{phi=\"0.5\",store=\"orders\"}"),
                    1e-12);
            assertEquals(
                    commits.forceNanos().p99() / 1e9,
                    samples.get("stave_force_percentile_seconds{phi=\"0.99\",store=\"orders\"}"),
                    1e-12);
            assertEquals(
                    commits.forceNanos().max() / 1e9, samples.get("stave_force_max_seconds{store=\"orders\"}"), 1e-12);
        }
    }

    @Test
    void everyMeterIsNamedTaggedAndDescribed() {
        try (Stave store = Stave.open(directory, OPTIONS)) {
            new StaveMetrics(store, "orders", Tags.of("zone", "north")).bindTo(registry);
            List<Meter> meters = registry.getMeters();
            assertTrue(meters.size() > 40, "only " + meters.size());
            Set<String> noUnit = new HashSet<>();
            for (Meter meter : meters) {
                Meter.Id id = meter.getId();
                assertTrue(id.getName().startsWith("stave."), id::toString);
                assertEquals("orders", id.getTag("store"), id::toString);
                assertEquals("north", id.getTag("zone"), id::toString);
                assertNotNull(id.getDescription(), id::toString);
                if (id.getBaseUnit() == null) {
                    noUnit.add(id.getName());
                }
            }
            assertEquals(
                    Set.of(
                            "stave.live",
                            "stave.ready",
                            "stave.writable",
                            "stave.merges.running",
                            "stave.keydir.load",
                            "stave.space.amplification",
                            "stave.write.amplification"),
                    noUnit,
                    "ratios and booleans have no unit");
        }
    }

    @Test
    void statsAreFetchedOncePerScrape() {
        try (Stave store = Stave.open(directory, OPTIONS)) {
            metrics(counted(store), "orders").bindTo(registry);
            assertEquals(0, asked.get(), "no scrape has happened yet");
            for (int i = 1; i <= 3; i++) {
                assertTrue(scrape().size() > 40);
                assertEquals(i, asked.get());
            }
            registry.scrape();
            assertEquals(3, asked.get(), "less than a second has passed");
        }
    }

    @Test
    void closedStoreReportsNotLiveAndKeepsItsCounters() {
        try (Stave store = Stave.open(directory, OPTIONS)) {
            metrics(store, "orders").bindTo(registry);
            work(store);
            assertEquals(102, scrape().get("stave_puts_operations_total{store=\"orders\"}"));
        }
        Map<String, Double> samples = scrape();
        assertEquals(0, samples.get("stave_live{store=\"orders\"}"));
        assertEquals(0, samples.get("stave_ready{store=\"orders\"}"));
        assertEquals(Double.NaN, samples.get("stave_keys{store=\"orders\"}"));
        assertEquals(Double.NaN, samples.get("stave_disk_usable_bytes{store=\"orders\"}"));
        assertEquals(102, samples.get("stave_puts_operations_total{store=\"orders\"}"));
    }

    @Test
    void storeClosedBeforeFirstScrapeHasNoValues() {
        try (Stave store = Stave.open(directory, OPTIONS)) {
            metrics(store, "orders").bindTo(registry);
        }
        Map<String, Double> samples = scrape();
        assertEquals(0, samples.get("stave_live{store=\"orders\"}"));
        assertEquals(0, samples.get("stave_puts_operations_total{store=\"orders\"}"));
    }

    /**
     * An application reopens its store and binds it under the same name. The old meters are closed before, after or
     * never.
     */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void reopenedStoreIsReportedInAnyMeterCloseOrder(boolean closedFirst) {
        StaveMetrics before;
        try (Stave store = Stave.open(directory, OPTIONS)) {
            before = metrics(store, "orders");
            before.bindTo(registry);
            work(store);
            assertEquals(51, scrape().get("stave_keys{store=\"orders\"}"));
        }
        try (Stave store = Stave.open(directory, OPTIONS)) {
            if (closedFirst) {
                before.close();
            }
            StaveMetrics after = metrics(store, "orders");
            after.bindTo(registry);
            int meters = registry.getMeters().size();
            before.close();

            Map<String, Double> samples = scrape();
            assertEquals(51, samples.get("stave_keys{store=\"orders\"}"));
            assertEquals(1, samples.get("stave_live{store=\"orders\"}"));
            assertEquals(0, samples.get("stave_puts_operations_total{store=\"orders\"}"));
            assertEquals(meters, registry.getMeters().size());
            after.close();
            assertEquals(List.of(), registry.getMeters());
        }
    }

    @Test
    void storesInOneRegistryAreIndependent() {
        try (Stave store = Stave.open(directory, OPTIONS);
                ReadOnlyStave reader = Stave.openReadOnly(directory, OPTIONS)) {
            store.put(bytes("key"), bytes("value"));
            StaveMetrics readers = new StaveMetrics(reader, "reader", Tags.empty(), time::get);
            metrics(store, "writer").bindTo(registry);
            readers.bindTo(registry);
            SimpleMeterRegistry other = new SimpleMeterRegistry();
            readers.bindTo(other);

            Map<String, Double> samples = scrape();
            assertEquals(1, samples.get("stave_keys{store=\"writer\"}"));
            assertEquals(0, samples.get("stave_keys{store=\"reader\"}"), "it was not refreshed");
            assertEquals(1, samples.get("stave_live{store=\"reader\"}"));
            assertFalse(
                    samples.containsKey("stave_ready{store=\"reader\"}"), "a read-only store has no readiness gauge");
            assertEquals(
                    0, other.get("stave.keys").tag("store", "reader").gauge().value());

            readers.close();
            samples = scrape();
            assertTrue(samples.containsKey("stave_keys{store=\"writer\"}"));
            assertTrue(samples.keySet().stream().noneMatch(name -> name.contains("reader")), samples::toString);
            assertEquals(List.of(), other.getMeters());
        }
    }

    @Test
    void everyNumberOfTheStatisticsIsDeclaredAndInTheManual() throws IOException {
        Set<String> documented = new HashSet<>();
        for (String row : Files.readAllLines(Path.of("docs/reference/METRICS.md"))) {
            String[] names = row.startsWith("| `") ? row.split("\\|")[1].split("`") : new String[0];
            for (int i = 1; i < names.length; i += 2) {
                documented.add(names[i].startsWith(".") ? names[1].split("\\.")[0] + names[i] : names[i]);
            }
        }
        List<RecordComponent> numbers = Stream.concat(Stream.of(Stats.class), Stream.of(Stats.class.getClasses()))
                .flatMap(type -> Stream.of(type.getRecordComponents()))
                .filter(component -> component.getType().isPrimitive())
                .toList();
        List<String> withoutRow = new ArrayList<>();
        for (RecordComponent number : numbers) {
            Statistic declared = number.getAccessor().getAnnotation(Statistic.class);
            assertNotNull(declared, number + " lacks @Statistic");
            if (!documented.contains(declared.meter())) {
                withoutRow.add(number.getName());
            }
        }
        assertEquals(List.of("lastVersion"), withoutRow);
    }
}
