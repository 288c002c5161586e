package io.stave.compare.report;

import io.stave.compare.peer.DurabilityGuarantee;
import io.stave.compare.peer.LimitPeer;
import io.stave.compare.peer.Mode;
import io.stave.compare.peer.Peers;
import io.stave.compare.result.Cells;
import io.stave.compare.result.Cells.Row;
import io.stave.compare.result.Fairness;
import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Cell;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.result.Run;
import io.stave.compare.result.Spread;
import io.stave.compare.work.LongRunWorkload;
import io.stave.compare.work.PhasedWorkload;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;

/** The results of all stores for one topic, data size and memory limit, which is 0 if there is none. */
record Comparison(Run run, Cells cells, Topic topic, long keys, int valueBytes, long memoryBytes) {
    /** Smaller differences are within the variation between runs. */
    static final double CLEARLY = 1.1;

    /** A rate is marked if the JIT compiler was busy for a larger share of its measurement. */
    static final double MAX_COMPILING_SHARE = 0.1;

    static final String UNSETTLED = "†";

    /** The sections of the report, in order. Each shows one part of the benchmarks. */
    enum Topic {
        IN_MEMORY("In memory"),
        LONG_RUN("Sustained overwrites"),
        BEYOND_MEMORY("More data than memory"),
        STEADY("Gets during merges"),
        SCANS("Short scans and snapshots"),
        LARGE_SCANS("Scans of a large store");

        final String title;

        Topic(String title) {
            this.title = title;
        }

        static Topic of(Measurement one) {
            return switch (one.work()) {
                case LongRunWorkload.NAME -> LONG_RUN;
                case "cold-reads", "cold-durable" -> BEYOND_MEMORY;
                case "cold-steady" -> STEADY;
                case "scans" -> SCANS;
                case "large-scans" -> LARGE_SCANS;
                default -> IN_MEMORY;
            };
        }

        String part() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }

        String anchor() {
            return "#" + title.toLowerCase(Locale.ROOT).replace(' ', '-');
        }
    }

    /** Splits a run into comparisons, by topic. The first of a topic has the most measurements. */
    static List<Comparison> of(Run run) {
        // A failed measurement has no results, so it takes the limit from the others of its workload.
        Map<String, Long> limits = run.measurements().stream()
                .collect(Collectors.toMap(
                        Measurement::work,
                        one -> one.figures()
                                .getOrDefault(PhasedWorkload.MEMORY_LIMIT, 0.0)
                                .longValue(),
                        Math::max));
        record Group(Topic topic, long keys, int valueBytes, long memoryBytes) {}
        Map<Group, List<Measurement>> groups = run.measurements().stream()
                .collect(Collectors.groupingBy(
                        one -> new Group(Topic.of(one), one.keys(), one.valueBytes(), limits.get(one.work())),
                        LinkedHashMap::new,
                        Collectors.toList()));
        return groups.keySet().stream()
                .sorted(Comparator.comparing(Group::topic)
                        .thenComparingInt(group -> -groups.get(group).size()))
                .map(group -> {
                    Run part = new Run(run.factsOf(group.topic.part()), run.peers(), groups.get(group));
                    return new Comparison(
                            part, new Cells(part), group.topic, group.keys, group.valueBytes, group.memoryBytes);
                })
                .toList();
    }

    String size() {
        return Text.count(keys) + " keys and " + Text.count(valueBytes) + "-byte values"
                + (memoryBytes == 0 ? "" : " in " + memory());
    }

    String memory() {
        return Unit.BYTES.text(memoryBytes).replace(".00", "") + " of memory";
    }

    String fact(String name) {
        return run.facts().getOrDefault(name, "unknown");
    }

    /** Whether the JIT compiler was still busy in the median round of a rate. */
    boolean unsettled(Metric metric, String peer) {
        return metric.unit() == Unit.RATE
                && cells.spread(cell(metric), row(metric, peer), metric.compilingFigure())
                        .filter(share -> share.median() > MAX_COMPILING_SHARE)
                        .isPresent();
    }

    String name(String peer) {
        return topic == Topic.BEYOND_MEMORY && peer.equals(LimitPeer.NAME)
                ? "bare reads"
                : run.peers().get(peer).title();
    }

    /** The stores, followed by the machine's limit. */
    private List<String> peers() {
        return run.peers().keySet().stream()
                .sorted(Comparator.comparing(LimitPeer.NAME::equals))
                .toList();
    }

    /** The results by peer. Throws if stores that fsync would be compared with stores that do not. */
    Map<String, Spread> results(Metric metric) {
        Map<String, Spread> results = new LinkedHashMap<>();
        for (String peer : peers()) {
            cells.spread(cell(metric), row(metric, peer), metric.figure()).ifPresent(one -> results.put(peer, one));
        }
        Fairness.check(results.keySet().stream()
                .map(run.peers()::get)
                .map(peer -> metric.work().mode() == Mode.FORCED ? peer.forced() : peer.unforced())
                .map(DurabilityGuarantee::valueOf)
                .toList());
        return results;
    }

    /** How many times better Stave's median is than another store's. */
    Optional<Double> advantage(Metric metric, String peer) {
        Map<String, Spread> results = results(metric);
        Spread ours = results.get(Peers.STAVE);
        Spread theirs = results.get(peer);
        if (ours == null || theirs == null || peer.equals(Peers.STAVE) || metric.kind() == Metric.Kind.CONTEXT) {
            return Optional.empty();
        }
        return Optional.of(metric.unit().advantage(ours.median(), theirs.median()))
                .filter(ratio -> ratio > 0 && Double.isFinite(ratio));
    }

    /** Whether another store's median is better than Stave's by more than a factor. */
    boolean loses(Metric metric, String peer, double factor) {
        if (peer.equals(LimitPeer.NAME) || peer.startsWith(Peers.STAVE)) {
            return false;
        }
        return advantage(metric, peer).filter(ratio -> ratio * factor < 1).isPresent();
    }

    /** A table with one column per store, without empty rows and columns; empty if there are no results. */
    String table(List<Metric> metrics) {
        List<Metric> rows =
                metrics.stream().filter(metric -> !results(metric).isEmpty()).toList();
        List<String> peers = peers().stream()
                .filter(peer -> rows.stream().anyMatch(row -> !text(row, peer).isEmpty()))
                .toList();
        if (rows.isEmpty()) {
            return "";
        }
        StringBuilder table = new StringBuilder("| |");
        peers.forEach(peer -> table.append(' ').append(heading(peer)).append(" |"));
        table.append("\n|---|").append("--:|".repeat(peers.size())).append('\n');
        for (Metric row : rows) {
            table.append("| ").append(row.title()).append(" |");
            peers.forEach(peer -> table.append(' ').append(text(row, peer)).append(" |"));
            table.append('\n');
        }
        return table.append('\n').toString();
    }

    private String heading(String peer) {
        boolean unsafe = run.peers().get(peer).unforced().equals(DurabilityGuarantee.NOTHING.name());
        return name(peer) + (unsafe ? " (a crash may lose puts)" : "");
    }

    private String text(Metric metric, String peer) {
        Spread spread = results(metric).get(peer);
        if (spread == null) {
            boolean failed = cells.any(cell(metric), row(metric, peer), Status.FAILED)
                    || cells.any(cell(metric), row(metric, peer), Status.TIMEOUT);
            return failed ? "failed" : "";
        }
        String text = metric.unit().text(spread)
                + (unsettled(metric, peer) ? " " + UNSETTLED : "")
                + advantage(metric, peer).map(ratio -> ", " + Text.times(ratio)).orElse("");
        return loses(metric, peer, 1) ? "**" + text + "**" : text;
    }

    private Cell cell(Metric metric) {
        return new Cell(metric.work().name(), keys, valueBytes);
    }

    private static Row row(Metric metric, String peer) {
        return new Row(peer, metric.way().name());
    }
}
