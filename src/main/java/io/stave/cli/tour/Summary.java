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

/** Shows what a tour has shown, on a page 80 characters wide. */
final class Summary {

    private static final String INDENT = "  ";
    private static final int WIDTH = 80;
    private static final int TOPIC = 10;
    private static final int LEFT_OUT_NAME = 29;
    private static final int LEFT_OUT_REASON = 37;
    private static final int LOSS_NAME = 32;
    private static final int MOST_LEFT_OUT = 12;
    private static final int MOST_LOSSES = 12;

    private static final String VERDICT = "%-22s%14s%8s%9s%8s%11s";
    private static final String OPENING = "%-15s%9s  %s%10s%7s%9s%11s";
    private static final int OPENING_BAR = 15;

    private static final int TOTAL_BAR = 42;
    private static final int SEGMENT_BAR = 16;
    private static final int SEGMENT = 37;
    private static final int MOST_SEGMENTS = 24;

    private final Tour.Result result;
    private final Style style;
    private final List<String> lines = new ArrayList<>();

    private Summary(Tour.Result result, Style style) {
        this.result = result;
        this.style = style;
    }

    /** Returns the page as lines. */
    static List<String> of(Tour.Result result, Style style) {
        Summary summary = new Summary(result, style);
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

    /** Names what was left out: all that is too long for a value, and of the rest so much that it stays readable. */
    static List<String> leftOut(TourInput input, Style style) {
        List<String> lines = new ArrayList<>();
        List<TourInput.LeftOut> leftOut = input.leftOut();
        int tooLong = (int) leftOut.stream().filter(TourInput.LeftOut::tooLong).count();
        int named = Math.min(leftOut.size(), Math.max(tooLong, MOST_LEFT_OUT));
        for (TourInput.LeftOut file : leftOut.subList(0, named)) {
            String name = Text.left(Text.shorten(Text.safe(file.name()), LEFT_OUT_NAME, style), LEFT_OUT_NAME);
            lines.add(style.dim(Text.left(lines.isEmpty() ? "left out" : "", TOPIC)) + name + "  "
                    + style.dim(Text.shorten(Text.safe(file.reason()), LEFT_OUT_REASON, style)));
        }
        if (leftOut.size() > named) {
            lines.add(" ".repeat(TOPIC) + style.dim("and " + Units.count(leftOut.size() - named) + " more"));
        }
        return lines;
    }

    private void writing() {
        Child.Death death = result.death();
        TourPlan plan = result.plan();
        topic(
                "written",
                "by a child JVM: " + Units.counted(death.puts(), "file") + " in " + Units.duration(death.putting())
                        + ", " + Units.rate(result.input().bytes(), death.putting()) + ", each forced to disk");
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
                VERDICT + "%6s",
                "compared with the disk",
                "acknowledged",
                "found",
                "deleted",
                "absent",
                "in flight",
                "lost")));
        int changed = 0;
        for (Check.Verdict verdict : result.verdicts()) {
            String row = String.format(
                    VERDICT,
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
            line(style.dim(Units.counted(changed, "file") + " changed on disk meanwhile: compared with what was put"));
        }
    }

    private void openings() {
        String noBar = " ".repeat(OPENING_BAR);
        line(style.dim(String.format(OPENING, "opened", "in", noBar, "segments", "hints", "scanned", "read")));
        long slowest = result.openings().stream()
                .mapToLong(opening -> opening.report().duration().toNanos())
                .max()
                .orElse(0);
        for (Tour.Opening opening : result.openings()) {
            RecoveryReport report = opening.report();
            line(String.format(
                    OPENING,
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
            line(style.dim("the kill tore " + cut.fileName() + ": cut at offset " + Units.count(cut.offset()) + ", "
                    + Units.bytes(cut.bytesDropped()) + " dropped"));
        }
        if (cuts.isEmpty()) {
            line(style.dim("the kill left no torn tail to be cut off"));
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
                + Units.counted(merge.recordsCopied(), "record") + " copied, "
                + Units.count(merge.recordsDropped()) + " garbage and "
                + Units.counted(merge.tombstonesDropped(), "tombstone") + " dropped"));
    }

    private void total(String label, List<SegmentStats> segments, long scale) {
        long live = live(segments);
        long garbage = garbage(segments);
        line(Text.left(label, TOPIC)
                + Bars.parts(live, garbage, scale, TOTAL_BAR, style)
                + Text.right(Units.bytes(live) + " live", 16)
                + style.dim(Text.right(Units.bytes(garbage), 10)));
    }

    /** A segment just begun holds nothing: there is nothing to show of it. */
    private static List<SegmentStats> filled(Stats stats) {
        return stats.segments().stream()
                .filter(segment -> segment.maxVersion() > 0)
                .toList();
    }

    private static long live(List<SegmentStats> segments) {
        return segments.stream().mapToLong(SegmentStats::liveBytes).sum();
    }

    private static long garbage(List<SegmentStats> segments) {
        return segments.stream().mapToLong(Summary::garbage).sum();
    }

    private static long garbage(SegmentStats segment) {
        return segment.deadBytes() + segment.tombstoneBytes();
    }

    /** The segments before and after the merge side by side, each as a bar of live and dead bytes. */
    private void segments() {
        List<SegmentStats> before = filled(result.before());
        List<SegmentStats> after = filled(result.after());
        String wall = " " + style.wall() + " ";
        line(style.dim(
                Text.left("before the merge: " + before.size(), SEGMENT) + wall + "after the merge: " + after.size()));
        long scale = Stream.concat(before.stream(), after.stream())
                .mapToLong(SegmentStats::length)
                .max()
                .orElse(0);
        int rows = Math.min(MOST_SEGMENTS, Math.max(before.size(), after.size()));
        for (int row = 0; row < rows; row++) {
            line((segment(before, row, scale) + " " + style.dim(style.wall()) + " " + segment(after, row, scale))
                    .stripTrailing());
        }
        if (before.size() > rows || after.size() > rows) {
            line(style.dim(Text.left(more(before.size() - rows), SEGMENT) + wall + more(after.size() - rows))
                    .stripTrailing());
        }
    }

    private String segment(List<SegmentStats> segments, int row, long scale) {
        if (row >= segments.size()) {
            return " ".repeat(SEGMENT);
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
            line(style.good(style.tick() + " lost 0") + "  all " + Units.count(result.writes())
                    + " acknowledged writes held, equal to the disk byte for byte");
            return;
        }
        line(style.bad(style.cross() + " lost " + Units.count(lost)));
        List<String> losses = new ArrayList<>();
        for (Check.Verdict verdict : result.verdicts()) {
            for (Check.Loss loss : verdict.losses()) {
                losses.add(Text.shorten(Text.safe(loss.name()), LOSS_NAME, style) + " " + loss.what() + " ("
                        + verdict.moment() + ")");
            }
        }
        losses.stream().limit(MOST_LOSSES).forEach(loss -> line("  " + loss));
        if (losses.size() > MOST_LOSSES) {
            line("  and " + Units.count(losses.size() - MOST_LOSSES) + " more findings");
        }
    }

    private void topic(String topic, String text) {
        line(style.dim(Text.left(topic, TOPIC)) + text);
    }

    private void line(String text) {
        lines.add(INDENT + text);
    }
}
