package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.KeySpaces;
import io.stave.cli.common.StorePaths;
import io.stave.cli.common.UserPath;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ReportPrinter;
import io.stave.cli.terminal.Style;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.recovery.OrphanFiles;
import io.stave.engine.recovery.StrayFiles;
import io.stave.engine.repair.DictionaryCopies;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A problem found in a store file, with its consequences and the suggested fix.
 *
 * @param severity how serious it is
 * @param file the file's name within the store
 * @param offset the byte offset in the file
 * @param expected what should be at that offset
 * @param actual what was found
 * @param recovery how the next open handles it
 * @param advice what the user can do
 */
public record Anomaly(
        Severity severity, String file, long offset, String expected, String actual, String recovery, String advice) {

    public enum Severity {
        /** Normal after a crash or an upgrade; costs time at most. */
        HARMLESS,
        /** A hint or the keydir image is corrupt. No data is lost, since it can be rebuilt. */
        ADVICE_LOST,
        /** One of two copies of a dictionary is corrupt. No data is lost, since a repair restores it. */
        COPY_LOST,
        /** Data is corrupt and cannot be recovered from this store. */
        DATA_LOST
    }

    /** The consequence of a damaged or missing hint. */
    static final String RECOVERY_SCANS_SEGMENT = "no data is lost: the segment is scanned whenever this hint is needed";

    /** The consequence of a damaged Bloom filter, which merges use to look up keys. */
    static final String RECOVERY_WITHOUT_FILTER =
            "opening the store does not need the filter; without it, merges keep tombstones they could otherwise drop";

    /** The consequence of a damaged hint index, which is used for ordered scans. */
    static final String RECOVERY_WITHOUT_INDEX =
            "opening the store does not need the index; ordered scans read and sort the segment instead";

    /** What is expected of a file whose header is intact but has an unknown format version. */
    static final String SUPPORTED_VERSION = "a format version that this release reads";

    private static final String OPEN_FAILS = "opening the store for writing fails and changes nothing";

    private static final String NO_FILE = "no file";

    private static final String COPY_AGAIN = "copy the file again, or inspect the original in the store";

    /** What to do with a file that was given to the wrong command, by its magic. */
    private static final Map<String, String> ADVICE_BY_MAGIC = Map.of(
            "STAVESEG", "this is a segment: inspect it with 'stave segment'",
            "STAVEHNT", "this is a hint: inspect it with 'stave hint'",
            "STAVEMAN", "this is a MANIFEST: inspect its store with 'stave info'");

    /** Prints each anomaly with all its details. */
    static void show(List<Anomaly> anomalies, ReportPrinter printer) {
        Style style = printer.style();
        for (Anomaly anomaly : anomalies) {
            String mark = anomaly.isCorruption() ? style.bad(style.cross()) : style.dim(style.dot());
            printer.line(mark + " " + style.bold(Text.safe(anomaly.location())));
            anomaly.details()
                    .forEach((name, what) -> printer.line("  " + style.dim(Text.left(name, 10)) + Text.safe(what)));
        }
    }

    boolean isMissing(String name) {
        return file.equals(name) && actual.equals(NO_FILE);
    }

    /** Returns the file, and the offset unless the file is missing. */
    public String location() {
        return actual.equals(NO_FILE) ? file : file + " at offset " + Units.count(offset);
    }

    /** Returns the details by display label. */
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

    /** Returns the exit code for these anomalies. */
    static int exitCode(List<Anomaly> anomalies) {
        return anomalies.stream().anyMatch(Anomaly::isCorruption) ? ExitCode.CORRUPTION : ExitCode.OK;
    }

    /** Damage in a file that is not part of a store. */
    static Anomaly standalone(String file, long offset, String expected, String actual) {
        String recovery = ADVICE_BY_MAGIC.containsKey(actual) ? "none needed" : "unknown: the file is not in a store";
        String advice = expected.equals(SUPPORTED_VERSION)
                ? "inspect it with the release that wrote it, or a newer one"
                : ADVICE_BY_MAGIC.getOrDefault(actual, COPY_AGAIN);
        return new Anomaly(Severity.DATA_LOST, file, offset, expected, actual, recovery, advice);
    }

    /** A hint that fails verification, with the consequence for recovery. */
    static Anomaly hint(SegmentFiles files, BadHintException bad, String recovery) {
        ListedSegment listed = files.listed();
        if (listed == null) {
            return standalone(files.hint(), bad.offset(), bad.expected(), bad.actual());
        }
        return hint(files.hint(), bad.offset(), bad.expected(), bad.actual(), recovery, rebuild(files, listed));
    }

    /** Hints are derived data, so damage to them loses nothing. */
    private static Anomaly hint(
            String file, long offset, String expected, String actual, String recovery, String advice) {
        return new Anomaly(Severity.ADVICE_LOST, file, offset, expected, actual, recovery, advice);
    }

    private static String rebuild(SegmentFiles files, ListedSegment segment) {
        return "run '" + rebuildCommand(files, segment.id())
                + "' while no writer has the store open, or restart the writer and let it run for a few minutes";
    }

    private static String rebuildCommand(SegmentFiles files, long segmentId) {
        return "stave hint rebuild " + UserPath.asArgument(files.directory().path(), "STORE") + " " + segmentId;
    }

    private static String runRepair(StoreDirectory store) {
        // A repair would turn a checkpoint into a store.
        return StorePaths.isCheckpoint(store.path())
                ? "copy this checkpoint and run 'stave repair' on the copy"
                : "run 'stave repair " + UserPath.asArgument(store.path(), "STORE") + "'";
    }

    /** Copying a file by hand may bring that of another fork. */
    private static String mend(StoreDirectory store) {
        return StorePaths.isCheckpoint(store.path())
                ? "run 'stave restore --salvage' on this checkpoint"
                : runRepair(store) + ", with --from=BACKUPS if you have any";
    }

    /** A segment without a hint. */
    static Anomaly noHint(SegmentFiles files, ListedSegment segment) {
        boolean sealed = segment.isSealed();
        String expected = sealed ? "a hint for each sealed segment" : "no hint until the segment is sealed";
        String recovery = sealed ? RECOVERY_SCANS_SEGMENT : "the next open scans the segment";
        String advice = sealed ? rebuild(files, segment) : "none needed";
        return new Anomaly(Severity.HARMLESS, files.hint(), 0, expected, NO_FILE, recovery, advice);
    }

    /** A hint that passes verification but does not match its segment. */
    static Anomaly different(SegmentFiles files, HintDiff.Result diff) {
        HintDiff.Difference first = diff.differences().get(0);
        String expected = "at offset " + first.offset() + " of the segment, key "
                + KeySpaces.readable(first.key(), ByteEncoding.AUTO) + ": " + first.segment();
        String others = diff.differing() == 1 ? "" : ", and " + (diff.differing() - 1) + " other differences";
        String recovery = "none: the hint's checksums are valid, so it is trusted";
        String advice = "run '" + rebuildCommand(files, diff.segment().id()) + "', and report this as a bug";
        return hint(files.hint(), 0, expected, first.hint() + others, recovery, advice);
    }

    /** Unusable tables of the keydir image, given the reason for each by file name. */
    static Anomaly tables(StoreDirectory store, Map<String, String> reasons) {
        Map.Entry<String, String> first = reasons.entrySet().iterator().next();
        String others = reasons.size() == 1 ? "" : "; " + reasons.size() + " tables are unusable, which --json lists";
        return hint(
                first.getKey(),
                0,
                "a usable table of the keydir image",
                first.getValue() + others,
                "no data is lost: an open loads these keys from the hints, which takes longer",
                runRepair(store) + " while no writer has the store open, or restart the writer and let it run");
    }

    /** Damage in a segment. */
    static Anomaly of(StoreDirectory store, CorruptionException damage, boolean hintGood) {
        if (damage.file().equals(ManifestFile.NAME)) {
            return unlisted(store, damage);
        }
        String recovery = hintGood
                ? "the store opens normally from the hint; reading a damaged key fails, and merges skip the"
                        + " segment until each such key has been put again or deleted"
                : OPEN_FAILS;
        String advice = (hintGood ? "put the affected keys again or delete them, and merge. Otherwise " : "")
                + mend(store)
                + ". It keeps all intact records and lists what is lost; also check the disk";
        return lost(damage, recovery, waitForWriter(store, damage) + advice);
    }

    /** Damage in a segment that is not sealed. */
    static Anomaly inLog(StoreDirectory store, CorruptionException damage) {
        String advice = mend(store) + ". It keeps all intact records and lists what is lost; also check the disk";
        return lost(damage, OPEN_FAILS, waitForWriter(store, damage) + advice);
    }

    /** A repair needs the writer stopped, which would destroy the only copy of a deleted segment. */
    private static String waitForWriter(StoreDirectory store, CorruptionException damage) {
        try {
            return NO_FILE.equals(damage.actual()) && store.isLocked(StoreFiles.LOCK)
                    ? "do not stop the writer: it has the only copy of this file, and restores it as soon as the disk"
                            + " has room. Only if the writer has stopped writing, "
                    : "";
        } catch (IOException e) {
            return "";
        }
    }

    /** A segment and a MANIFEST from different forks of the store. A good hint shows that the MANIFEST is right. */
    static Anomaly replaced(StoreDirectory store, CorruptionException mismatch, boolean hintGood, boolean opens) {
        String advice =
                "put the original file back; without one, move this file out of the directory and repair the store";
        if (!hintGood) {
            advice = "if it is the MANIFEST that came from elsewhere, delete that and " + runRepair(store)
                    + "; otherwise " + advice;
        }
        return lost(
                mismatch,
                opens ? "the store opens from the hint, and reads may return the values of the other copy" : OPEN_FAILS,
                advice);
    }

    /** Damage to one or both copies of the dictionary of a compressed segment. */
    static Anomaly dictionary(
            StoreDirectory store, String file, DictionaryCopies copies, boolean inStore, boolean hintGood) {
        long offset = copies.firstIntact() ? copies.recordsTo() : SegmentHeader.LENGTH;
        String expected = "two intact copies of the compression dictionary";
        String recovery = copies.isLost()
                ? "every compressed value of this segment is lost; its uncompressed values and other segments are not affected"
                : "this loses no value: reads use the intact copy";
        String advice = copies.isLost()
                ? mend(store)
                        + ". It drops the values that no backup has; with --dry-run it only lists their keys; also check the disk"
                : runRepair(store) + ", which restores the damaged copy; also check the disk";
        if (inStore) {
            recovery += hintGood
                    ? ". A merge rewrites the segment unless it has lost a live value"
                    : ". The hint is unusable too, so opening the store fails until it is repaired";
        }
        return new Anomaly(
                copies.isLost() ? Severity.DATA_LOST : Severity.COPY_LOST,
                file,
                offset,
                expected,
                copies.damage(),
                recovery,
                inStore ? advice : COPY_AGAIN);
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

    /** Files that are newer than the MANIFEST, or belong to another store. */
    static Anomaly unlisted(StoreDirectory store, CorruptionException mismatch) {
        String advice = mismatch.file().equals(ManifestFile.NAME)
                ? runRepair(store) + ", which rebuilds the MANIFEST from the segments"
                : "move the file out of the directory; if it is the MANIFEST that came from elsewhere, delete that and "
                        + runRepair(store);
        if (String.valueOf(mismatch.getMessage()).endsWith(OrphanFiles.CHECKPOINT_ADVICE)) {
            advice = OrphanFiles.CHECKPOINT_ADVICE;
        }
        return lost(mismatch, OPEN_FAILS, advice);
    }

    /** An unlisted segment that may hold the only copy of its records. */
    static Anomaly stray(String file) {
        return new Anomaly(
                Severity.HARMLESS,
                file,
                0,
                "only segments that the MANIFEST lists",
                "another one, which may hold the only copy of its records",
                "an open keeps the file, but does not use its records",
                StrayFiles.ADVICE);
    }

    /** A segment that is listed in the MANIFEST but missing. */
    static Anomaly missing(StoreDirectory store, ListedSegment segment) {
        String length = segment.isSealed() ? " of " + segment.length() + " bytes" : "";
        String expected = "a segment" + length + " that the MANIFEST lists";
        return of(store, new CorruptionException(SegmentNames.segment(segment.id()), 0, expected, NO_FILE), false);
    }

    /** A torn tail after the last sync marker, left by a crash or by a write in progress. */
    static Anomaly torn(String file, ScanResult tail) {
        String recovery =
                "if no process is writing here, the next open truncates it: it was never acknowledged as durable";
        return new Anomaly(
                Severity.HARMLESS, file, tail.end(), tail.expected(), tail.actual(), recovery, "none needed");
    }

    /** A blob that the MANIFEST marks as damaged. */
    static Anomaly markedBlob(String file) {
        return lost(
                new CorruptionException(file, 0, "an intact blob", "one in which the store has found damage"),
                "none: opening the store does not read blobs; reading its key fails",
                "run 'stave verify', which names the key and the remedy");
    }

    /** A damaged or missing blob for the given key. */
    static Anomaly blob(CorruptionException damage, byte[] key) {
        String recovery = "none: opening the store does not read blobs; reading the key "
                + KeySpaces.readable(key, ByteEncoding.AUTO) + " fails";
        String advice =
                "put the value again, or close the store and run 'stave repair --from=BACKUPS'; also check the disk";
        return lost(damage, recovery, advice);
    }

    /** A keydir that disagrees with the records. */
    static Anomaly keydir(VerifyResult.KeydirResult keydir) {
        String file = "all hints";
        String expected = "the newest record of each of " + keydir.expected() + " keys";
        String actual = keydir.keys() + " keys, and " + keydir.wrong() + " records indexed incorrectly";
        String recovery = "none: all checksums are valid, so the files are trusted";
        String advice = "delete all *.hint and *.table while the store is closed: the next open reads the segments."
                + " Report this: it is a bug";
        return new Anomaly(Severity.DATA_LOST, file, 0, expected, actual, recovery, advice);
    }

    /** Whether the file has a format version that this release cannot read. It need not be damaged. */
    boolean isUnsupportedVersion() {
        return expected.equals(SUPPORTED_VERSION);
    }

    /** Whether the file is another kind of store file than the command expects. */
    boolean isOtherFileType() {
        return ADVICE_BY_MAGIC.containsKey(actual);
    }

    /** Whether a scan of the store may fail to reach all records. */
    boolean stopsScans() {
        return severity == Severity.DATA_LOST || severity == Severity.COPY_LOST;
    }

    /** Returns whether this anomaly results in the corruption exit code. */
    public boolean isCorruption() {
        return severity != Severity.HARMLESS;
    }
}
