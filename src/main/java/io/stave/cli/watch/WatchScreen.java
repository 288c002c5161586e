package io.stave.cli.watch;

import io.stave.cli.terminal.Bars;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Formats a sample as a full screen or as a single line. */
final class WatchScreen {

    private static final int BAR_WIDTH = 50;
    private static final int LABEL_WIDTH = 12;

    /** Older statistics mean that the writer is idle or was killed. */
    private static final Duration STALE_AFTER = Duration.ofSeconds(5);

    private WatchScreen() {}

    static List<String> lines(Sample now, String store, Instant time, Style style) {
        long live = now.count("space.liveBytes");
        long garbage = now.count("space.deadBytes") + now.count("space.tombstoneBytes");
        Map<String, String> topics = new LinkedHashMap<>();
        topics.put("bytes", Bars.parts(live, garbage, Math.max(1, live + garbage), BAR_WIDTH, style));
        topics.put(
                "",
                Units.bytes(live) + " live, " + Units.bytes(garbage) + " garbage, " + bytes(now, "space.pinnedBytes")
                        + " in use by readers");
        long blobs = now.count("blobs.count");
        if (blobs > 0) {
            topics.put("blobs", Units.counted(blobs, "value") + " of " + bytes(now, "blobs.bytes") + " in blob files");
        }
        topics.put(
                "keys",
                count(now, "keys") + " in " + Units.counted(now.count("segments.count"), "segment") + ", version "
                        + now.count("lastVersion"));
        topics.put(
                "writes",
                rate(now, "operations.puts") + " puts/s, " + rate(now, "operations.deletes") + " deletes/s, "
                        + Units.bytes(now.rate("commits.bytesWritten")) + "/s");
        topics.put("reads", rate(now, "operations.hits") + " hits/s, " + rate(now, "operations.misses") + " misses/s");
        topics.put(
                "syncs",
                rate(now, "commits.forceNanos.count") + "/s, median " + nanos(now, "commits.forceNanos.median")
                        + ", 99th percentile " + nanos(now, "commits.forceNanos.p99"));
        topics.put(
                "merges",
                count(now, "merges.count") + (now.is("merges.running") ? ", one is running" : "") + ", "
                        + Units.bytes(now.rate("merges.bytesWritten")) + "/s written");
        String delay = "backPressure.delayNanos";
        topics.put(
                "write delay",
                now.count(delay) > 0 ? style.bad(nanos(now, delay)) + " per group, until merges catch up" : "none");
        topics.put(
                "snapshots",
                now.count("snapshots.open") + " open, " + bytes(now, "snapshots.undoBytes")
                        + " of overwritten data kept in memory");
        topics.put(
                "keydir",
                bytes(now, "keydir.bytes")
                        + String.format(Locale.ROOT, " of memory, %.0f%% full", 100 * now.number("keydir.load")));

        List<String> lines = new ArrayList<>();
        Duration age = now.age(time);
        String unchanged = age.compareTo(STALE_AFTER) > 0 ? "  unchanged for " + age.toSeconds() + " s" : "";
        lines.add(style.bold(Text.safe(store)) + "  " + style.dim(Text.safe(now.time()) + unchanged));
        topics.forEach((name, what) -> lines.add("  " + style.dim(Text.left(name, LABEL_WIDTH)) + what));
        return lines;
    }

    private static String count(Sample sample, String name) {
        return Units.count(sample.count(name));
    }

    private static String rate(Sample sample, String name) {
        return Units.count(sample.rate(name));
    }

    private static String bytes(Sample sample, String name) {
        return Units.bytes(sample.count(name));
    }

    private static String nanos(Sample sample, String name) {
        return Units.duration(Duration.ofNanos(sample.count(name)));
    }

    static String header() {
        return "time                                  keys        live     garbage    puts/s    gets/s   syncs/s"
                + "  merges";
    }

    static String line(Sample now) {
        return String.format(
                "%-30s%12s%12s%12s%10s%10s%10s%8s",
                Text.safe(now.time()),
                count(now, "keys"),
                bytes(now, "space.liveBytes"),
                bytes(now, "space.deadBytes"),
                rate(now, "operations.puts"),
                Units.count(now.rate("operations.hits") + now.rate("operations.misses")),
                rate(now, "commits.forceNanos.count"),
                count(now, "merges.count"));
    }
}
