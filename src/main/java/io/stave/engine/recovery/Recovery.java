package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.RecoveryProgress;
import io.stave.RecoveryProgress.Phase;
import io.stave.RecoveryReport;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.disk.Reserve;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.KeptChanges;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileInUseException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.Keydir;
import io.stave.engine.keydir.KeydirMaker;
import io.stave.engine.segments.LiveBlobs;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.ObsoleteFiles;
import io.stave.engine.segments.SegmentTally;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Opens what is on the disk: inspects it first, then acts (I10).
 *
 * <p>It acts in this order, so that a crash between any two steps leads the next recovery to the same state: cut the
 * torn end and force the rest; install a MANIFEST that lists everything kept as sealed, with new ceilings; delete what
 * that does not list; map the segments. Nothing is mapped before it is truncated (I9), and nothing is ever appended
 * behind a cut: the log goes on in a new segment.
 */
public final class Recovery {

    private final StoreDirectory directory;
    private final ObsoleteFiles obsoleteFiles;
    private final ProgressMeter progress;
    private final KeydirMaker<?> maker;
    private final Reserve reserve;
    private final boolean inline;
    private final long oldestUpload;
    private final List<String> orphansDeleted = new ArrayList<>();
    private final long started = System.nanoTime();

    /**
     * Creates it.
     *
     * @param reserve gives space for a MANIFEST if the disk has none
     * @param inline whether the calling thread does all of the work
     * @param oldestUpload uploads that were begun before this time, in epoch milliseconds, are given up
     */
    public Recovery(
            StoreDirectory directory,
            RecoveryProgress progress,
            KeydirMaker<?> maker,
            Reserve reserve,
            boolean inline,
            long oldestUpload) {
        this.directory = directory;
        this.obsoleteFiles = new ObsoleteFiles(directory);
        this.progress = new ProgressMeter(progress);
        this.maker = maker;
        this.reserve = reserve;
        this.inline = inline;
        this.oldestUpload = oldestUpload;
    }

    /**
     * A store that is ready for use.
     *
     * @param left files that are not needed any more, to be deleted in the background
     * @param withoutHint the segments whose hints are to be written in the background
     */
    public record Recovered(
            Manifest manifest,
            long nextSequence,
            long nextSegmentId,
            KeyHash hash,
            Keydir keydir,
            LiveSegments segments,
            LiveBlobs blobs,
            List<String> left,
            List<ListedSegment> withoutHint,
            RecoveryReport report) {}

    /**
     * Recovers the store, or creates it in a directory that holds none.
     *
     * @throws CorruptionException if something that was once durable is missing or damaged; then nothing was changed
     */
    public Recovered run() throws IOException {
        return recover(maker);
    }

    private <K extends Keydir> Recovered recover(KeydirMaker<K> maker) throws IOException {
        boolean created = !directory.exists(ManifestFile.NAME);
        if (created) {
            StoreFiles.refuseOrphans(directory);
            install(Manifest.first(StoreId.random(), StoreSecret.random()).withKept(KeptChanges.NOTHING_DROPPED));
        }
        Manifest manifest = ManifestFile.read(directory);
        KeyHash hash = new KeyHash(manifest.secret().first(), manifest.secret().second());
        boolean clean = manifest.segments().stream().allMatch(ListedSegment::isSealed);
        RecoveryInspection inspection = new RecoveryInspection(
                directory, manifest, progress, inline, maker.form().holdsKeys());
        KeydirFileReader<K> reading =
                new KeydirFileReader<>(directory, manifest, maker, progress, inline ? 1 : SegmentLoader.THREADS);
        KeydirFileReader.Restored<K> restored = reading.read();
        RecordLoader<K> loader = new RecordLoader<>(directory, hash, maker.filler());
        RecoveryPlan plan = restored == null ? inspection.inspect(loader) : inspection.inspectFiles();
        Manifest next = act(plan, manifest);
        Keydir keydir = restored == null ? loader.finish() : restored.keydir();
        LiveSegments segments = map(next.storeId(), plan, restored == null ? loader::tally : restored.tallies()::get);
        BlobInventory inventory = new BlobInventory(directory, keydir, segments, oldestUpload);
        LiveBlobs blobs;
        try {
            blobs = inventory.take();
        } catch (IOException | RuntimeException | Error e) {
            segments.list().forEach(segment -> segment.mapping().release());
            throw e;
        }
        orphansDeleted.addAll(inventory.deleted());
        progress.end();
        return new Recovered(
                next,
                manifest.sequenceCeiling() + 1,
                manifest.segmentIdCeiling() + 1,
                hash,
                keydir,
                segments,
                blobs,
                manifest.keydir() == Manifest.NO_KEYDIR ? List.of() : List.of(KeydirFile.NAME),
                plan.segments().stream()
                        .filter(segment -> plan.withoutHint().contains(segment.id()))
                        .toList(),
                report(plan, created, clean, keydir.count(), restored != null, reading.rejected()));
    }

    private Manifest act(RecoveryPlan plan, Manifest manifest) throws IOException {
        progress.begin(Phase.ACT, 0);
        for (ListedSegment segment : plan.segments()) {
            if (plan.unsealed().contains(segment.id())) {
                cut(SegmentNames.segment(segment.id()), segment.length());
            }
        }
        Manifest next = manifest.withSegments(plan.segments())
                .withSequenceCeiling(manifest.sequenceCeiling() + ManifestEditor.SEQUENCE_BLOCK)
                .withSegmentIdCeiling(manifest.segmentIdCeiling() + ManifestEditor.SEGMENT_ID_BLOCK);
        install(next);
        for (ListedSegment segment : plan.dropped()) {
            boolean unused = delete(SegmentNames.segment(segment.id())) && delete(HintFile.name(segment.id()));
        }
        plan.orphans().stream().filter(this::delete).forEach(orphansDeleted::add);
        return next;
    }

    /**
     * Truncates and fsyncs a segment. Windows refuses to truncate a file that a reader has mapped. The tail then stays
     * until a later open; it is never read, because the MANIFEST records the length of a sealed segment.
     */
    private void cut(String name, long length) throws IOException {
        try {
            directory.truncate(name, length);
        } catch (FileInUseException e) {
            directory.force(name);
        }
    }

    private void install(Manifest manifest) throws IOException {
        try {
            ManifestFile.install(directory, manifest);
        } catch (NoSpaceException e) {
            if (!reserve.shrinkForManifest(manifest.segments().size())) {
                throw e;
            }
            ManifestFile.install(directory, manifest);
        }
    }

    /** Deletes a file that is not listed. If that fails, it is ignored until the next open. */
    private boolean delete(String name) {
        return obsoleteFiles.delete(name);
    }

    private LiveSegments map(StoreId storeId, RecoveryPlan plan, LongFunction<SegmentTally> tallies)
            throws IOException {
        List<Segment> segments = new ArrayList<>();
        try {
            mapAll(storeId, plan, tallies, segments);
            return new LiveSegments(segments);
        } catch (IOException | RuntimeException | Error e) {
            segments.forEach(segment -> segment.mapping().release());
            throw e;
        }
    }

    private void mapAll(StoreId storeId, RecoveryPlan plan, LongFunction<SegmentTally> tallies, List<Segment> segments)
            throws IOException {
        for (ListedSegment listed : plan.segments()) {
            String name = SegmentNames.segment(listed.id());
            boolean slack;
            try (ReadableFile file = directory.open(name)) {
                // Not files of another store, which a checkpoint may share: they may be mapped there, zeros included.
                slack = listed.storeId().equals(storeId) && file.length() > listed.length();
            }
            if (slack) {
                // Cuts off the zeros that the writer has written ahead.
                cut(name, listed.length());
            }
            try (ReadableFile file = directory.open(name)) {
                Segment segment = Segment.sealed(
                        listed.storeId(),
                        listed.id(),
                        file.map(listed.length()),
                        listed.length(),
                        listed.digest(),
                        listed.minSequence(),
                        listed.maxSequence(),
                        listed.damaged());
                segments.add(segment);
                tallies.apply(listed.id()).addTo(segment);
            }
        }
    }

    private RecoveryReport report(
            RecoveryPlan plan,
            boolean created,
            boolean clean,
            long keys,
            boolean keydirRestored,
            @Nullable String keydirRejected) {
        return new RecoveryReport(
                Duration.ofNanos(System.nanoTime() - started),
                created,
                clean,
                plan.segments().size(),
                keydirRestored,
                keydirRejected,
                plan.fromHints(),
                plan.scanned(),
                plan.unsealed().size(),
                plan.bytesScanned(),
                keys,
                plan.rejected(),
                plan.cuts(),
                plan.behindCut(),
                orphansDeleted);
    }
}
