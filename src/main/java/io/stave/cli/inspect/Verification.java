package io.stave.cli.inspect;

import io.stave.cli.common.Json.OmitIfNull;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Table;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What was verified, and what came out.
 *
 * @param store the directory
 * @param generation which MANIFEST it was
 * @param segments the segments, with their hints
 * @param keydir the keydir against the segments; null if it was not asked for, or the store does not open
 * @param blobs the large values, every chunk of those that are live; null if there are none, or it was not asked for
 * @param anomalies what is wrong
 */
public record Verification(
        String store,
        long generation,
        List<Checked> segments,
        @Nullable Keydir keydir,
        @OmitIfNull @Nullable BlobFindings blobs,
        List<Anomaly> anomalies)
        implements HasAnomalies {

    private static final int MOST_ROWS = 40;

    /**
     * A segment, and its hint.
     *
     * @param records the number of records, or of hint entries; null if they cannot all be read
     * @param verified whether every record verifies; null if that was not asked for
     * @param hint what came out for the hint; null if that was not asked for
     */
    public record Checked(
            long id,
            String file,
            String state,
            long length,
            @Nullable Long records,
            @Nullable Boolean verified,
            @Nullable HintState hint) {

        private boolean isStandalone() {
            return state.equals(HintFindings.SegmentRef.UNKNOWN);
        }

        private Checked in(Path directory) {
            return new Checked(id, directory.resolve(file).toString(), state, length, records, verified, hint);
        }
    }

    /** What came out for a hint. */
    public enum HintState {
        /** An open believes it, and it says what the segment holds. */
        GOOD,
        /** There is none, which costs time only. */
        MISSING,
        /** An open, or a merge, does not believe it. */
        REJECTED,
        /** It is believed, and says something else than the segment. */
        DIFFERENT,
        /** It is believed; the segment itself is damaged, so that nobody can compare. */
        NOT_COMPARED
    }

    /**
     * The keydir that an open makes, against one made of all records; without what has expired.
     *
     * @param source where an open takes it from: the file KEYDIR, or the hints
     * @param keys how many keys it has
     * @param expected how many there are
     * @param wrong how many records it places wrongly
     */
    public record Keydir(String source, long keys, long expected, long wrong) {}

    /**
     * Combines the results for several targets. File names become relative to the common parent directory.
     *
     * @param directories the directory of each part
     */
    static Verification combine(List<Verification> parts, List<Path> directories) {
        boolean mixed = directories.stream().map(Path::isAbsolute).distinct().count() > 1;
        List<Path> paths = directories.stream()
                .map(path -> (mixed ? path.toAbsolutePath() : path).normalize())
                .toList();
        Path common = paths.get(0);
        while (common != null && !isParentOfAll(common, paths)) {
            common = common.getParent();
        }
        List<Checked> segments = new ArrayList<>();
        List<Anomaly> anomalies = new ArrayList<>();
        for (int i = 0; i < parts.size(); i++) {
            Path directory = common == null ? paths.get(i) : common.relativize(paths.get(i));
            parts.get(i).segments.forEach(checked -> segments.add(checked.in(directory)));
            parts.get(i).anomalies.forEach(anomaly -> anomalies.add(anomaly.in(directory)));
        }
        long generation = paths.stream().distinct().count() == 1 ? parts.get(0).generation : 0;
        String name = common == null || common.toString().isEmpty() ? "." : common.toString();
        return new Verification(name, generation, segments, null, null, anomalies);
    }

    private static boolean isParentOfAll(Path parent, List<Path> paths) {
        return paths.stream().allMatch(path -> path.startsWith(parent));
    }

    /** Prints a row per segment, then each anomaly in full. */
    void show(ReportPrinter printer) {
        Style style = printer.style();
        printer.heading("verified " + Text.safe(store));
        Table table = new Table(">segment", "file", "state", ">bytes", ">records", "verdict");
        List<Checked> rows = interesting(segments);
        for (Checked checked : rows) {
            // Nothing reads an active segment when only hints are verified.
            boolean unread = checked.verified() == null && checked.hint() == null;
            Long records = checked.records();
            table.row(
                    checked.id() == 0 ? style.none() : Long.toString(checked.id()),
                    Text.safe(checked.file()),
                    checked.isStandalone() ? "no store" : checked.state(),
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
                            ? style.good(style.tick()) + " agrees with every record"
                            : style.bad(style.cross()) + " is wrong")
                    + ": " + Units.counted(keydir.keys(), "key") + ", from the hints");
        }
        BlobFindings.lines(blobs, style).forEach(line -> printer.line("blobs " + line));
        Checked uncompared = segments.stream()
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
    }

    /** Of very many segments those with something to say come first. */
    private static List<Checked> interesting(List<Checked> all) {
        if (all.size() <= MOST_ROWS) {
            return all;
        }
        return all.stream()
                .sorted(Comparator.comparing((Checked checked) -> !isDamaged(checked))
                        .thenComparing(Verification::isSound))
                .limit(MOST_ROWS)
                .toList();
    }

    private static boolean isDamaged(Checked checked) {
        return Boolean.FALSE.equals(checked.verified())
                || checked.hint() == HintState.REJECTED
                || checked.hint() == HintState.DIFFERENT;
    }

    private static boolean isSound(Checked checked) {
        return !Boolean.FALSE.equals(checked.verified())
                && (checked.hint() == null || checked.hint() == HintState.GOOD);
    }

    private static String verdict(Checked checked, Style style) {
        String hint = hint(checked.hint(), style);
        if (checked.verified() == null) {
            return hint;
        }
        String segment =
                checked.verified() ? style.good(style.tick() + " verifies") : style.bad(style.cross() + " damaged");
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
            case NOT_COMPARED -> style.dim("hint checksums valid, not compared");
        };
    }
}
