package io.stave.compare.report;

import io.stave.compare.peer.WriteMethod;
import io.stave.compare.work.LongRunWorkload;
import io.stave.compare.work.Phase;
import io.stave.compare.work.PhasedWorkload;
import io.stave.compare.work.Results;
import io.stave.compare.work.Workload;
import io.stave.compare.work.Workloads;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * A table row: one result of one workload with one write method. Stores are compared only within a row, so single puts
 * are never compared with batches.
 *
 * @param work the workload
 * @param subject the title of the workload or phase
 * @param way the write method
 * @param figure the result's name in a measurement
 * @param label what distinguishes the row from the workload's other rows; empty for the rate
 * @param unit the unit
 * @param kind where and how it is shown
 */
record Metric(Workload work, String subject, WriteMethod way, String figure, String label, Unit unit, Kind kind) {
    enum Kind {
        /** On the summary page. */
        HEADLINE,
        /** On the page with the other results. */
        DETAIL,
        /** A detail that explains other results, and has no ratio. */
        CONTEXT
    }

    private static final Set<String> HEADLINE_RATES =
            Set.of("load", "overwrite", "get-1", "get-2", "ycsb-a", "ycsb-b", "durable-1", "durable-16", "durable-64");

    /** The order of the tables, by prefix of the workload's name. */
    private static final List<String> GROUPS =
            List.of("load", "overwrite", "get", "miss", "range", "ycsb", "durable", "reopen");

    static final List<Metric> ALL = all();

    private static List<Metric> all() {
        List<Metric> all = new ArrayList<>();
        for (String group : GROUPS) {
            for (Workload work : Workloads.all()) {
                if (work.name().startsWith(group)) {
                    for (WriteMethod way : WriteMethod.values()) {
                        all.addAll(of(
                                group, new Metric(work, work.title(), way, Results.RATE, "", Unit.RATE, Kind.DETAIL)));
                    }
                }
            }
        }
        Metric maximum = longRun(Results.RATE);
        all.add(maximum);
        all.add(maximum.with("diskPeakBytes", "peak disk use", Unit.BYTES, Kind.HEADLINE));
        all.add(new Metric(
                Workloads.LONG_RUN,
                "Overwrites per key in the whole run",
                WriteMethod.PUT,
                LongRunWorkload.PUTS_PER_KEY,
                "",
                Unit.NUMBER,
                Kind.CONTEXT));
        LongRunWorkload.STAGES.stream().skip(1).forEach(stage -> all.addAll(latencies(stage)));
        for (PhasedWorkload work : PhasedWorkload.ALL) {
            work.phases().forEach(phase -> all.addAll(of(work, phase)));
        }
        all.addAll(warmUps(all));
        return List.copyOf(all);
    }

    /** One for each workload with a rate on the summary page. The phases of a workload warm up together. */
    private static List<Metric> warmUps(List<Metric> metrics) {
        Map<Workload, Metric> warmUps = new LinkedHashMap<>();
        for (Metric rate : metrics) {
            if (rate.kind == Kind.HEADLINE && rate.unit == Unit.RATE) {
                boolean shared = rate.work instanceof PhasedWorkload phased
                        && phased.phases().size() > 1;
                String label = shared ? "warm-up, with the other phases" : "warm-up";
                warmUps.putIfAbsent(
                        rate.work, rate.with(Results.WARM_UP_SECONDS, label, Unit.PLAIN_SECONDS, Kind.CONTEXT));
            }
        }
        return List.copyOf(warmUps.values());
    }

    private static List<Metric> of(String group, Metric base) {
        boolean headline = HEADLINE_RATES.contains(base.work.name()) && base.way != WriteMethod.ASYNC;
        Metric rate = base.with(Results.RATE, "", Unit.RATE, headline ? Kind.HEADLINE : Kind.DETAIL);
        Metric catchUp = base.with("settleSeconds", "merges afterwards", Unit.PLAIN_SECONDS, Kind.CONTEXT);
        Metric written = base.with("writeAmplification", "write amplification", Unit.NUMBER, Kind.DETAIL);
        Metric memory = base.with("anonymousBytes", "memory", Unit.BYTES, Kind.DETAIL);
        return switch (group) {
            case "load" ->
                base.way == WriteMethod.PUT && !base.work.name().equals(Workloads.LOAD_RECYCLED)
                        ? List.of(
                                rate,
                                base.with(Results.COLD_RATE, "first puts in a cold JVM", Unit.RATE, rate.kind),
                                catchUp,
                                base.with("diskBytes", "disk use", Unit.BYTES, Kind.DETAIL),
                                written)
                        : List.of(rate, catchUp);
            case "overwrite" ->
                List.of(
                        rate,
                        base.with("diskPeakBytes", "peak disk use", Unit.BYTES, rate.kind),
                        written,
                        base.with("throttledShare", "time throttled", Unit.SHARE, Kind.CONTEXT));
            case "get" -> base.work.name().equals("get-1") ? List.of(rate, memory) : List.of(rate);
            case "durable" ->
                List.of(
                        rate,
                        base.with("putP50Micros", "median", Unit.MICROS, Kind.DETAIL),
                        base.with("putP99Micros", "p99", Unit.MICROS, Kind.DETAIL));
            case "reopen" ->
                List.of(
                        base.with("openSeconds", "", Unit.SECONDS, Kind.DETAIL),
                        base.with("lostWrites", "acknowledged puts lost", Unit.NUMBER, Kind.CONTEXT));
            default -> List.of(rate);
        };
    }

    private static List<Metric> of(PhasedWorkload work, Phase phase) {
        Metric rate = new Metric(
                work, phase.title(), WriteMethod.PUT, phase.figure(Results.RATE), "", Unit.RATE, Kind.HEADLINE);
        if (phase == Phase.STEADY) {
            Metric get = new Metric(work, "Get", WriteMethod.PUT, "", "", Unit.MICROS, Kind.HEADLINE);
            Metric put = new Metric(work, "Put", WriteMethod.PUT, "", "", Unit.MICROS, Kind.HEADLINE);
            return List.of(
                    get.with(phase.figure("getP50Micros"), "median", Unit.MICROS, Kind.HEADLINE),
                    get.with(phase.figure("getP99Micros"), "p99", Unit.MICROS, Kind.HEADLINE),
                    get.with(phase.figure("getP999Micros"), "p99.9", Unit.MICROS, Kind.HEADLINE),
                    put.with(phase.figure("putP99Micros"), "p99", Unit.MICROS, Kind.HEADLINE));
        }
        List<Metric> all = new ArrayList<>(List.of(rate));
        all.add(rate.with(phase.figure("cpuMicros"), "CPU", Unit.MICROS, Kind.DETAIL));
        if (work.beyondMemory()) {
            all.add(rate.with(phase.figure("diskReadBytes"), "read from disk", Unit.BYTES, Kind.CONTEXT));
        }
        if (phase == Phase.DURABLE) {
            all.add(rate.with(phase.figure("putP99Micros"), "p99", Unit.MICROS, Kind.HEADLINE));
            // An unfair lock starves most threads, but they make too few of the calls to show in the p99.
            all.add(rate.with(phase.figure("putP999Micros"), "p99.9", Unit.MICROS, Kind.HEADLINE));
            all.add(rate.with(phase.figure("mergingShare"), "time with a merge running", Unit.SHARE, Kind.CONTEXT));
        }
        return all;
    }

    private static List<Metric> latencies(LongRunWorkload.Stage stage) {
        String subject = "At " + stage.percent() + "% of its own maximum";
        Metric base = new Metric(Workloads.LONG_RUN, subject, WriteMethod.PUT, "", "", Unit.MICROS, Kind.DETAIL);
        List<Metric> all = new ArrayList<>();
        for (String operation : List.of("put", "get")) {
            String prefix = stage.figure(operation);
            all.add(base.with(prefix + "P50Micros", operation + " median", Unit.MICROS, Kind.DETAIL));
            all.add(base.with(prefix + "P99Micros", operation + " p99", Unit.MICROS, Kind.HEADLINE));
            all.add(base.with(prefix + "P999Micros", operation + " p99.9", Unit.MICROS, Kind.DETAIL));
            all.add(base.with(prefix + "MaxMicros", operation + " maximum", Unit.MICROS, Kind.DETAIL));
        }
        return all;
    }

    /** Selects a result of the long run. The title and unit are those of its maximum rate. */
    static Metric longRun(String figure) {
        return new Metric(Workloads.LONG_RUN, "Maximum rate", WriteMethod.PUT, figure, "", Unit.RATE, Kind.HEADLINE);
    }

    /** The metric of a workload with single puts. */
    static Metric named(String work, String figure) {
        return ALL.stream()
                .filter(one -> one.work.name().equals(work) && one.way == WriteMethod.PUT && one.figure.equals(figure))
                .findFirst()
                .orElseThrow();
    }

    /** The rate of a phase with more data than memory. */
    static Metric beyondMemory(Phase phase) {
        return named(phase == Phase.DURABLE ? "cold-durable" : "cold-reads", phase.figure(Results.RATE));
    }

    /** The name of the result that says how busy the JIT compiler was while this rate was measured. */
    String compilingFigure() {
        return figure.replace(Results.RATE, Results.COMPILING_SHARE);
    }

    /** The kind of operation in the plural, for sentences. */
    String operations() {
        String name = subject.toLowerCase(Locale.ROOT);
        if (name.startsWith("ycsb")) {
            return "mixed workloads";
        }
        return work == Workloads.LONG_RUN ? "overwrites" : name.replaceFirst("^((durable )?\\w+?)s?\\b.*", "$1s");
    }

    private Metric with(String figure, String label, Unit unit, Kind kind) {
        return new Metric(work, subject, way, figure, label, unit, kind);
    }

    String title() {
        return workload() + (label.isEmpty() ? "" : ": " + label);
    }

    /** The part of the title that all rows of this workload and write method share. */
    private String workload() {
        boolean bulk = work.name().startsWith(Workloads.LOAD) || work.name().equals(Workloads.OVERWRITE);
        String method = switch (way) {
            case PUT -> ", single puts";
            case BATCH -> ", batches of " + Text.count(WriteMethod.BATCH_RECORDS);
            case ASYNC -> ", asynchronous puts";
        };
        return subject + (bulk ? method : "");
    }
}
