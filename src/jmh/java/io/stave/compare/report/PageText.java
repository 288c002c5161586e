package io.stave.compare.report;

import io.stave.compare.result.Run;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** What the pages say beside figures. */
final class PageText {
    private static final List<String> REASONS = List.of(
            "**Opening.** LMDB and Chronicle Map map their index and page it in while they are read, however "
                    + "many keys there are. Stave reads and verifies its whole keydir before the first get, and after a"
                    + " crash the hints and every segment that is not sealed.",
            "**Small values.** Chronicle Map overwrites in place and verifies nothing. Stave verifies a "
                    + "checksum with each get, and merges what overwriting leaves behind. A record has 20 bytes beside "
                    + "key and value, and its hint repeats the key.",
            "**Puts during a merge.** A merge competes with the writers for the processors and the disk.",
            "**Ordered access.** RocksDB and LMDB keep values in the order of their keys. Stave merges the "
                    + "keys of all segments, and reads each value where it was written.");

    private static final List<String> METHOD = List.of(
            "Every work runs in a process of its own, after all earlier writes are on disk. Each round takes "
                    + "the stores in another order, and ratios are taken within a round.",
            "All stores get the same keys, values and order. Keys have 16 bytes, and values do not compress. "
                    + "Zipfian choices are drawn again in each process.",
            "Every get is checked for length and key while the clock runs, and 2,000 keys are compared byte "
                    + "by byte at the end, with as many absent ones. A wrong answer fails the store.",
            "Stores that force are compared only with stores that force. Without forcing, an acknowledged put"
                    + " survives the death of the process; † marks stores that may lose it.",
            "A timed work warms up for half its time. Loads and overwrites first write to another store, "
                    + "which is thrown away. Gets, YCSB and merges first read all keys, for at most six times the "
                    + "length of the work.",
            "Latencies beside merges count from when an operation is due (no coordinated omission).",
            "An open is measured when classes and native libraries are loaded. After SIGKILL, a sample of the"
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
                "Stave beside other embedded key-value stores: the same work, on the same machine, each store tuned as its own "
                        + "documentation advises. This table has " + keys + " keys of 16 bytes with values of "
                        + Text.valueLength(value) + ", each store writing in its fastest way.");
        paragraph(
                page,
                "The ratio in brackets says how many times as fast Stave is. **Bold** figures are better than Stave's. An empty "
                        + "cell is not measured, or the store cannot do it. *Machine limit* is the same work without a store.");
        paragraph(
                page,
                "All figures are from the run of " + fact(run, "started").replaceFirst("T.*", "") + " at commit "
                        + fact(run, "commit") + ", on " + fact(run, "processors") + " processors ("
                        + fact(run, "processor")
                        + "). [All results](performance/RESULTS.md) have the other sizes and works, latencies, memory and "
                        + "disk, and the settings of each store. Servers are compared with Redis and etcd "
                        + "[on a page of their own](performance/SERVERS.md).");
    }

    static void results(StringBuilder page, Run run) {
        page.append("# Results\n\n");
        paragraph(
                page,
                "All works of the run of " + fact(run, "started").replaceFirst("T.*", "") + ", which "
                        + "[PERFORMANCE.md](../PERFORMANCE.md) sums up and explains. Ratios say how many times as fast Stave is.");
    }

    private static String fact(Run run, String name) {
        return run.facts().getOrDefault(name, "unknown");
    }

    private static String spread(List<Double> spreads) {
        return spreads.isEmpty()
                ? "Every work ran once, so the run does not show how much a figure varies."
                : "Figures are medians; from the least to the greatest, half of them vary by less than "
                        + Text.percent(spreads.get(0)) + ", and all by less than "
                        + Text.percent(spreads.get(1) + 0.01) + ".";
    }

    static void losses(StringBuilder page) {
        page.append("## Where other stores win\n\n");
        paragraph(
                page,
                "Everything in which another store is ahead of Stave by a tenth or more: operations a second, times and bytes.");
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
        page.append("```\n./bench quick      # the main works in five minutes\n");
        page.append("./bench all        # everything, and this page: many hours, 100 GB of disk\n");
        page.append(again(run, tables)).append("\n```\n\n");
        paragraph(
                page,
                "Compare figures of one run only: another machine, or the same one on another day, gives other figures and other "
                        + "ratios. " + spread(tables.spreads())
                        + " Nothing here says how a store behaves with compressible values, on a slow disk, or after weeks. "
                        + "[RESULTS.md](performance/RESULTS.md#method) says how each work is measured.");
    }

    /** The command that measures the same stores again, at the size that most of them are compared at. */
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
        page.append(
                "| | version | a put survives | where puts are forced | get verifies a checksum | get without a copy |\n");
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
            case "PROCESS_CRASH" -> "death of the process";
            case "NOTHING" -> "neither";
            default -> "takes no part";
        };
    }
}
