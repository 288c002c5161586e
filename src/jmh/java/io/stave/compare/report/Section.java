package io.stave.compare.report;

import io.stave.compare.peer.WriteMethod;
import java.util.List;

/**
 * A section of the report: related workloads, with one table per value length.
 *
 * @param title the heading
 * @param text a description of what is measured
 * @param picture the name of the workload to chart, or empty
 * @param columns the columns of its tables
 */
record Section(String title, String text, String picture, List<Column> columns) {
    /** The rows of the first table of the page. */
    static final List<Column> SUMMARY = List.of(
            Column.main("Load in random order, puts/s", "load"),
            Column.main("Overwrite in random order, puts/s", "overwrite"),
            Column.main("Get, 1 thread, gets/s", "get-1"),
            Column.main("Get, 2 threads, gets/s", "get-2"),
            Column.main("95% gets, 5% updates (YCSB B)", "ycsb-b"),
            Column.main("Half gets, half updates (YCSB A)", "ycsb-a"),
            Column.main("Durable put, 1 thread, puts/s", "durable-1"),
            Column.main("Durable put, 64 threads, puts/s", "durable-64"),
            Column.main("Open after a clean close", "reopen"),
            Column.main("Open after SIGKILL", "reopen-killed"));

    /** The results that depend on the key count. */
    static final List<Column> GROWTH = List.of(
            Column.main("load, puts/s", "load"),
            Column.main("get, 1 thread, gets/s", "get-1"),
            Column.main("get of absent keys, gets/s", "miss-1"),
            Column.main("open after a clean close", "reopen"),
            Column.main("open by a scan", "reopen-scan"),
            Column.other("disk", "load", "diskBytes", Text::bytes),
            Column.other("memory", "load", "anonymousBytes", Text::bytes));

    static final List<Section> ALL = List.of(
            new Section(
                    "Loading",
                    "One thread puts each key once, in random order, into an empty store, without fsync. Results are puts "
                            + "per second. The ratio compares each store's fastest write method with Stave's.",
                    "load",
                    List.of(
                            Column.way("one by one", "load", WriteMethod.PUT),
                            Column.way("batches of 1,000", "load", WriteMethod.BATCH),
                            Column.way("asynchronous", "load", WriteMethod.ASYNC),
                            Column.ratio("ratio", "load"),
                            Column.main("keys in order", "load-sorted"),
                            Column.other("compaction afterwards", "load", "settleSeconds", Text::seconds),
                            Column.other("close", "load", "closeSeconds", Text::seconds),
                            Column.other("disk", "load", "diskBytes", Text::bytes),
                            Column.other("bytes written per byte put", "load", "writeAmplification", Text::digits),
                            Column.other("memory", "load", "anonymousBytes", Text::bytes))),
            new Section(
                    "Overwriting",
                    "One thread overwrites random keys until three times the data is written. Results are puts per second, "
                            + "including the time that merges or compactions need to catch up.",
                    "",
                    List.of(
                            Column.way("one by one", "overwrite", WriteMethod.PUT),
                            Column.way("batches of 1,000", "overwrite", WriteMethod.BATCH),
                            Column.way("asynchronous", "overwrite", WriteMethod.ASYNC),
                            Column.ratio("ratio", "overwrite"),
                            Column.other("catching up", "overwrite", "settleSeconds", Text::seconds),
                            Column.other("peak disk usage", "overwrite", "diskPeakBytes", Text::bytes),
                            Column.multiple("of the live data", "overwrite", "diskPeakBytes", "liveBytes"),
                            Column.other("bytes written per byte put", "overwrite", "writeAmplification", Text::digits),
                            Column.other("memory", "overwrite", "anonymousBytes", Text::bytes))),
            new Section(
                    "Durable puts",
                    "Every put is on stable storage when it returns. Results are puts per second by thread count. "
                            + "Stores that never fsync are excluded.",
                    "durable-64",
                    List.of(
                            Column.main("1 thread", "durable-1"),
                            Column.main("16 threads", "durable-16"),
                            Column.main("64 threads", "durable-64"),
                            Column.main("256 threads", "durable-256"),
                            Column.main("1 thread, asynchronous", "durable-async"))),
            new Section(
                    "Latency of durable puts",
                    "Median and 99th percentile of the same puts.",
                    "",
                    List.of(
                            Column.latency("1 thread", "durable-1", "put"),
                            Column.latency("16 threads", "durable-16", "put"),
                            Column.latency("64 threads", "durable-64", "put"),
                            Column.latency("256 threads", "durable-256", "put"))),
            new Section(
                    "Gets",
                    "Gets per second from a store in the page cache. Every store returns a copy of the value.",
                    "get-1",
                    List.of(
                            Column.main("uniform, 1 thread", "get-1"),
                            Column.main("uniform, 2 threads", "get-2"),
                            Column.main("Zipfian, 1 thread", "get-zipf-1"),
                            Column.main("Zipfian, 2 threads", "get-zipf-2"),
                            Column.main("absent keys, 1 thread", "miss-1"),
                            Column.main("absent keys, 2 threads", "miss-2"),
                            Column.other("memory", "get-1", "anonymousBytes", Text::bytes))),
            new Section(
                    "Keys in order",
                    "One thread reads keys in byte order, without values, from the stores that support it. Results are "
                            + "ranges per second, each starting at a random key, and keys per second.",
                    "",
                    List.of(Column.main("ranges of 100 keys", "range"), Column.main("all keys", "range-all"))),
            new Section(
                    "Reads and writes mixed",
                    "The core workloads of YCSB without scans, on two threads. Results are operations per second.",
                    "ycsb-a",
                    List.of(
                            Column.main("C: reads", "ycsb-c"),
                            Column.main("B: 5% updates", "ycsb-b"),
                            Column.main("D: newest read, 5% inserts", "ycsb-d"),
                            Column.main("A: half updates", "ycsb-a"),
                            Column.main("F: half read-modify-writes", "ycsb-f"))),
            new Section(
                    "Latency during merges",
                    "One thread gets while another overwrites at a fixed rate, which keeps merges or compactions busy. The "
                            + "first column is gets per second at full speed; the others are latencies at 2,000 gets per second. "
                            + "If a store does not report its merges, all its latencies count as during a merge.",
                    "",
                    List.of(
                            Column.main("gets/s", "merge"),
                            Column.other("get p99 without puts", "merge", "aloneGetP99Micros", Text::micros),
                            Column.other("between merges", "merge", "quietGetP99Micros", Text::micros),
                            Column.other("during a merge", "merge", "mergingGetP99Micros", Text::micros),
                            Column.other("p99.9 during a merge", "merge", "mergingGetP999Micros", Text::micros),
                            Column.other("put p99 during a merge", "merge", "mergingPutP99Micros", Text::micros),
                            Column.other("time spent merging", "merge", "mergingShare", Text::percent))),
            new Section(
                    "Opening",
                    "Time from the call to the first value, with the files in the page cache. Without hints, Stave scans its segments.",
                    "",
                    List.of(
                            Column.main("after a clean close", "reopen"),
                            Column.main("after SIGKILL", "reopen-killed"),
                            Column.other("acknowledged puts lost", "reopen-killed", "lostWrites", Text::whole),
                            Column.main("by a scan", "reopen-scan"))));
}
