package io.stave.cli.inspect;

import io.stave.cli.common.Json.OmitIfNull;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of verifying a store or some of its files.
 *
 * @param store the directory
 * @param generation the MANIFEST generation
 * @param segments the result for each segment and its hint
 * @param keydir the result of comparing the keydir with the segments; null if not requested, or if the store cannot be
 *     opened
 * @param image the result of verifying the keydir image; null if there is none, or if not requested
 * @param blobs the result of verifying every chunk of the live blobs; null if there are none, or if not requested
 * @param anomalies the problems found
 */
public record VerifyResult(
        String store,
        long generation,
        List<SegmentResult> segments,
        @Nullable KeydirResult keydir,
        @OmitIfNull @Nullable ImageFindings image,
        @OmitIfNull @Nullable BlobFindings blobs,
        List<Anomaly> anomalies)
        implements HasAnomalies {

    private static final int MAX_ROWS = 40;

    /**
     * The result for one segment and its hint.
     *
     * @param records the number of records, or of hint entries; null if they cannot all be read
     * @param verified whether all records are valid; null if not checked
     * @param hint the result for the hint; null if not checked
     * @param affected the keys that damage affects, if they are known
     */
    public record SegmentResult(
            long id,
            String file,
            String state,
            long length,
            @Nullable Long records,
            @Nullable Boolean verified,
            @Nullable HintState hint,
            @OmitIfNull @Nullable AffectedKeys affected) {

        private boolean isStandalone() {
            return state.equals(HintFindings.SegmentRef.UNKNOWN);
        }

        private SegmentResult in(Path directory) {
            return new SegmentResult(
                    id, directory.resolve(file).toString(), state, length, records, verified, hint, affected);
        }
    }

    /** The result of verifying a hint. */
    public enum HintState {
        /** Valid, and matches its segment. */
        GOOD,
        /** Missing, which only costs time. */
        MISSING,
        /** Damaged: recovery or a merge would reject it. */
        REJECTED,
        /** Passes verification but does not match its segment. */
        DIFFERENT,
        /** Passes verification, but its segment is damaged or unavailable for comparison. */
        NOT_COMPARED
    }

    /**
     * The result of comparing the recovered keydir with one rebuilt from all records. Expired keys are ignored.
     *
     * @param source always "hints"; a field of the JSON output
     * @param keys the number of keys in it
     * @param expected the number of keys according to the records
     * @param wrong the number of records it indexes incorrectly
     * @param unfinishedDrops the number of drops whose keys both sides leave out; null if there are none
     */
    public record KeydirResult(
            String source,
            long keys,
            long expected,
            long wrong,
            @OmitIfNull @Nullable Integer unfinishedDrops) {}

    /**
     * Combines the results for several targets. File names become relative to the common parent directory.
     *
     * @param directories the directory of each part
     */
    static VerifyResult combine(List<VerifyResult> parts, List<Path> directories) {
        boolean mixed = directories.stream().map(Path::isAbsolute).distinct().count() > 1;
        List<Path> paths = directories.stream()
                .map(path -> (mixed ? path.toAbsolutePath() : path).normalize())
                .toList();
        Path common = paths.get(0);
        while (common != null && !isParentOfAll(common, paths)) {
            common = common.getParent();
        }
        List<SegmentResult> segments = new ArrayList<>();
        List<Anomaly> anomalies = new ArrayList<>();
        for (int i = 0; i < parts.size(); i++) {
            Path directory = common == null ? paths.get(i) : common.relativize(paths.get(i));
            parts.get(i).segments.forEach(checked -> segments.add(checked.in(directory)));
            parts.get(i).anomalies.forEach(anomaly -> anomalies.add(anomaly.in(directory)));
        }
        long generation = paths.stream().distinct().count() == 1 ? parts.get(0).generation : 0;
        String name = common == null || common.toString().isEmpty() ? "." : common.toString();
        return new VerifyResult(name, generation, segments, null, null, null, anomalies);
    }

    private static boolean isParentOfAll(Path parent, List<Path> paths) {
        return paths.stream().allMatch(path -> path.startsWith(parent));
    }

    /** Prints a row per segment, then each anomaly in full. */
    void show(ReportPrinter printer) {
        Style style = printer.style();
        printer.heading("checked " + Text.safe(store));
        TextTable table = new TextTable(">segment", "file", "state", ">bytes", ">records", "verdict");
        List<SegmentResult> rows = rowsToShow(segments);
        for (SegmentResult checked : rows) {
            // Nothing reads an active segment when only hints are verified.
            boolean unread = checked.verified() == null && checked.hint() == null;
            Long records = checked.records();
            table.row(
                    checked.id() == 0 ? style.none() : Long.toString(checked.id()),
                    Text.safe(checked.file()),
                    checked.isStandalone() ? "standalone" : checked.state(),
                    unread ? style.none() : Units.bytes(checked.length()),
                    records == null ? "unknown" : Units.count(records),
                    unread ? style.dim("no hint yet") : verdict(checked, style));
        }
        printer.table(table);
        int more = segments.size() - rows.size();
        if (more > 0) {
            printer.line(style.dim("and " + Units.counted(more, "segment") + " more"));
        }
        if (keydir != null) {
            boolean good = keydir.wrong() == 0 && keydir.keys() == keydir.expected();
            printer.line("keydir "
                    + (good
                            ? style.good(style.tick()) + " matches the segments"
                            : style.bad(style.cross()) + " is wrong")
                    + ": " + Units.counted(keydir.keys(), "key")
                    + (image == null || image.usable() == 0 ? ", from the hints" : ", from the image and the hints"));
            Integer drops = keydir.unfinishedDrops();
            if (drops != null) {
                printer.line("not counting the keys of " + Units.counted(drops, "unfinished drop"));
            }
        }
        if (image != null) {
            String mark = image.unusable().isEmpty() ? style.good(style.tick()) : style.bad(style.cross());
            printer.line("keydir image " + mark + " " + image.describe());
        }
        BlobFindings.lines(blobs, style).forEach(line -> printer.line("blobs " + line));
        SegmentResult uncompared = segments.stream()
                .filter(checked -> checked.isStandalone() && !isDamaged(checked))
                .findFirst()
                .orElse(null);
        if (uncompared != null) {
            printer.line(
                    uncompared.hint() == null
                            ? "a segment outside a store cannot be compared with its MANIFEST: it may be incomplete"
                            : "a hint outside a store cannot be compared with its segment: it may not match");
        } else if (anomalies.isEmpty()) {
            printer.line(style.good(style.tick() + " no damage found"));
        }
        showAnomalies(printer);
        for (SegmentResult segment : segments) {
            if (segment.affected != null) {
                segment.affected.show(segment.file, printer);
            }
        }
    }

    /** If there are too many segments to list, prefers those with problems. */
    private static List<SegmentResult> rowsToShow(List<SegmentResult> all) {
        if (all.size() <= MAX_ROWS) {
            return all;
        }
        return all.stream()
                .sorted(Comparator.comparing((SegmentResult checked) -> !isDamaged(checked))
                        .thenComparing(VerifyResult::isValid))
                .limit(MAX_ROWS)
                .toList();
    }

    private static boolean isDamaged(SegmentResult checked) {
        return Boolean.FALSE.equals(checked.verified())
                || checked.hint() == HintState.REJECTED
                || checked.hint() == HintState.DIFFERENT;
    }

    private static boolean isValid(SegmentResult checked) {
        return !Boolean.FALSE.equals(checked.verified())
                && (checked.hint() == null || checked.hint() == HintState.GOOD);
    }

    private boolean hasUnsupportedHint(SegmentResult checked) {
        String hint = checked.isStandalone() ? checked.file() : checked.file().replaceFirst("\\.seg$", ".hint");
        return checked.hint() == HintState.REJECTED
                && anomalies.stream()
                        .anyMatch(found ->
                                found.isUnsupportedVersion() && found.file().equals(hint));
    }

    private String verdict(SegmentResult checked, Style style) {
        String hint = hasUnsupportedHint(checked) ? style.bad("hint version unsupported") : hint(checked.hint(), style);
        if (checked.verified() == null) {
            return hint;
        }
        boolean missing = anomalies.stream().anyMatch(found -> found.isMissing(checked.file()));
        String segment = checked.verified()
                ? style.good(style.tick() + " valid")
                : style.bad(style.cross() + (missing ? " missing" : " damaged"));
        return hint.isEmpty() ? segment : segment + ", " + hint;
    }

    private static String hint(@Nullable HintState hint, Style style) {
        if (hint == null) {
            return "";
        }
        return switch (hint) {
            case GOOD -> style.good("hint matches");
            case MISSING -> style.dim("no hint");
            case REJECTED -> style.bad("hint damaged");
            case DIFFERENT -> style.bad("hint differs");
            case NOT_COMPARED -> style.dim("hint checksums valid (contents unchecked)");
        };
    }
}
