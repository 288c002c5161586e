package io.stave.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.FunctionTimer;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.TimeGauge;
import io.stave.Distribution;
import io.stave.Stats;
import io.stave.StoreHealth;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;

/**
 * Registers and tracks the meters of one store. Once the store is closed, gauges report NaN and counters keep their
 * last value.
 */
final class MeterList {

    private static final double NANOS_PER_SECOND = TimeUnit.SECONDS.toNanos(1);

    private final MeterRegistry registry;
    private final StatsCache statsCache;
    private final Tags tags;
    private final List<Meter> meters = new ArrayList<>();

    MeterList(MeterRegistry registry, StatsCache cache, Tags tags) {
        this.registry = registry;
        this.statsCache = cache;
        this.tags = tags;
    }

    List<Meter> meters() {
        return meters;
    }

    /**
     * Registers a meter, replacing any with the same name and tags. The registry would otherwise keep the old meter,
     * which reads the store instance from before a reopen.
     */
    private void register(Meter.Type type, String name, Tags how, Function<MeterRegistry, Meter> builder) {
        Meter unused = registry.removeByPreFilterId(new Meter.Id(name, how, null, null, type));
        meters.add(builder.apply(registry));
    }

    void gauge(String name, String unit, String description, ToDoubleFunction<Stats> value) {
        rawGauge(name, unit, description, ifLive(value));
    }

    void healthGauge(String name, String unit, String description, ToDoubleFunction<StoreHealth> value) {
        rawGauge(name, unit, description, taken -> {
            StoreHealth health = taken.health();
            return health == null ? Double.NaN : value.applyAsDouble(health);
        });
    }

    /** Registers a gauge that also has a value for a closed store. */
    void rawGauge(String name, String unit, String description, ToDoubleFunction<StatsCache.StatsSample> value) {
        rawGauge(name, unit, description, tags, value);
    }

    private void rawGauge(
            String name, String unit, String description, Tags how, ToDoubleFunction<StatsCache.StatsSample> value) {
        // Gauges hold their source weakly by default, and the registry may be its only owner.
        Gauge.Builder<?> gauge = Gauge.builder(name, statsCache, latest -> value.applyAsDouble(latest.get()))
                .baseUnit(unit.isEmpty() ? null : unit)
                .description(description)
                .tags(how)
                .strongReference(true);
        register(Meter.Type.GAUGE, name, how, gauge::register);
    }

    /** Registers a gauge of nanoseconds, which is reported in the registry's time unit. */
    void timeGauge(String name, String description, ToDoubleFunction<Stats> nanos) {
        timeGauge(name, description, tags, nanos);
    }

    private void timeGauge(String name, String description, Tags how, ToDoubleFunction<Stats> nanos) {
        ToDoubleFunction<StatsCache.StatsSample> value = ifLive(nanos);
        TimeGauge.Builder<?> gauge = TimeGauge.builder(
                        name, statsCache, TimeUnit.NANOSECONDS, latest -> value.applyAsDouble(latest.get()))
                .description(description)
                .tags(how)
                .strongReference(true);
        register(Meter.Type.GAUGE, name, how, gauge::register);
    }

    void counter(String name, String unit, String description, ToDoubleFunction<Stats> total, String... more) {
        Tags how = tags.and(more);
        FunctionCounter.Builder<?> counter = FunctionCounter.builder(
                        name, statsCache, latest -> lastKnown(latest, total))
                .baseUnit(unit)
                .description(description)
                .tags(how);
        register(Meter.Type.COUNTER, name, how, counter::register);
    }

    /** Registers a counter of seconds from a total in nanoseconds. */
    void secondsCounter(String name, String description, ToLongFunction<Stats> nanos) {
        counter(name, "seconds", description, stats -> nanos.applyAsLong(stats) / NANOS_PER_SECOND);
    }

    /** Registers a timer with count and sum, plus gauges for the percentiles and the maximum since the open. */
    void timer(String name, String description, Function<Stats, Distribution> nanos) {
        FunctionTimer.Builder<?> timer = FunctionTimer.builder(
                        name,
                        statsCache,
                        latest -> (long)
                                lastKnown(latest, stats -> nanos.apply(stats).count()),
                        latest -> lastKnown(latest, stats -> sum(nanos.apply(stats))),
                        TimeUnit.NANOSECONDS)
                .description(description)
                .tags(tags);
        register(Meter.Type.TIMER, name, tags, timer::register);
        String each = description + ", since the store was opened; overestimates by at most 12.5%";
        timeGauge(name + ".percentile", "Percentile of: " + each, tags.and("phi", "0.5"), stats -> nanos.apply(stats)
                .median());
        timeGauge(name + ".percentile", "Percentile of: " + each, tags.and("phi", "0.99"), stats -> nanos.apply(stats)
                .p99());
        timeGauge(name + ".max", "Maximum of: " + each, tags, stats -> nanos.apply(stats)
                .max());
    }

    /** Registers percentile and maximum gauges for a distribution that is not a duration. */
    void percentiles(String name, String unit, String description, Function<Stats, Distribution> of) {
        String each = description + ", since the store was opened; overestimates by at most 12.5%";
        percentile(name, unit, each, "0.5", stats -> of.apply(stats).median());
        percentile(name, unit, each, "0.99", stats -> of.apply(stats).p99());
        gauge(name + ".max", unit, "Maximum of: " + each, stats -> of.apply(stats)
                .max());
    }

    private void percentile(String name, String unit, String each, String phi, ToDoubleFunction<Stats> value) {
        rawGauge(name + ".percentile", unit, "Percentile of: " + each, tags.and("phi", phi), ifLive(value));
    }

    /** Returns the sum of all values, derived from the exact mean. */
    static double sum(Distribution of) {
        return of.mean() * of.count();
    }

    private static ToDoubleFunction<StatsCache.StatsSample> ifLive(ToDoubleFunction<Stats> value) {
        return taken -> {
            Stats stats = taken.stats();
            return taken.live() && stats != null ? value.applyAsDouble(stats) : Double.NaN;
        };
    }

    private static double lastKnown(StatsCache cache, ToDoubleFunction<Stats> value) {
        Stats stats = cache.get().stats();
        return stats == null ? 0 : value.applyAsDouble(stats);
    }
}
