package io.stave.compare.report;

import static io.stave.compare.report.Text.enumerate;
import static io.stave.compare.report.Text.paragraph;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.work.LongRunWorkload;
import io.stave.compare.work.Results;
import io.stave.compare.work.SteadyLoad;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The explanatory text of the report. */
final class PageText {
    static final String ROCKSDB = "rocksdb-tuned";

    private PageText() {}

    static String introduction(List<Comparison> comparisons) {
        return "# Performance\n\n"
                + paragraph("This page compares Stave with other embedded key-value stores, each tuned as its"
                        + " documentation recommends. " + origin(comparisons));
    }

    /** Names the releases and machines, and the results that the described method does not apply to. */
    private static String origin(List<Comparison> comparisons) {
        List<String> releases = distinct(comparisons, one -> one.fact("release")).stream()
                .sorted(Comparator.comparing(release -> release.replaceAll("\\b(\\d)\\b", "0$1"))) // 0.9 before 0.10
                .toList();
        List<String> unchecked = distinct(
                comparisons.stream().filter(PageText::lacksCompilingShare).toList(),
                one -> "*" + one.topic().title + "*");
        List<String> cpus = distinct(comparisons, one -> one.fact("CPUs"));
        boolean oneMachine = distinct(comparisons, one -> one.fact("CPU")).size() == 1 && cpus.size() == 1;
        return "The results are from Stave " + enumerate(releases) + ", on "
                + (oneMachine ? "a machine" : "different machines") + " with " + enumerate(cpus) + " CPUs."
                + (unchecked.isEmpty()
                        ? ""
                        : " Those under " + enumerate(unchecked) + " were measured with the method of their release,"
                                + " which did not wait for the JIT compiler.");
    }

    private static boolean lacksCompilingShare(Comparison comparison) {
        List<String> figures = comparison.run().measurements().stream()
                .flatMap(one -> one.figures().keySet().stream())
                .toList();
        return comparison.topic() != Comparison.Topic.STEADY
                && !figures.isEmpty()
                && figures.stream().noneMatch(name -> name.endsWith(Results.COMPILING_SHARE));
    }

    private static List<String> distinct(List<Comparison> comparisons, Function<Comparison, String> text) {
        return comparisons.stream().map(text).distinct().toList();
    }

    static String legend() {
        return paragraph(
                "Each result is the median of its rounds, with minimum and maximum in parentheses. The ratio says how"
                        + " many times better Stave's result is; **bold** results are better than Stave's. An empty cell"
                        + " means not supported or not measured.");
    }

    /** Says what a table measures, or why it was skipped. */
    static String caption(Comparison comparison) {
        List<Measurement> all = comparison.run().measurements();
        if (all.stream().allMatch(one -> one.status() == Status.SKIPPED)) {
            return paragraph("Skipped: " + all.get(0).reason() + ".");
        }
        boolean steady = comparison.topic() == Comparison.Topic.STEADY;
        boolean limited = steady || comparison.topic() == Comparison.Topic.BEYOND_MEMORY;
        boolean bareReads = limited && all.stream().anyMatch(one -> one.peer().equals(LimitPeer.NAME));
        boolean unsettled = all.stream()
                .anyMatch(one -> Metric.ALL.stream().anyMatch(metric -> comparison.unsettled(metric, one.peer())));
        int rounds = comparison.run().rounds();
        boolean phased = (limited && !steady) || comparison.topic() == Comparison.Topic.SCANS;
        return paragraph(comparison.size()
                + (limited ? ", which includes the JVM and the page cache; " : ", all in the page cache; ")
                + (rounds == 1 ? "a single round" : rounds + " rounds") + " with Stave " + comparison.fact("release")
                + "."
                + stages(all)
                + (steady
                        ? " One thread overwrites " + Text.count(SteadyLoad.PUTS_PER_SECOND) + " random keys per second"
                                + " without fsync, while eight get " + Text.count(SteadyLoad.GETS_PER_SECOND)
                                + " in total. Latency counts from when a call was due."
                        : "")
                + (phased ? " Rows without a thread count use one thread." : "")
                + (bareReads
                        ? " *Bare reads* use no store: each is one `pread` from Stave's files and a checksum, which"
                                + " shows what the disk allows."
                        : "")
                + (unsettled
                        ? " " + Comparison.UNSETTLED + " marks a rate during which the JIT compiler was still busy for"
                                + " more than " + Unit.SHARE.text(Comparison.MAX_COMPILING_SHARE) + " of the time."
                        : ""));
    }

    /** Says how long the stages of a long run lasted; empty for other workloads. */
    private static String stages(List<Measurement> measurements) {
        return measurements.stream()
                .map(one -> one.figures().get(LongRunWorkload.INTERVAL_SECONDS))
                .filter(Objects::nonNull)
                .findFirst()
                .map(seconds -> LongRunWorkload.STAGES.stream()
                        .map(stage -> Math.round(stage.intervals() * seconds) + " s at " + stage.percent() + "%")
                        .toList())
                .map(stages -> " The writer ran for " + enumerate(stages) + " of its maximum.")
                .orElse("");
    }

    static String image(String path) {
        return "![Bar charts of loads, overwrites, gets and durable puts per second](" + path + ")\n\n";
    }

    static String longRun(String chart) {
        return paragraph("One thread overwrites random keys without fsync, while another gets "
                        + Text.count(LongRunWorkload.GETS_PER_SECOND) + " random keys per second. The writer first runs"
                        + " as fast as the store allows, and then at 80% and 50% of the rate that this store"
                        + " sustained, so a faster store also carries a higher load. At those shares, latency counts"
                        + " from when a call was due, and a stall counts against every call that it delays. At the"
                        + " maximum rate, a stall delays only one call, so it shows in the rate rather than the p99.")
                + "![Line charts of put rate, put p99 and disk use over time](" + chart + ")\n\n";
    }

    static String chartFooter(Comparison main) {
        return main.fact("CPUs") + " CPUs. Higher is better."
                + (main.run().rounds() == 1 ? "" : " Bars are medians; lines span minimum to maximum.");
    }

    static String links() {
        return paragraph("Only durable puts fsync. Chronicle Map never does: it overwrites in place, must be sized in"
                + " advance, and verifies no checksum on a get. [RESULTS.md](performance/RESULTS.md) has the other"
                + " results and the method. [Servers](performance/SERVERS.md), [restarts](performance/RESTART.md) and"
                + " [compression](performance/COMPRESSION.md) are measured separately.");
    }

    /** One sentence per store that clearly beats any of Stave's rates on the summary page. */
    static String losses(List<Comparison> featured) {
        Comparison main = featured.get(0);
        StringBuilder text = new StringBuilder();
        for (String peer : main.run().peers().keySet()) {
            Set<String> inMemory = new LinkedHashSet<>();
            Set<String> beyondMemory = new LinkedHashSet<>();
            for (Comparison comparison : featured) {
                Metric.ALL.stream()
                        .filter(metric -> metric.kind() == Metric.Kind.HEADLINE && metric.unit() == Unit.RATE)
                        .filter(metric -> !metric.figure().equals(Results.COLD_RATE))
                        .filter(metric -> comparison.loses(metric, peer, Comparison.CLEARLY))
                        .map(Metric::operations)
                        .forEach((comparison.memoryBytes() == 0 ? inMemory : beyondMemory)::add);
            }
            String wins = (inMemory.isEmpty() ? "" : " at " + enumerate(List.copyOf(inMemory)) + " in memory")
                    + (inMemory.isEmpty() || beyondMemory.isEmpty() ? "" : ", and")
                    + (beyondMemory.isEmpty() ? "" : " at " + enumerate(List.copyOf(beyondMemory)) + " beyond memory");
            if (!inMemory.isEmpty() && inMemory.equals(beyondMemory)) {
                wins = " at " + enumerate(List.copyOf(inMemory));
            }
            String name = main.name(peer).replaceFirst("(.*), tuned$", "Tuned $1");
            text.append(wins.isEmpty() ? "" : name + " is faster" + wins + ". ");
        }
        return "## Where other stores win\n\n"
                + paragraph(text + "The tables also show smaller differences, cold JVMs and disk use in bold. In the"
                        + " separate measurements, RocksDB compresses better and opens sooner after a clean close."
                        + " SQLite and RocksDB win the bold rows of the next tables, such as checkpoints and drops.")
                + paragraph(
                        "During merges, RocksDB's puts have a lower p99. The likely cause of Stave's highest figures is"
                                + " throttling. That benchmark fills the peers' stores after Stave's, on the same disk."
                                + " Stave allows less garbage on a fuller disk, and slows the writer until the excess is"
                                + " merged.");
    }

    static String limits() {
        return "## Limits\n\n"
                + paragraph(
                        "Compare results only within a table. The machine is virtual: its slow system calls and page"
                                + " faults favor Stave, which needs few of either. The speed of its memory and disk changes"
                                + " within minutes, as the ranges show. Background threads share the CPUs with the workload."
                                + " These benchmarks do not cover slow disks or weeks of operation.")
                + paragraph(
                        "On these CPUs, a JVM needs 10 to 70 seconds of load to compile Stave's write path, and timing"
                                + " starts after that; [RESULTS.md](performance/RESULTS.md) has each warm-up. Code that runs once per segment or merge is compiled over the"
                                + " following minutes. That is why some write rates are marked: the compiler's work"
                                + " counts against Stave there.");
    }

    static String commands() {
        return """
                ## Measuring it again

                ```
                ./bench publish              # this page, RESULTS.md and the README's figures: 85 minutes, 65 GB of disk
                ./bench publish scans        # one part: in-memory, beyond-memory (needs root), scans or long-run
                ./bench publish steady       # an additional part: gets during merges (needs root)
                ./bench publish large-scans  # an additional part with 100 million keys
                ./bench applications         # print the table of applications
                ./bench first-minute         # print the table of the first minute, and draw its chart
                ./bench replica              # print the table of truncations, checkpoints and drops
                ./bench young-data           # print the table of caches and truncated logs
                ./bench cold                 # print the table of the cold page cache
                ./bench hot-set              # print the table of hot keys (needs root)
                ./bench hit-ratio            # print the table of hit ratios
                ./bench collections          # print the tables of maps and queues
                ./bench backup               # print the table of backups and restores
                ./bench report               # write the pages again from performance/results.json
                ./bench                      # list the other commands, for more stores, workloads and sizes
                ```

                Most of them need Linux, for its counters and its page cache.
                """;
    }

    static String details(List<Comparison> comparisons) {
        return "# Results\n\n"
                + paragraph("This page adds to [PERFORMANCE.md](../PERFORMANCE.md), in the same notation. "
                        + origin(comparisons) + " Other stores call a merge a compaction.");
    }

    static String list(List<String> points) {
        return points.stream()
                .map(point -> Text.wrap("- " + point, "  ") + "\n")
                .collect(Collectors.joining("", "", points.isEmpty() ? "" : "\n"));
    }
}
