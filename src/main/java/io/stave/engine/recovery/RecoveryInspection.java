package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.RecoveryProgress.Phase;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The first half of recovery: reads what the MANIFEST lists, loads the keydir if it was not restored, and plans (I10).
 * Writes nothing.
 *
 * <p>Unsealed segments are read one after the other, because the end of the log in one decides about the next
 * ({@link UnsealedLog}). At the same time sealed ones are loaded in parallel ({@link SegmentLoader}).
 */
final class RecoveryInspection {

    private final StoreDirectory directory;
    private final Manifest manifest;
    private final ProgressMeter progress;
    private final boolean inline;
    private final boolean byKeys;

    /** {@code byKeys} says whether the keydir holds whole keys. */
    RecoveryInspection(
            StoreDirectory directory, Manifest manifest, ProgressMeter progress, boolean inline, boolean byKeys) {
        this.byKeys = byKeys;
        this.directory = directory;
        this.manifest = manifest;
        this.progress = progress;
        this.inline = inline;
    }

    /**
     * Inspects a store whose keydir was restored: only checks that the files are there.
     *
     * @throws CorruptionException if a segment is missing, or is not what is listed
     */
    RecoveryPlan inspectFiles() throws IOException {
        Set<String> names = new HashSet<>(directory.list());
        Set<Long> withoutHint = new TreeSet<>();
        for (ListedSegment segment : manifest.segments()) {
            SealedFiles.check(this::open, segment);
            if (!names.contains(HintFile.name(segment.id())) || byKeys && hintMayLackKeys(segment)) {
                withoutHint.add(segment.id());
            }
        }
        return RecoveryPlan.untouched(manifest.segments(), withoutHint, new OrphanFiles(directory, manifest).find());
    }

    private boolean hintMayLackKeys(ListedSegment segment) {
        try (HintReader hint =
                HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest())) {
            return RecordLoader.mayLackKeys(hint, segment);
        } catch (BadHintException e) {
            return false; // reading the hint will report it
        }
    }

    private ReadableFile open(ListedSegment segment) throws IOException {
        return directory.open(SegmentNames.segment(segment.id()));
    }

    /**
     * Inspects the store and loads the keydir.
     *
     * @throws CorruptionException if something that was once durable is missing or damaged
     */
    RecoveryPlan inspect(RecordLoader<?> loader) throws IOException {
        List<ListedSegment> sealed = new ArrayList<>();
        List<ListedSegment> active = new ArrayList<>();
        for (ListedSegment segment : manifest.segments()) {
            (segment.isSealed() ? sealed : active).add(segment);
        }
        progress.begin(Phase.INSPECT, 0);
        UnsealedLog log = new UnsealedLog(directory, manifest.storeId(), loader::visitor, progress);
        long bytesOfLog = log.bytes(active);
        loader.expect(manifest.segments());
        progress.end();
        SegmentLoader segmentLoader =
                new SegmentLoader(directory, this::open, loader, progress, inline ? 1 : SegmentLoader.THREADS, byKeys);
        segmentLoader.load(sealed, active.isEmpty() ? List.of() : List.of(() -> log.walk(active)), bytesOfLog);
        log.kept().forEach(this::refuseIfAboveCeiling);

        List<ListedSegment> segments = new ArrayList<>(sealed);
        segments.addAll(log.kept());
        Set<Long> unsealed = new HashSet<>();
        log.kept().forEach(segment -> unsealed.add(segment.id()));
        Set<Long> withoutHint = new TreeSet<>(segmentLoader.withoutHint());
        withoutHint.addAll(unsealed);
        return new RecoveryPlan(
                segments,
                unsealed,
                log.dropped(),
                log.behindCut(),
                log.cuts(),
                segmentLoader.rejected(),
                withoutHint,
                new OrphanFiles(directory, manifest).find(),
                segmentLoader.fromHints(),
                segmentLoader.scanned() + log.scanned(),
                segmentLoader.bytesScanned() + log.bytesScanned());
    }

    /**
     * The ceiling is always raised before sequences are used (I3), so a larger sequence shows that the MANIFEST is an
     * older one.
     */
    private void refuseIfAboveCeiling(ListedSegment kept) {
        if (kept.maxSequence() > manifest.sequenceCeiling()) {
            throw new CorruptionException(
                    ManifestFile.NAME,
                    0,
                    "a manifest that reserved version " + kept.maxSequence() + ", which "
                            + SegmentNames.segment(kept.id()) + " holds",
                    "one that reserved versions up to " + manifest.sequenceCeiling() + ": an older one was put back",
                    "Put the newest MANIFEST back, or restore all files of one backup.");
        }
    }
}
