package io.stave.compare.report;

import io.stave.compare.result.Run;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** The explanatory text of the report. */
final class PageText {
    private static final List<String> REASONS = List.of(
            "**Small values.** Chronicle Map overwrites in place and verifies nothing. Stave verifies a "
                    + "checksum with each get, and merges what overwriting leaves behind. A record has 20 bytes of "
                    + "overhead, and its hint repeats the key.",
            "**Puts during a merge.** A merge competes with the writers for the processors and the disk.",
            "**Ordered access.** RocksDB and LMDB keep values in the order of their keys. Stave merges the "
                    + "keys of all segments, and reads each value where it was written.");

    private static final List<String> METHOD = List.of(
            "Each workload runs in its own process, after all earlier writes have been synced. Each round runs "
                    + "the stores in a different order, and ratios are computed within a round.",
            "All stores get the same keys, values and order. Keys have 16 bytes, and values do not compress. "
                    + "Zipfian choices are drawn again in each process.",
            "Every timed get is checked for length and key. At the end, 2,000 values are compared byte "
                    + "by byte and 2,000 absent keys are looked up. A wrong result fails the store.",
            "Stores that fsync are compared only with each other. Without fsync, an acknowledged put"
                    + " survives a process crash; † marks stores that may lose it.",
            "A timed workload first warms up for half its duration. Loads and overwrites warm up on a "
                    + "throwaway store. Gets, YCSB and merges first read all keys, for at most six times the "
                    + "workload's duration.",
            "Latency during merges is measured from when an operation is due (no coordinated omission).",
            "Open time is measured after classes and native libraries have been loaded. After SIGKILL, a sample of the"
                    + " acknowledged puts is looked up.",
            "Disk is what `du` counts, bytes written are write_bytes in `/proc/self/io`, and memory is "
                    + "RssAnon in `/proc/self/status`, the Java heap included.");

    private PageText() {}

    static void introduction(StringBuilder page, Run run, Tables tables) {
        int value = tables.values().isEmpty() ? 0 : tables.values().get(0);
        String keys = value == 0 ? "no" : Text.count(tables.usualKeys(value));
        page.append("# Performance\n\n");
        paragraph(
                page,
                "This page compares Stave with other embedded key-value stores on the same workloads and machine, each tuned as its "
                        + "documentation recommends. The table is for " + keys + " keys of 16 bytes with values of "
                        + Text.valueLength(value) + ", using each store's fastest write method.");
        paragraph(
                page,
                "The ratio in parentheses is Stave's speedup. **Bold** results are better than Stave's. An empty "
                        + "cell means not measured or not supported. *Machine limit* is the same workload without a store.");
        paragraph(
                page,
                "All results are from the run of " + fact(run, "started").replaceFirst("T.*", "") + " at commit "
                        + fact(run, "commit") + ", on " + fact(run, "processors") + " processors ("
                        + fact(run, "processor")
                        + "). [All results](performance/RESULTS.md) cover the other sizes and workloads, latencies, memory and "
                        + "disk, and the settings of each store. Servers are compared with Redis and etcd "
                        + "[on a separate page](performance/SERVERS.md), and so are [restarts](performance/RESTART.md).");
        paragraph(
                page,
                "The keydir takes 28 to 35 bytes of off-heap memory per key from 200,000 keys on, regardless of key length.");
    }

    static void results(StringBuilder page, Run run) {
        page.append("# Results\n\n");
        paragraph(
                page,
                "All workloads of the run of " + fact(run, "started").replaceFirst("T.*", "") + ", which "
                        + "[PERFORMANCE.md](../PERFORMANCE.md) summarizes and explains. Ratios are Stave's speedup.");
    }

    private static String fact(Run run, String name) {
        return run.facts().getOrDefault(name, "unknown");
    }

    private static String spread(List<Double> spreads) {
        return spreads.isEmpty()
                ? "Each workload ran once, so the run does not show how much results vary."
                : "Results are medians. Between minimum and maximum, half of them vary by less than "
                        + Text.percent(spreads.get(0)) + ", and all by less than "
                        + Text.percent(spreads.get(1) + 0.01) + ".";
    }

    static void losses(StringBuilder page) {
        page.append("## Where other stores win\n\n");
        paragraph(page, "All results in which another store beats Stave by at least 10%: throughput, time and space.");
    }

    static void reasons(StringBuilder page) {
        list(page, REASONS);
    }

    static void method(StringBuilder page) {
        page.append("## Method\n\n");
        list(page, METHOD);
    }

    static void commands(StringBuilder page, Run run, Tables tables) {
        page.append("## Measuring it again\n\n");
        page.append("```\n./bench quick      # the main workloads in five minutes\n");
        page.append("./bench all        # everything, and this page: many hours, 100 GB of disk\n");
        page.append(again(run, tables)).append("\n```\n\n");
        paragraph(
                page,
                "Compare results only within a run: another machine, or the same one on another day, gives different results and "
                        + "ratios. " + spread(tables.spreads())
                        + " These benchmarks do not cover compressible values, slow disks, or weeks of operation. "
                        + "[RESULTS.md](performance/RESULTS.md#method) describes how each workload is measured.");
    }

    /** The command that reruns the same stores at the most common data size. */
    private static String again(Run run, Tables tables) {
        long keys =
                tables.values().isEmpty() ? 0 : tables.usualKeys(tables.values().get(0));
        String values = tables.values().stream()
                .filter(value -> tables.usualKeys(value) == keys)
                .map(String::valueOf)
                .collect(Collectors.joining(","));
        return "./bench run --peers=" + String.join(",", run.peers().keySet()) + " \\\n    --keys=" + keys + " --value="
                + values + " --rounds=" + fact(run, "rounds") + " --seconds=" + fact(run, "seconds a timed work");
    }

    static void machine(StringBuilder page, Run run) {
        page.append("## Machine and arguments\n\n| | |\n|---|---|\n");
        for (Map.Entry<String, String> fact : run.facts().entrySet()) {
            page.append("| ").append(fact.getKey()).append(" | ");
            page.append(fact.getValue()).append(" |\n");
        }
        page.append('\n');
    }

    static void settings(StringBuilder page, Run run) {
        page.append("## Settings of each store\n\n");
        page.append("| | version | a put survives | with fsync | get verifies a checksum | get without a copy |\n");
        page.append("|---|---|---|---|---|---|\n");
        for (Run.PeerFacts peer : run.peers().values()) {
            page.append("| ").append(peer.title()).append(" | ").append(peer.version());
            page.append(" | ").append(promise(peer.unforced())).append(" | ").append(promise(peer.forced()));
            page.append(" | ").append(peer.verifiesOnGet() ? "yes" : "no");
            page.append(" | ").append(peer.zeroCopyGet()).append(" |\n");
        }
        page.append('\n');
        for (Run.PeerFacts peer : run.peers().values()) {
            page.append("### ").append(peer.title()).append("\n\n");
            list(page, peer.settings());
            if (!peer.jvmFlags().isEmpty()) {
                page.append("```\n");
                peer.jvmFlags().forEach(flag -> page.append(flag).append('\n'));
                page.append("```\n\n");
            }
        }
    }

    private static void paragraph(StringBuilder page, String text) {
        page.append(Text.wrap(text, "")).append("\n\n");
    }

    private static void list(StringBuilder page, List<String> points) {
        points.forEach(point -> page.append(Text.wrap("- " + point, "  ")).append('\n'));
        page.append(points.isEmpty() ? "" : "\n");
    }

    private static String promise(String name) {
        return switch (name) {
            case "FORCED" -> "power loss";
            case "PROCESS_CRASH" -> "process crash";
            case "NOTHING" -> "neither";
            default -> "not supported";
        };
    }
}
