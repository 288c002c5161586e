package io.stave.compare.report;

import static io.stave.compare.report.PageText.list;
import static io.stave.compare.report.Text.paragraph;
import static io.stave.compare.report.Text.row;

import io.stave.compare.peer.LimitPeer;
import io.stave.compare.result.Run;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** The report's description of workloads, method, machine and settings. */
final class MethodText {
    private static final List<String> METHOD = List.of(
            "Each workload runs in a new JVM, after all earlier writes have been synced. The order of the stores"
                    + " rotates and reverses from round to round, because one store's memory use affects the next.",
            "A workload warms up with its own operations until the JIT compiler has been busy for at most 5% of a"
                    + " window. The window is half as long as a timed workload, and the warm-up at most eight times as"
                    + " long. results.json has the compiler's share of each measurement.",
            "Gets, YCSB and overwrites use the store of that round's load, in that order. Gets and YCSB first read"
                    + " every key, to fill the store's own cache.",
            "All stores get the same 16-byte keys and incompressible values. Every timed get is checked for length and"
                    + " key. At the end, 2,000 values are compared byte by byte and 2,000 absent keys are looked up.",
            "Only durable puts fsync. In the other workloads, an acknowledged put survives a process crash.",
            "Disk use is what `du` reports, sampled twice per second for the peak. Write amplification is write_bytes in"
                    + " `/proc/self/io` per byte of keys and values. A page that is overwritten in place counts only"
                    + " once until the kernel writes it back, which favors Chronicle Map. Memory is RssAnon, which"
                    + " includes the Java heap but"
                    + " not the page cache. CPU time and disk reads are those of the whole process, per operation.");

    /** The description of each group of workloads, by a pattern for the start of the name. */
    private static final List<Map.Entry<String, String>> WORKLOADS = List.of(
            Map.entry(
                    "load",
                    "**Load.** One thread puts each key once, in random order, into an empty store. Timing ends with the"
                            + " last acknowledgement. *Merges afterwards* is the time that flushes and merges then need to"
                            + " catch up. A throwaway store of 100,000 keys gives the rate of the *first puts in a cold"
                            + " JVM*. The warm-up then loads stores of the full size. The rate is that of several more"
                            + " loads, which together last more than 1.5 times as long as a timed workload."),
            Map.entry(
                    "load-recycled",
                    "**Load in a cold JVM.** A whole load without a warm-up, into memory that a cached file releases"
                            + " step by step. The *machine limit* writes the same bytes sequentially, without a store."),
            Map.entry(
                    "overwrite",
                    "**Overwrite.** One thread overwrites at least as many random keys as the store has, for at least"
                            + " three times as long as a timed workload. Untimed overwrites, at least three for every"
                            + " four keys, come first, so that merges are running."),
            Map.entry(
                    "get", "**Get.** Keys are uniformly random unless noted. Every store returns a copy of the value."),
            Map.entry("range", "**Ranges.** One thread reads keys in byte order, without values."),
            Map.entry("ycsb", "**YCSB.** The core workloads with Zipfian keys; updates are single puts."),
            Map.entry("durable", "**Durable put.** Each thread puts new keys into a store that starts empty."),
            Map.entry(
                    "long-run",
                    "**Sustained overwrites.** After a load, the run has 24 intervals at the maximum rate and 8 at each"
                            + " share, each as long as a timed workload. The first 12 are the warm-up, and the maximum is"
                            + " the mean rate of the next 12. A paced call's latency includes waking its thread, which"
                            + " dominates the median unless the store has a backlog."),
            Map.entry(
                    "reopen",
                    "**Open.** The time from the call to the first value, with classes and native libraries loaded."
                            + " After SIGKILL, a sample of the acknowledged puts is looked up."),
            Map.entry(
                    "(large-)?scans|cold",
                    "**Scans, and more data than memory.** Each store is filled once for all rounds, in random order;"
                            + " LMDB in key order, its best case. All reads of a round share one JVM. They take turns"
                            + " during the warm-up and the measurement, so their order does not matter."),
            Map.entry(
                    "cold",
                    "**Memory limit.** The JVM starts in a memory cgroup with the store's files evicted, and reads are"
                            + " timed once the page cache is full. Durable overwrites run three times as long as reads."
                            + " Before them, Stave and BlobDB get half as many untimed overwrites as they have keys, so"
                            + " that they have garbage to collect."));

    /** Facts that describe a moment rather than the machine or the settings. */
    private static final Set<String> OMITTED_FACTS = Set.of("started", "load average before the run");

    private MethodText() {}

    static String method(Run run) {
        List<String> workloads = WORKLOADS.stream()
                .filter(group ->
                        run.measurements().stream().anyMatch(one -> one.work().matches("(" + group.getKey() + ").*")))
                .map(Map.Entry::getValue)
                .toList();
        return "## Workloads\n\n"
                + paragraph("Durations are multiples of one setting, the [seconds per timed workload](#machine).")
                + list(workloads) + "## Method\n\n" + list(METHOD);
    }

    /** A table of the facts. Where parts differ, each value names its parts. */
    static String machine(List<Comparison> comparisons) {
        Map<String, Map<String, Set<String>>> facts = new LinkedHashMap<>();
        for (Comparison comparison : comparisons) {
            comparison
                    .run()
                    .facts()
                    .forEach((name, value) -> facts.computeIfAbsent(name, unused -> new LinkedHashMap<>())
                            .computeIfAbsent(value, unused -> new LinkedHashSet<>())
                            .add(comparison.topic().part()));
        }
        facts.keySet().removeAll(OMITTED_FACTS);
        StringBuilder text = new StringBuilder("## Machine\n\n| | |\n|---|---|\n");
        facts.forEach((name, values) -> text.append(row(name, describe(values))));
        return text + "\n";
    }

    private static String describe(Map<String, Set<String>> partsByValue) {
        return partsByValue.entrySet().stream()
                .map(one ->
                        one.getKey() + (partsByValue.size() == 1 ? "" : " (" + String.join(", ", one.getValue()) + ")"))
                .collect(Collectors.joining("; "));
    }

    static String settings(Run run) {
        StringBuilder text = new StringBuilder("## Settings of each store\n\n");
        text.append(row("", "version", "a put survives", "with fsync", "get verifies a checksum"));
        text.append("|---|---|---|---|---|\n");
        Map<String, Run.PeerFacts> stores = new LinkedHashMap<>(run.peers());
        stores.remove(LimitPeer.NAME);
        for (Run.PeerFacts peer : stores.values()) {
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
        Run.PeerFacts baseline = run.peers().get(PageText.ROCKSDB);
        return text + (baseline == null ? "" : "### " + baseline.title() + "\n\n" + list(baseline.settings()));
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
