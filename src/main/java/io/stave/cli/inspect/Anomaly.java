package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.RecoveryReport;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentNames;
import java.io.File;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Something in a file that is not what it should be.
 *
 * @param severity how bad it is
 * @param file the name of the file in the store
 * @param offset where in it, in bytes
 * @param expected what should be there
 * @param actual what is there
 * @param recovery what the next open does about it
 * @param advice what the reader may do
 */
public record Anomaly(
        Severity severity, String file, long offset, String expected, String actual, String recovery, String advice) {

    /** How bad an anomaly is. */
    public enum Severity {
        /** As it should be after a crash or an upgrade: it costs time at most. */
        HARMLESS,
        /** Bytes are not what was written, and nothing is lost: they say what can be found out otherwise. */
        ADVICE_LOST,
        /** Bytes are not what was written, and what they held is lost here. */
        DATA_LOST
    }

    /** The consequence of a damaged or missing hint. */
    static final String SCANS = "no data is lost: the segment is scanned whenever this hint is needed";

    /** The same, if only the filter is wrong, in which merges look for keys. */
    static final String NEEDS_NO_FILTER =
            "an open does not need the filter; merges keep tombstones that they could drop with it";

    /** The same, if only the index is wrong, by which keys are listed in order. */
    static final String NEEDS_NO_INDEX =
            "an open does not need the index; to list keys in order, the segment is read and sorted";

    private static final Pattern PLAIN_PATH =
            Pattern.compile("(?!-)[\\p{L}\\p{N}_./:@+ " + (File.separatorChar == '\\' ? "\\\\" : "") + "-]+");

    /** Tells each of them in full. */
    static void show(List<Anomaly> anomalies, ReportPrinter printer) {
        Style style = printer.style();
        for (Anomaly anomaly : anomalies) {
            String mark = anomaly.isCorruption() ? style.bad(style.cross()) : style.dim(style.dot());
            printer.line(
                    mark + " " + style.bold(Text.safe(anomaly.file) + " at offset " + Units.count(anomaly.offset)));
            anomaly.details()
                    .forEach((name, what) -> printer.line("  " + style.dim(Text.left(name, 10)) + Text.safe(what)));
        }
    }

    /** What there is to tell, by the names that people read. */
    public Map<String, String> details() {
        Map<String, String> details = new LinkedHashMap<>();
        details.put("expected", expected);
        details.put("found", actual);
        details.put("recovery", recovery);
        details.put("fix", advice);
        return details;
    }

    /** Returns a copy whose file name is qualified with a directory. */
    Anomaly in(Path directory) {
        return new Anomaly(severity, directory.resolve(file).toString(), offset, expected, actual, recovery, advice);
    }

    /** What they tell the shell. */
    static int exitCode(List<Anomaly> anomalies) {
        return anomalies.stream().anyMatch(Anomaly::isCorruption) ? ExitCode.CORRUPTION : ExitCode.OK;
    }

    /** Something wrong in a file that lies in no store. */
    static Anomaly alone(String file, long offset, String expected, String actual) {
        String recovery = "unknown: the file is not in a store";
        String advice =
                switch (actual) {
                    case "STAVESEG" -> "look at it with 'stave segment': it is a segment";
                    case "STAVEHNT" -> "look at it with 'stave hint': it is a hint";
                    default -> "copy the file again, or look at the one that the store has";
                };
        return new Anomaly(Severity.DATA_LOST, file, offset, expected, actual, recovery, advice);
    }

    /** Something in a hint that does not verify, and what that means for an open. */
    static Anomaly hint(SegmentFiles files, BadHintException bad, String recovery) {
        ListedSegment listed = files.listed();
        if (listed == null) {
            return alone(files.hint(), bad.offset(), bad.expected(), bad.actual());
        }
        return hint(files.hint(), bad.offset(), bad.expected(), bad.actual(), recovery, rebuild(files, listed));
    }

    /** Hints, and the keydir, only say what can be found out otherwise. */
    private static Anomaly hint(
            String file, long offset, String expected, String actual, String recovery, String advice) {
        return new Anomaly(Severity.ADVICE_LOST, file, offset, expected, actual, recovery, advice);
    }

    private static String rebuild(SegmentFiles files, ListedSegment segment) {
        return "run '" + rebuildCommand(files, segment.id()) + "', or leave it to a long-running writer";
    }

    /** A path that a shell might interpret is left out, because no quoting suits every shell. */
    private static String rebuildCommand(SegmentFiles files, long segmentId) {
        String store = files.directory().path().toString();
        String shown = store.isEmpty() ? "." : PLAIN_PATH.matcher(store).matches() ? store : "STORE";
        return "stave hint rebuild " + (shown.contains(" ") ? '"' + shown + '"' : shown) + " " + segmentId;
    }

    /** A segment without a hint. */
    static Anomaly noHint(SegmentFiles files, ListedSegment segment) {
        boolean sealed = segment.isSealed();
        String expected = sealed ? "a hint for each sealed segment" : "no hint until the segment is sealed";
        String recovery = sealed ? SCANS : "the next open scans the segment";
        String advice = sealed ? rebuild(files, segment) : "none needed";
        return new Anomaly(Severity.HARMLESS, files.hint(), 0, expected, "no file", recovery, advice);
    }

    /** A hint that is believed and does not say what its segment holds. */
    static Anomaly different(SegmentFiles files, HintDiff.Result diff) {
        HintDiff.Difference first = diff.differences().get(0);
        String expected =
                "at offset " + first.offset() + " of the segment, of key " + first.key() + ": " + first.segment();
        String others = diff.differing() == 1 ? "" : ", and " + (diff.differing() - 1) + " other differences";
        String recovery = "none: the hint verifies, so it is believed";
        String advice = "run '" + rebuildCommand(files, diff.segment().id()) + "', and report this as a bug";
        return hint(files.hint(), 0, expected, first.hint() + others, recovery, advice);
    }

    /** A hint that an open has refused. */
    static Anomaly rejected(RecoveryReport.RejectedHint hint) {
        String advice =
                "run 'stave hint verify STORE' to see where it is wrong, and 'stave hint rebuild STORE' to repair it";
        return hint(hint.fileName(), 0, "a hint that verifies", hint.reason(), SCANS, advice);
    }

    /** Damage in a segment. */
    static Anomaly of(CorruptionException damage, boolean hintGood) {
        String recovery = hintGood
                ? "the next open does not notice, for it reads the hint; a read of a damaged key throws, and merges"
                        + " leave the segment alone"
                : "an open for writing refuses: nothing is changed before you decide";
        String advice = "restore the file from a copy; or run 'stave repair STORE', which keeps all that verifies and"
                + " names what is lost; and check the disk";
        return lost(damage, recovery, advice);
    }

    private static Anomaly lost(CorruptionException damage, String recovery, String advice) {
        return new Anomaly(
                Severity.DATA_LOST,
                damage.file(),
                damage.offset(),
                damage.expected(),
                damage.actual(),
                recovery,
                advice);
    }

    /** A segment that the MANIFEST lists and that is not there. */
    static Anomaly missing(ListedSegment segment) {
        String length = segment.isSealed() ? " of " + segment.length() + " bytes" : "";
        String expected = "a segment" + length + " that the MANIFEST lists";
        return of(new CorruptionException(SegmentNames.segment(segment.id()), 0, expected, "no file"), false);
    }

    /** A tail that no sync marker vouches for: what a crash leaves, or a write that is under way. */
    static Anomaly torn(String file, ScanResult tail) {
        String recovery =
                "if no process is writing here, the next open cuts it off: it was never acknowledged as durable";
        return new Anomaly(Severity.HARMLESS, file, tail.end(), tail.expected(), tail.actual(), recovery, "let it be");
    }

    /** A blob that is damaged or missing, the value of a key. */
    static Anomaly blob(CorruptionException damage, String key) {
        String recovery = "none: an open does not read it; a read of the key " + key + " throws";
        String advice =
                "put the file back from a copy while the store is closed, or put the value again; and check the disk";
        return lost(damage, recovery, advice);
    }

    /** A keydir that is not what the records say. */
    static Anomaly keydir(Verification.Keydir keydir) {
        String file = "the hints together";
        String expected = "the newest record of each of " + keydir.expected() + " keys";
        String actual = keydir.keys() + " keys, and " + keydir.wrong() + " records placed wrongly";
        String recovery = "none: each file verifies, so they are believed";
        String advice = "delete all *.hint while the store is closed: the next open reads the segments."
                + " Report this: it is a bug";
        return new Anomaly(Severity.DATA_LOST, file, 0, expected, actual, recovery, advice);
    }

    /** Whether it makes a command exit as corruption does. */
    public boolean isCorruption() {
        return severity != Severity.HARMLESS;
    }
}
