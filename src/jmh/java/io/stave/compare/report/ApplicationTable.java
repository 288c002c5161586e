package io.stave.compare.report;

import io.stave.compare.application.ApplicationMetric;
import io.stave.compare.application.ColdWorkloads;
import io.stave.compare.application.Engine;
import io.stave.compare.application.ReplicaWorkloads;
import io.stave.compare.application.YoungDataWorkloads;

/** The tables of {@code ./bench applications}, {@code replica}, {@code cold} and {@code young-data}. */
public final class ApplicationTable {

    private ApplicationTable() {}

    /** {@return the comparison with SQLite} */
    public static String applications(int keys, Rounds rounds) {
        StringBuilder table = new StringBuilder("\n");
        table.append(Text.row(
                Text.count(keys) + " orders and counters",
                Engine.STAVE.title(),
                Engine.SQLITE.title(),
                "Stave's warm-up"));
        table.append("|---|--:|--:|--:|\n");
        for (ApplicationMetric metric : ApplicationMetric.values()) {
            Unit unit = unit(metric);
            String warmUp = unit == Unit.RATE
                    ? Math.round(rounds.spread(Engine.STAVE, metric.warmUp()).median()) + " s"
                    : "";
            table.append(Text.row(
                    metric.title(),
                    rounds.cell(Engine.STAVE, metric.name(), unit),
                    rounds.otherCell(metric.name(), unit),
                    warmUp));
        }
        return table.toString();
    }

    /** {@return the comparison with RocksDB} */
    public static String replica(int keys, Rounds rounds) {
        return rounds.heading(Text.count(keys) + " entries")
                + rounds.row("Append to the log, with truncations", ReplicaWorkloads.APPEND, Unit.RATE)
                + rounds.row("Truncate the log", ReplicaWorkloads.TRUNCATE, Unit.SECONDS)
                + rounds.row("Peak disk use of the log", ReplicaWorkloads.PEAK_DISK, Unit.BYTES)
                + rounds.row("Checkpoint of the state", ReplicaWorkloads.CHECKPOINT, Unit.SECONDS)
                + rounds.row("New bytes in checkpoints, per byte written", ReplicaWorkloads.UPLOAD, Unit.NUMBER)
                + rounds.row("Drop the state", ReplicaWorkloads.DROP, Unit.SECONDS)
                + rounds.row("The next scan", ReplicaWorkloads.NEXT_SCAN, Unit.SECONDS)
                + rounds.row("Until three quarters of the space are free", ReplicaWorkloads.FREED, Unit.SECONDS);
    }

    /** {@return the comparison of a cache and a log with RocksDB} */
    public static String youngData(Rounds cache, Rounds log) {
        return cache.heading("Workload")
                + cache.row("Cache: bytes written, per byte put", YoungDataWorkloads.WRITTEN, Unit.NUMBER)
                + cache.row("Cache: CPU time", YoungDataWorkloads.CPU, Unit.SECONDS)
                + log.row("Log: bytes written, per byte put", YoungDataWorkloads.WRITTEN, Unit.NUMBER)
                + log.row("Log: CPU time", YoungDataWorkloads.CPU, Unit.SECONDS)
                + log.row("Log: elapsed time", YoungDataWorkloads.SECONDS, Unit.SECONDS);
    }

    /** {@return the comparison of cold reads with RocksDB} */
    public static String cold(int keys, Rounds rounds) {
        return rounds.heading(Text.count(keys) + " keys, loaded in order")
                + rounds.row("Scan of 100 entries, per entry", ColdWorkloads.LOADED_SCANS, Unit.RATE)
                + rounds.row("The same with 10% overwritten", ColdWorkloads.OVERWRITTEN_SCANS, Unit.RATE)
                + rounds.row("Open, and " + Text.count(keys / 2) + " random gets", ColdWorkloads.GETS, Unit.SECONDS);
    }

    private static Unit unit(ApplicationMetric metric) {
        return switch (metric.kind()) {
            case RATE -> Unit.RATE;
            case SECONDS -> Unit.SECONDS;
            case BYTES -> Unit.BYTES;
        };
    }
}
