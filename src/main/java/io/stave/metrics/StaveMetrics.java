package io.stave.metrics;

import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.BaseUnits;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.stave.DiskRoom;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.StoreClosedException;
import io.stave.StoreHealth;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/**
 * Publishes {@link StaveReader#peekStats()} and {@link Stave#health()} as Micrometer meters named {@code stave.*}.
 *
 * <pre>{@code
 * new StaveMetrics(store, "orders").bindTo(registry);
 * }</pre>
 *
 * <p>Each meter has a description, a base unit and the tag {@code store}. Meters only read counters that the store
 * maintains anyway. The store is queried on the scraping thread, at most once per second regardless of how many meters
 * are read.
 *
 * <p><b>Counters</b> are totals since the store was opened, and reset on the next open. <b>Distributions</b> are
 * published as a count and an exact sum, from which rates and means over any period can be derived, plus gauges for the
 * median, 99th percentile and maximum. Those gauges cover the whole time since the open and cannot be aggregated across
 * stores.
 *
 * <p><b>After the store is closed,</b> {@code stave.live} and {@code stave.ready} are 0, counters keep their last
 * value, and gauges of statistics are NaN. Registered meters keep the store object reachable until {@link #close()}
 * removes them. Binding a reopened store under the same name replaces the earlier meters, regardless of whether or when
 * their binder is closed.
 *
 * <p>Requires {@code io.micrometer:micrometer-core} 1.15 or later, which the application must provide. Thread-safe.
 *
 * @since 0.1
 */
public final class StaveMetrics implements MeterBinder, AutoCloseable {

    /** Serializes registration and removal across instances, which may use the same meter names in one registry. */
    private static final ReentrantLock REGISTRATION_LOCK = new ReentrantLock();

    private final StatsCache statsCache;
    private final boolean writable;
    private final Tags tags;

    // Guarded by REGISTRATION_LOCK.
    private final List<Registered> registered = new ArrayList<>();

    private record Registered(MeterRegistry registry, List<Meter> meters) {

        /**
         * Removes only the meters that are still registered. A registry removes by name and tags, which would also hit
         * their replacements.
         */
        void remove() {
            Set<Meter> present = Collections.newSetFromMap(new IdentityHashMap<>());
            present.addAll(registry.getMeters());
            meters.stream().filter(present::contains).forEach(registry::remove);
        }
    }

    /**
     * Creates a binder for a writable or read-only store. For a read-only store, write metrics are 0.
     *
     * @param store the store, which the caller remains responsible for closing
     * @param name the value of the {@code store} tag, which distinguishes stores in one registry
     */
    public StaveMetrics(StaveReader store, String name) {
        this(store, name, Tags.empty());
    }

    /**
     * Creates a binder with additional tags.
     *
     * @param store the store, which the caller remains responsible for closing
     * @param name the value of the {@code store} tag, which distinguishes stores in one registry
     * @param more tags to add to every meter
     */
    public StaveMetrics(StaveReader store, String name, Iterable<Tag> more) {
        this(store, name, more, System::nanoTime);
    }

    /**
     * Creates a binder for several stores whose statistics the caller aggregates.
     *
     * @param stats supplies the combined statistics, or null if no store is open
     * @param health supplies the combined health
     * @param name the value of the {@code store} tag
     * @since 0.2
     */
    public StaveMetrics(Supplier<@Nullable Stats> stats, Supplier<StoreHealth> health, String name) {
        this.statsCache = new StatsCache(
                Objects.requireNonNull(stats, "stats"), Objects.requireNonNull(health, "health"), System::nanoTime);
        this.writable = true;
        this.tags = Tags.of("store", Objects.requireNonNull(name, "name"));
    }

    StaveMetrics(StaveReader store, String name, Iterable<Tag> more, LongSupplier nanos) {
        Objects.requireNonNull(store, "store");
        this.writable = store instanceof Stave;
        this.statsCache =
                new StatsCache(() -> statsIfOpen(store), store instanceof Stave writer ? writer::health : null, nanos);
        this.tags = Tags.of(more).and("store", Objects.requireNonNull(name, "name"));
    }

    private static @Nullable Stats statsIfOpen(StaveReader store) {
        try {
            return store.peekStats();
        } catch (StoreClosedException e) {
            return null;
        }
    }

    /**
     * Registers the meters, replacing any with the same names and tags. May be called for several registries.
     *
     * @param registry the registry to add them to
     */
    @Override
    public void bindTo(MeterRegistry registry) {
        REGISTRATION_LOCK.lock();
        try {
            MeterList list = new MeterList(registry, statsCache, tags);
            list.declaredBy(Stats.class, stats -> stats);
            listsAndDistributions(list);
            state(list);
            if (writable) {
                health(list);
            }
            registered.add(new Registered(registry, list.meters()));
        } finally {
            REGISTRATION_LOCK.unlock();
        }
    }

    /** Removes the meters from all registries. Does not close the store. */
    @Override
    public void close() {
        REGISTRATION_LOCK.lock();
        try {
            registered.forEach(Registered::remove);
            registered.clear();
        } finally {
            REGISTRATION_LOCK.unlock();
        }
    }

    /** The meters of the components that are not numbers. */
    private static void listsAndDistributions(MeterList list) {
        list.gauge(
                "stave.segments",
                "segments",
                "Live segments",
                stats -> stats.segments().size());
        list.counter(
                "stave.group.records",
                "records",
                "Records committed in groups",
                stats -> MeterList.sum(stats.commits().groupRecords()));
        list.percentiles(
                "stave.group",
                "records",
                "records per group",
                stats -> stats.commits().groupRecords());
        list.timer(
                "stave.force",
                "Latency of segment fsyncs",
                stats -> stats.commits().forceNanos());
    }

    private static void state(MeterList list) {
        list.rawGauge("stave.live", "", "Whether the store is open, 0 or 1", taken -> isOpen(taken) ? 1 : 0);
        list.timeGauge(
                "stave.recovery.duration",
                "How long the open took",
                stats -> stats.recovery().duration().toNanos());
        list.gauge(
                "stave.recovery.cuts",
                "segments",
                "Torn tails truncated during recovery",
                stats -> stats.recovery().cuts().size());
    }

    /** For several stores, whether all of them are open. */
    private static boolean isOpen(StatsCache.StatsSample taken) {
        StoreHealth health = taken.health();
        return taken.live() && (health == null || health.live());
    }

    private static void health(MeterList list) {
        list.healthGauge(
                "stave.ready",
                "",
                "Whether the store is ready for writes, 0 or 1: writable, disk headroom, last fsync succeeded",
                health -> health.ready() ? 1 : 0);
        list.healthGauge(
                "stave.writable", "", "Whether writes are accepted, 0 or 1", health -> health.writable() ? 1 : 0);
        list.healthGauge(
                "stave.disk.usable",
                BaseUnits.BYTES,
                "Bytes free on the disk",
                health -> room(health, DiskRoom::usableBytes));
        list.healthGauge(
                "stave.disk.spare",
                BaseUnits.BYTES,
                "Bytes available to puts before they are rejected",
                health -> room(health, DiskRoom::spareBytes));
    }

    private static double room(StoreHealth health, ToDoubleFunction<DiskRoom> bytes) {
        DiskRoom room = health.disk();
        return room == null ? Double.NaN : bytes.applyAsDouble(room);
    }
}
