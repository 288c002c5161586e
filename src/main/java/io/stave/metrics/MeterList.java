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
import io.stave.internal.Records;
import io.stave.internal.Statistic;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;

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

    /** Registers the meter of each {@link Statistic} in a part of the statistics, and in the records inside it. */
    void declaredBy(Class<?> type, Function<Stats, Object> part) {
        for (Method accessor : type.getMethods()) {
            Function<Stats, Object> value = stats -> Objects.requireNonNull(Records.get(accessor, part.apply(stats)));
            Statistic declared = accessor.getAnnotation(Statistic.class);
            if (declared != null && !declared.meter().isEmpty()) {
                add(declared, stats -> number(value.apply(stats)));
            } else if (accessor.getReturnType().getEnclosingClass() == Stats.class) {
                declaredBy(accessor.getReturnType(), value);
            }
        }
    }

    private static double number(Object value) {
        return value instanceof Number number ? number.doubleValue() : (Boolean) value ? 1 : 0;
    }

    private void add(Statistic declared, ToDoubleFunction<Stats> value) {
        String name = "stave." + declared.meter();
        boolean isTime = declared.unit().equals(Statistic.NANOS);
        if (declared.kind() == Statistic.Kind.COUNTER) {
            double divisor = isTime ? NANOS_PER_SECOND : 1;
            counter(
                    name,
                    isTime ? "seconds" : declared.unit(),
                    declared.help(),
                    stats -> value.applyAsDouble(stats) / divisor,
                    declared.tags());
        } else if (isTime) {
            timeGauge(name, declared.help(), tags.and(declared.tags()), value);
        } else {
            rawGauge(name, declared.unit(), declared.help(), tags.and(declared.tags()), ifLive(value));
        }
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
        timeGauge(
                name + ".percentile",
                "Percentile of: " + each,
                tags.and("phi", "0.5"),
                stats -> nanos.apply(stats).median());
        timeGauge(
                name + ".percentile",
                "Percentile of: " + each,
                tags.and("phi", "0.99"),
                stats -> nanos.apply(stats).p99());
        timeGauge(
                name + ".max",
                "Maximum of: " + each,
                tags,
                stats -> nanos.apply(stats).max());
    }

    /** Registers percentile and maximum gauges for a distribution that is not a duration. */
    void percentiles(String name, String unit, String description, Function<Stats, Distribution> of) {
        String each = description + ", since the store was opened; overestimates by at most 12.5%";
        percentile(name, unit, each, "0.5", stats -> of.apply(stats).median());
        percentile(name, unit, each, "0.99", stats -> of.apply(stats).p99());
        gauge(
                name + ".max",
                unit,
                "Maximum of: " + each,
                stats -> of.apply(stats).max());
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
