package io.stave.compare.report;

import io.stave.compare.result.Measurement;
import io.stave.compare.result.Measurement.Status;
import io.stave.compare.result.Run;
import io.stave.compare.work.LongRunWorkload;
import io.stave.compare.work.Phase;
import io.stave.compare.work.Results;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The explanatory text of the report. */
final class PageText {
    private static final String ROCKSDB = "rocksdb-tuned";

    private static final List<String> METHOD = List.of(
            "Gets, YCSB and overwrites use the loaded store, in that order. Each workload runs in a new JVM, after all earlier writes have been synced. Each round starts with another"
                    + " store and reverses the direction, because one store's memory use affects the next.",
            "All stores get the same 16-byte keys and incompressible values. Every timed get is checked for length and"
                    + " key. At the end, 2,000 values are compared byte by byte and 2,000 absent keys are looked up.",
            "Only durable puts fsync. In the other workloads, an acknowledged put survives a process crash.",
            "Unless noted, loads and overwrites first warm up the JVM with at most 100,000 puts into a throwaway store."
                    + " Workloads that read first read every key, with a time limit. Timed workloads warm up for as long as they measure.",
            "Disk use is what `du` reports, sampled twice per second for the peak. Write amplification is write_bytes in"
                    + " `/proc/self/io` per byte of keys and values. Memory is RssAnon, which includes the Java heap but"
                    + " not the page cache.");

    /** The description of each group of workloads, by a pattern for the start of the name. */
    private static final List<Map.Entry<String, String>> WORKLOADS = List.of(
            Map.entry(
                    "load",
                    "**Load.** One thread puts each key once, in random order, into an empty store. Timing ends with the"
                            + " last acknowledgement. *Merges afterwards* is the time that flushes and merges then need to"
                            + " catch up."),
            Map.entry(
                    "load-recycled",
                    "**Load in a cold JVM.** The same without a warm-up, so it includes JIT compilation."
                            + " A cached file of 1.6 times the data is truncated in 16 steps during the load, which is"
                            + " timed too. The store thus gets memory that the hypervisor has not taken back."
                            + " The *machine limit* writes the same bytes sequentially, without a store."),
            Map.entry(
                    "overwrite",
                    "**Overwrite.** One thread overwrites random keys until it has written twice the data, with"
                            + " merges running. It is timed like a load."),
            Map.entry(
                    "get", "**Get.** Keys are uniformly random unless noted. Every store returns a copy of the value."),
            Map.entry("range", "**Ranges.** One thread reads keys in byte order, without values."),
            Map.entry("ycsb", "**YCSB.** The core workloads with Zipfian keys; updates are single puts."),
            Map.entry("durable", "**Durable put.** Each thread puts new keys into a store that starts empty."),
            Map.entry(
                    "long-run",
                    "**Sustained overwrites.** After a load, the run has 24 intervals at the maximum rate and 8 at each"
                            + " share, each as long as a timed workload. The maximum is the mean rate of intervals 13 to"
                            + " 24. A paced call's latency includes waking its thread, which dominates the median. A"
                            + " store that falls behind has to catch up, so latency has no coordinated omission."),
            Map.entry(
                    "reopen",
                    "**Open.** The time from the call to the first value, with classes and native libraries loaded."
                            + " After SIGKILL, a sample of the acknowledged puts is looked up."),
            Map.entry(
                    "(large-)?scans|cold",
                    "**Scans, and more data than memory.** Each store is filled once, untimed and in random order; LMDB in key"
                            + " order, its best case. The rounds then alternate between the stores, and all reads of a"
                            + " round share one JVM. Keys are uniformly random. CPU time and I/O are those of the whole"
                            + " process, per operation, and include any JIT compilation that outlasts the warm-up."
                            + " In memory, the files are read first instead of every key."),
            Map.entry(
                    "cold",
                    "**Memory limit.** All stores' files are read once before the first round, since a hypervisor may"
                            + " cache the disk. The JVM starts in a memory cgroup with the store's files evicted, and reads are timed"
                            + " after random gets have filled the cache. *Bare reads* are one `pread` and a checksum on"
                            + " Stave's files. Before durable overwrites, stores that merge get half as many overwrites"
                            + " as they have keys, and 5% more in each round. These run five times as long as reads."
                            + " Linux counts a whole 64 KiB folio as written when an append dirties part of it, which"
                            + " overstates Stave's bytes written."));

    private PageText() {}

    static String introduction(Run run) {
        String repeated = run.facts().keySet().stream().anyMatch(name -> name.startsWith(Run.REPEATED))
                ? " Some were [measured again](performance/RESULTS.md#machine) later."
                : "";
        return "# Performance\n\n"
                + paragraph("Stave and other embedded key-value stores, each tuned as its documentation recommends."
                        + " The results are from commit " + fact(run, "commit")
                        + ", measured on "
                        + date(run) + " on " + fact(run, "CPUs") + " CPUs (" + fact(run, "CPU") + ")."
                        + repeated);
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
        String originOfRun = Run.origin(comparison.run().facts());
        // The workloads of the other parts each have their own fact, which starts with the commit and CPU.
        List<String> commits = all.stream()
                .flatMap(one -> Stream.ofNullable(comparison.run().facts().get(one.work())))
                .map(fact -> fact.split(",")[0])
                .filter(origin -> !origin.equals(originOfRun))
                .distinct()
                .toList();
        int rounds = comparison.run().rounds();
        return paragraph(comparison.size()
                + (comparison.topic() == Comparison.Topic.BEYOND_MEMORY
                        ? ", which includes the JVM and the page cache; "
                        : ", all in the page cache; ")
                + (rounds == 1 ? "a single round." : rounds + " rounds.")
                + (commits.isEmpty() ? "" : " Measured at " + enumerate(commits) + "."));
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

    static String chartFooter(Run run) {
        return fact(run, "CPUs") + " CPUs. Higher is better."
                + (run.rounds() == 1 ? "" : " Bars are medians; lines span minimum to maximum.");
    }

    static String readme(List<Comparison> featured, String chart, String page) {
        Comparison main = featured.get(0);
        List<String> ratios = new ArrayList<>();
        for (Map.Entry<String, String> work : List.of(
                Map.entry("load", "unsynced loads"),
                Map.entry("overwrite", "unsynced overwrites"),
                Map.entry("get-1", "gets"),
                Map.entry("durable-1", "durable puts"))) {
            main.advantage(Metric.named(work.getKey(), Results.RATE), ROCKSDB)
                    .ifPresent(ratio -> ratios.add(Text.times(ratio) + " for " + work.getValue()));
        }
        String lead = ratios.isEmpty()
                ? ""
                : "With " + main.size() + " in the page cache, on " + fact(main.run(), "CPUs")
                        + " CPUs, one thread's throughput relative to tuned RocksDB is "
                        + enumerate(ratios) + ". "
                        + main.advantage(Metric.named("durable-64", Results.RATE), ROCKSDB)
                                .map(ratio -> "With 64 threads, durable puts reach " + Text.times(ratio) + ". ")
                                .orElse("");
        return image(chart)
                + paragraph(lead + featured.stream().map(PageText::beyondMemory).collect(Collectors.joining())
                        + "[PERFORMANCE.md](" + page
                        + ") has latencies, disk use, and the workloads in which other stores win.");
    }

    private static String beyondMemory(Comparison comparison) {
        List<String> ratios = new ArrayList<>();
        for (Map.Entry<Phase, String> phase : List.of(
                Map.entry(Phase.GET_16, "gets from 16 threads"),
                Map.entry(Phase.GET_ALL, "`getAll`"),
                Map.entry(Phase.LONG_SCAN, "scans"),
                Map.entry(Phase.DURABLE, "durable overwrites"))) {
            comparison
                    .advantage(Metric.beyondMemory(phase.getKey()), ROCKSDB)
                    .ifPresent(ratio -> ratios.add(Text.times(ratio) + " for " + phase.getValue()));
        }
        return ratios.isEmpty()
                ? ""
                : "With " + comparison.size() + ", the ratio to RocksDB is " + enumerate(ratios) + ". ";
    }

    private static String enumerate(List<String> items) {
        return String.join(", ", items).replaceFirst(", ([^,]*)$", " and $1");
    }

    static String links() {
        return paragraph(
                "Only durable puts fsync. [RESULTS.md](performance/RESULTS.md) has the other results and the method."
                        + " [Servers](performance/SERVERS.md), [restarts](performance/RESTART.md) and [compression]"
                        + "(performance/DECISIONS.md#compression) are measured separately.");
    }

    static String losses(List<String> points, boolean otherTopics) {
        return "## Where other stores win\n\n"
                + (points.isEmpty()
                        ? paragraph("No store beats Stave by 10% or more in the in-memory workloads.")
                        : paragraph("Other stores beat Stave by 10% or more in these in-memory workloads:")
                                + list(points))
                + (otherTopics ? paragraph("For the other workloads, see the bold results above.") : "")
                + paragraph(
                        "Chronicle Map overwrites in place, must be sized in advance, and neither fsyncs nor verifies"
                                + " a checksum on a get. Stave appends, and merges (compacts) the garbage later, which costs disk"
                                + " space, writes and CPU time. Its overhead per record matters most for small values.")
                + paragraph(
                        "In the separate measurements, RocksDB compresses better and opens sooner after a clean close.");
    }

    static String limits() {
        return "## Limits\n\n"
                + paragraph("Compare results only within a run. The machine is virtual: its slow system calls and page"
                        + " faults favor Stave, which needs few of either. It also returns free memory to its host,"
                        + " so loads vary between runs by up to a factor of three, overwrites by 40% and gets by 20%."
                        + " Its disk's speed changes by a factor of two within minutes."
                        + " Background threads share the CPUs with the workload."
                        + " These benchmarks do not cover slow disks or weeks of operation.");
    }

    static String commands() {
        return """
                ## Measuring it again

                ```
                ./bench publish                    # this page, RESULTS.md and the README's chart: 100 minutes, 64 GB of disk
                ./bench publish beyond-memory      # one part, which needs root for its cgroup; also long-run, scans and large-scans
                ./bench publish --works=overwrite  # repeat some workloads and keep the other results
                ./bench report                     # write the pages again from performance/results.json
                ./bench                            # list the other commands, for more stores, workloads and sizes
                ```
                """;
    }

    static String details(Run run) {
        return "# Results\n\n"
                + paragraph("More results from commit " + fact(run, "commit") + ", in the notation of"
                        + " [PERFORMANCE.md](../PERFORMANCE.md). Other stores call a merge a compaction.");
    }

    static String method(Run run) {
        List<String> workloads = WORKLOADS.stream()
                .filter(group ->
                        run.measurements().stream().anyMatch(one -> one.work().matches("(" + group.getKey() + ").*")))
                .map(Map.Entry::getValue)
                .toList();
        return "## Workloads\n\n" + list(workloads) + "## Method\n\n" + list(METHOD);
    }

    static String machine(Run run) {
        StringBuilder text = new StringBuilder("## Machine\n\n| | |\n|---|---|\n");
        run.facts().forEach((name, value) -> text.append(row(name, value)));
        return text + "\n";
    }

    static String settings(Run run) {
        StringBuilder text = new StringBuilder("## Settings of each store\n\n");
        text.append(row("", "version", "a put survives", "with fsync", "get verifies a checksum"));
        text.append("|---|---|---|---|---|\n");
        for (Run.PeerFacts peer : run.peers().values()) {
            text.append(row(
                    peer.title(),
                    peer.version(),
                    guarantee(peer.unforced()),
                    guarantee(peer.forced()),
                    peer.verifiesOnGet() ? "yes" : "no"));
        }
        text.append('\n')
                .append(paragraph("[results.json](results.json) has every measurement, and the settings of"
                        + " each store with their reasons."));
        Run.PeerFacts baseline = run.peers().get(ROCKSDB);
        return text + (baseline == null ? "" : "### " + baseline.title() + "\n\n" + list(baseline.settings()));
    }

    static String list(List<String> points) {
        return points.stream()
                .map(point -> Text.wrap("- " + point, "  ") + "\n")
                .collect(Collectors.joining("", "", points.isEmpty() ? "" : "\n"));
    }

    private static String paragraph(String text) {
        return Text.wrap(text, "") + "\n\n";
    }

    private static String row(String... cells) {
        return "| " + String.join(" | ", cells) + " |\n";
    }

    private static String fact(Run run, String name) {
        return run.facts().getOrDefault(name, "unknown");
    }

    private static String date(Run run) {
        return fact(run, "started").replaceFirst("T.*", "");
    }

    private static String guarantee(String name) {
        return switch (name) {
            case "FORCED" -> "power loss";
            case "PROCESS_CRASH" -> "process crash";
            case "NOTHING" -> "neither";
            default -> "not supported";
        };
    }
}
