package io.stave.cli.inspect;

import io.stave.cli.common.ByteEncoding;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Verifies segments, and checks hints against them. */
final class StoreCheck {

    private final StoreView view;
    private final boolean segments;
    private final boolean hints;
    private final ProgressReporter progress;

    private final List<VerifyResult.SegmentResult> checked = new ArrayList<>();
    private final List<Anomaly> anomalies = new ArrayList<>();
    private long done;

    /** {@code segments} and {@code hints} select what to verify. */
    StoreCheck(StoreView view, boolean segments, boolean hints, ProgressReporter progress) {
        this.view = view;
        this.segments = segments;
        this.hints = hints;
        this.progress = progress;
    }

    /** Verifies the named segment, or all segments if {@code only} is null. */
    VerifyResult run(@Nullable String only) throws IOException {
        if (only == null) {
            view.forEach(this::check);
        } else {
            ListedSegment segment = view.segment(only);
            view.find(segment, files -> {
                try (ReadableFile file = files.directory().open(files.segment())) {
                    check(segment, file);
                } catch (NoSuchFileException e) {
                    check(segment, null);
                }
                return () -> anomalies;
            });
        }
        checked.sort(Comparator.comparingLong(VerifyResult.SegmentResult::id));
        return new VerifyResult(
                view.directory().path().toString(),
                view.manifest().generation(),
                List.copyOf(checked),
                null,
                null,
                null,
                List.copyOf(anomalies));
    }

    private void check(ListedSegment segment, @Nullable ReadableFile file) throws IOException {
        SegmentFiles files = new SegmentFiles(view.directory(), segment);
        String state = segment.isSealed() ? "sealed" : "active";
        if (file == null) {
            anomalies.add(Anomaly.missing(view.directory(), segment));
            AffectedKeys lost = !segment.isSealed() ? null : AffectedKeys.ofMissingSegment(files);
            checked.add(
                    new VerifyResult.SegmentResult(segment.id(), files.segment(), state, 0, null, false, null, lost));
            return;
        }
        int before = anomalies.size();
        HintFindings hint = new HintInspector(files).find(null);
        SegmentFindings found =
                segments ? new SegmentInspector(files, hint.trusted(), record -> {}).find(file, null) : null;
        boolean sound = found == null || found.anomalies().stream().noneMatch(Anomaly::isCorruption);
        if (found != null) {
            anomalies.addAll(found.anomalies());
        }
        VerifyResult.HintState hintState = hints && segment.isSealed() ? hint(files, hint, file, sound) : null;
        if (anomalies.size() > before && !view.isStillListed(segment.id())) {
            // A concurrent merge has replaced the segment and deleted its hint.
            anomalies.subList(before, anomalies.size()).clear();
            hintState = null;
        }
        checked.add(new VerifyResult.SegmentResult(
                segment.id(),
                file.name(),
                state,
                length(segment, found),
                found == null ? hint.entryCount() : recordCount(found),
                found == null ? null : sound,
                hintState,
                anomalies.size() == before ? null : affectedKeys(files, hint, file, found)));
        done += file.length();
        progress.at(done, total());
    }

    private @Nullable AffectedKeys affectedKeys(
            SegmentFiles files, HintFindings hint, ReadableFile file, @Nullable SegmentFindings found)
            throws IOException {
        if (found == null && !hint.trusted()) {
            return hint.isMissing() ? null : AffectedKeys.ofDamagedHint(files, file, view.manifest());
        }
        if (found != null && found.exitCode() == ExitCode.OK) {
            return null;
        }
        return found == null || hint.trusted()
                ? AffectedKeys.ofDamagedSegment(files, file)
                : AffectedKeys.ofFirstDamagedRecord(files, file, found);
    }

    /** An active segment's file is preallocated, so its length is that of the records known to have been written. */
    private static long length(ListedSegment segment, @Nullable SegmentFindings found) {
        return found == null || segment.isSealed()
                ? segment.length()
                : Math.max(segment.length(), Math.max(found.verifiedTo(), found.synced()));
    }

    private static @Nullable Long recordCount(SegmentFindings found) {
        return found.exitCode() == ExitCode.OK ? found.records().count() : null;
    }

    private long total() {
        return view.manifest().segments().stream()
                .mapToLong(ListedSegment::length)
                .sum();
    }

    private VerifyResult.HintState hint(SegmentFiles files, HintFindings hint, ReadableFile file, boolean sound)
            throws IOException {
        anomalies.addAll(hint.anomalies());
        if (hint.isMissing()) {
            return VerifyResult.HintState.MISSING;
        }
        if (!hint.isValid()) {
            return VerifyResult.HintState.REJECTED;
        }
        if (!sound) {
            return VerifyResult.HintState.NOT_COMPARED;
        }
        HintDiff.Result diff = new HintDiff(files, view.manifest(), ByteEncoding.AUTO, 1).compare(file);
        if (diff.differing() > 0) {
            anomalies.add(Anomaly.different(files, diff));
            return VerifyResult.HintState.DIFFERENT;
        }
        if (!diff.anomalies().isEmpty()) {
            anomalies.addAll(diff.anomalies());
            return VerifyResult.HintState.NOT_COMPARED;
        }
        return VerifyResult.HintState.GOOD;
    }
}
