package io.stave.cli.tour;

import io.stave.MergeReport;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.cli.terminal.Bars;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Formats the results of a tour for an 80-column terminal. */
final class TourSummary {

    private static final String INDENT = "  ";
    private static final int WIDTH = 80;
    private static final int LABEL_WIDTH = 10;
    private static final int SKIPPED_NAME_WIDTH = 29;
    private static final int SKIPPED_REASON_WIDTH = 37;
    private static final int LOSS_NAME_WIDTH = 32;
    private static final int MAX_SKIPPED_SHOWN = 12;
    private static final int MAX_LOSSES_SHOWN = 12;

    private static final String CHECK_ROW_FORMAT = "%-22s%14s%8s%9s%8s%11s";
    private static final String OPEN_ROW_FORMAT = "%-15s%9s  %s%10s%7s%9s%11s";
    private static final int OPENING_BAR = 15;

    private static final int TOTAL_BAR = 42;
    private static final int SEGMENT_BAR = 16;
    private static final int SEGMENT_COLUMN_WIDTH = 37;
    private static final int MAX_SEGMENTS_SHOWN = 24;

    private final Tour.Result result;
    private final Style style;
    private final List<String> lines = new ArrayList<>();

    private TourSummary(Tour.Result result, Style style) {
        this.result = result;
        this.style = style;
    }

    static List<String> of(Tour.Result result, Style style) {
        TourSummary summary = new TourSummary(result, style);
        List<Runnable> sections = List.of(
                summary::input,
                summary::writing,
                summary::verdicts,
                summary::openings,
                summary::merge,
                summary::segments,
                summary::conclusion);
        for (Runnable section : sections) {
            summary.lines.add("");
            section.run();
        }
        summary.lines.add("");
        return summary.lines;
    }

    private void input() {
        TourInput input = result.input();
        String title = "Stave tour";
        String extent = "  " + Units.counted(input.files().size(), "file") + ", " + Units.bytes(input.bytes()) + ": ";
        int room = WIDTH - INDENT.length() - title.length() - extent.length();
        line(style.bold(title) + extent + Text.shorten(Text.safe(input.origin()), room, style));
        leftOut(input, style).forEach(this::line);
    }

    /** Lists skipped files: all oversized ones, and others up to a limit. */
    static List<String> leftOut(TourInput input, Style style) {
        List<String> lines = new ArrayList<>();
        List<TourInput.SkippedFile> leftOut = input.leftOut();
        int tooLong =
                (int) leftOut.stream().filter(TourInput.SkippedFile::tooLong).count();
        int named = Math.min(leftOut.size(), Math.max(tooLong, MAX_SKIPPED_SHOWN));
        for (TourInput.SkippedFile file : leftOut.subList(0, named)) {
            String name =
                    Text.left(Text.shorten(Text.safe(file.name()), SKIPPED_NAME_WIDTH, style), SKIPPED_NAME_WIDTH);
            lines.add(style.dim(Text.left(lines.isEmpty() ? "skipped" : "", LABEL_WIDTH)) + name + "  "
                    + style.dim(Text.shorten(Text.safe(file.reason()), SKIPPED_REASON_WIDTH, style)));
        }
        if (leftOut.size() > named) {
            lines.add(" ".repeat(LABEL_WIDTH) + style.dim("and " + Units.count(leftOut.size() - named) + " more"));
        }
        return lines;
    }

    private void writing() {
        ChildWriter.KillResult death = result.death();
        TourPlan plan = result.plan();
        topic(
                "written",
                "by a child JVM: " + Units.counted(death.puts(), "file") + " in " + Units.duration(death.putting())
                        + ", " + Units.rate(result.input().bytes(), death.putting()) + ", each fsynced");
        topic(
                "changed",
                Units.count(plan.count(TourPlan.Role.OVERWRITE)) + " to be overwritten, "
                        + Units.count(plan.count(TourPlan.Role.DELETE)) + " to be deleted");
        topic(
                "killed",
                "with SIGKILL after " + Units.count(death.changes()) + " of "
                        + Units.counted(plan.changes().size(), "change") + ", "
                        + Units.count(death.inFlight()) + " in flight: exit code " + death.exitCode());
    }

    private void verdicts() {
        line(style.dim(String.format(
                CHECK_ROW_FORMAT + "%6s",
                "compared with the disk",
                "acknowledged",
                "found",
                "deleted",
                "absent",
                "in flight",
                "lost")));
        int changed = 0;
        for (TourChecker.CheckResult verdict : result.verdicts()) {
            String row = String.format(
                    CHECK_ROW_FORMAT,
                    verdict.moment(),
                    Units.count(verdict.acknowledged()),
                    Units.count(verdict.found()),
                    Units.count(verdict.deleted()),
                    Units.count(verdict.absent()),
                    verdict.inFlight() == 0 ? style.none() : Units.count(verdict.inFlight()));
            String lost = Text.right(Units.count(verdict.losses().size()), 6);
            line(row + (verdict.losses().isEmpty() ? style.good(lost) : style.bad(lost)));
            changed = Math.max(changed, verdict.changedOnDisk());
        }
        if (changed > 0) {
            line(style.dim(Units.counted(changed, "file") + " changed on disk during the tour: checked by checksum"));
        }
    }

    private void openings() {
        String noBar = " ".repeat(OPENING_BAR);
        line(style.dim(String.format(OPEN_ROW_FORMAT, "opened", "in", noBar, "segments", "hints", "scanned", "read")));
        long slowest = result.openings().stream()
                .mapToLong(opening -> opening.report().duration().toNanos())
                .max()
                .orElse(0);
        for (Tour.Opening opening : result.openings()) {
            RecoveryReport report = opening.report();
            line(String.format(
                    OPEN_ROW_FORMAT,
                    opening.moment(),
                    Units.duration(report.duration()),
                    Bars.smooth(report.duration().toNanos(), slowest, OPENING_BAR, style),
                    Units.count(report.segments()),
                    Units.count(report.segmentsFromHints()),
                    Units.count(report.segmentsScanned()),
                    Units.bytes(report.bytesScanned())));
        }
        List<RecoveryReport.Cut> cuts = result.openings().get(0).report().cuts();
        for (RecoveryReport.Cut cut : cuts) {
            line(style.dim("the kill tore " + cut.fileName() + ": truncated at offset " + Units.count(cut.offset())
                    + ", " + Units.bytes(cut.bytesDropped()) + " dropped"));
        }
        if (cuts.isEmpty()) {
            line(style.dim("the kill left no torn tail to truncate"));
        }
    }

    private void merge() {
        line(style.dim("segments  ")
                + style.accent(style.full())
                + style.dim(" live  ")
                + style.dim(style.hollow() + " garbage"));
        List<SegmentStats> before = filled(result.before());
        List<SegmentStats> after = filled(result.after());
        long scale = Math.max(live(before) + garbage(before), live(after) + garbage(after));
        total("before", before, scale);
        total("after", after, scale);
        MergeReport merge = result.merge();
        line(style.dim("merged in " + Units.duration(merge.duration()) + ": "
                + Units.counted(merge.recordsCopied(), "record") + " copied; dropped "
                + Units.counted(merge.recordsDropped(), "dead record") + " and "
                + Units.counted(merge.tombstonesDropped(), "tombstone")));
    }

    private void total(String label, List<SegmentStats> segments, long scale) {
        long live = live(segments);
        long garbage = garbage(segments);
        line(Text.left(label, LABEL_WIDTH)
                + Bars.parts(live, garbage, scale, TOTAL_BAR, style)
                + Text.right(Units.bytes(live) + " live", 16)
                + style.dim(Text.right(Units.bytes(garbage), 10)));
    }

    /** Returns the segments that contain records. */
    private static List<SegmentStats> filled(Stats stats) {
        return stats.segments().stream()
                .filter(segment -> segment.maxVersion() > 0)
                .toList();
    }

    private static long live(List<SegmentStats> segments) {
        return segments.stream().mapToLong(SegmentStats::liveBytes).sum();
    }

    private static long garbage(List<SegmentStats> segments) {
        return segments.stream().mapToLong(TourSummary::garbage).sum();
    }

    private static long garbage(SegmentStats segment) {
        return segment.deadBytes() + segment.tombstoneBytes();
    }

    /** Shows the segments before and after the merge side by side, as bars of live and dead bytes. */
    private void segments() {
        List<SegmentStats> before = filled(result.before());
        List<SegmentStats> after = filled(result.after());
        String wall = " " + style.columnSeparator() + " ";
        line(style.dim(Text.left("before the merge: " + before.size(), SEGMENT_COLUMN_WIDTH) + wall
                + "after the merge: " + after.size()));
        long scale = Stream.concat(before.stream(), after.stream())
                .mapToLong(SegmentStats::length)
                .max()
                .orElse(0);
        int rows = Math.min(MAX_SEGMENTS_SHOWN, Math.max(before.size(), after.size()));
        for (int row = 0; row < rows; row++) {
            line((segment(before, row, scale) + " " + style.dim(style.columnSeparator()) + " "
                            + segment(after, row, scale))
                    .stripTrailing());
        }
        if (before.size() > rows || after.size() > rows) {
            line(style.dim(Text.left(more(before.size() - rows), SEGMENT_COLUMN_WIDTH)
                            + wall
                            + more(after.size() - rows))
                    .stripTrailing());
        }
    }

    private String segment(List<SegmentStats> segments, int row, long scale) {
        if (row >= segments.size()) {
            return " ".repeat(SEGMENT_COLUMN_WIDTH);
        }
        SegmentStats segment = segments.get(row);
        long live = segment.liveBytes();
        return Text.right(Long.toString(segment.id()), 4) + " "
                + Bars.parts(live, garbage(segment), scale, SEGMENT_BAR, style)
                + Text.right(Units.bytes(segment.length()), 10)
                + style.dim(Text.right(Units.percent(live, live + garbage(segment)), 6));
    }

    private static String more(int count) {
        return count > 0 ? "     and " + Units.count(count) + " more" : "";
    }

    private void conclusion() {
        long lost = result.lost();
        if (lost == 0) {
            line(style.good(style.tick() + " no data lost") + ": all " + Units.count(result.writes())
                    + " acknowledged writes survived, verified byte for byte");
            return;
        }
        line(style.bad(style.cross() + " " + Units.counted(lost, "file") + " lost"));
        List<String> losses = new ArrayList<>();
        for (TourChecker.CheckResult verdict : result.verdicts()) {
            for (TourChecker.Loss loss : verdict.losses()) {
                losses.add(Text.shorten(Text.safe(loss.name()), LOSS_NAME_WIDTH, style) + " " + loss.what() + " ("
                        + verdict.moment() + ")");
            }
        }
        losses.stream().limit(MAX_LOSSES_SHOWN).forEach(loss -> line("  " + loss));
        if (losses.size() > MAX_LOSSES_SHOWN) {
            line("  and " + Units.count(losses.size() - MAX_LOSSES_SHOWN) + " more findings");
        }
    }

    private void topic(String topic, String text) {
        line(style.dim(Text.left(topic, LABEL_WIDTH)) + text);
    }

    private void line(String text) {
        lines.add(INDENT + text);
    }
}
