package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.RecoveryProgress;
import io.stave.RecoveryProgress.Phase;
import io.stave.RecoveryReport;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.disk.Reserve;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.manifest.RetentionState;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.summary.Summary;
import io.stave.engine.io.FileInUseException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.segments.ObsoleteFiles;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/**
 * Recovers a store from disk in two phases: a read-only inspection, and then the changes (I10).
 *
 * <p>The changes are ordered so that a crash between any two steps leads the next recovery to the same state:
 *
 * <ol>
 *   <li>Delete the unusable tables of the keydir image, truncate the torn tail and sync the rest.
 *   <li>Install a MANIFEST with new upper bounds for sequences and file ids that lists every surviving segment as
 *       sealed.
 *   <li>Delete the files that it does not list, except {@link StrayFiles}.
 *   <li>Map the segments.
 * </ol>
 *
 * <p>Segments are truncated before they are mapped (I9). A truncated segment is never appended to; the log continues in
 * a new one.
 */
public final class Recovery {

    /** Zeros up to 1/N of a segment's length stay, because an uploader of checkpoints sends a shorter file again. */
    private static final int SLACK_DIVISOR = 16;

    private final StoreDirectory directory;
    private final ObsoleteFiles obsoleteFiles;
    private final ProgressMeter progress;
    private final KeydirLoad.Settings settings;
    private final Reserve reserve;

    private final long oldestUpload;
    private final List<String> orphansDeleted = new ArrayList<>();
    private final long started = Platform.nanoTime();

    /**
     * Prepares a recovery.
     *
     * @param reserve reserved space for writing a MANIFEST on a full disk
     * @param oldestUpload uploads started before this time, in epoch milliseconds, are discarded
     */
    public Recovery(
            StoreDirectory directory,
            RecoveryProgress progress,
            KeydirLoad.Settings settings,
            Reserve reserve,
            long oldestUpload) {
        this.directory = directory;
        this.obsoleteFiles = new ObsoleteFiles(directory);
        this.progress = new ProgressMeter(progress);
        this.settings = settings;
        this.reserve = reserve;

        this.oldestUpload = oldestUpload;
    }

    /**
     * The state of a recovered store.
     *
     * @param blobs already reconciled, unless the load is deferred
     * @param left obsolete files to delete in the background
     * @param withoutHint the segments whose hint files must be written in the background
     * @param summary what the last close has left, if nothing has changed since
     */
    public record Recovered(
            Manifest manifest,
            long nextSequence,
            long nextSegmentId,
            KeyHash hash,
            KeydirLoad load,
            LiveSegments segments,
            BlobInventory blobs,
            StrayFiles strays,
            List<String> left,
            List<ListedSegment> withoutHint,
            Summary summary) {}

    /**
     * Recovers the store, or creates one if the directory has none.
     *
     * @throws CorruptionException if previously durable data is missing or corrupt, in which case nothing was modified
     */
    public Recovered run() throws IOException {
        try {
            return attempt();
        } catch (NoSpaceException e) {
            // The attempt has unmapped the image, so deleting it frees its space.
            if (!KeydirImage.delete(directory)) {
                throw e;
            }
            return attempt();
        }
    }

    private Recovered attempt() throws IOException {
        boolean created = !directory.exists(ManifestFile.NAME);
        if (created) {
            StoreFiles.checkNoDataFiles(directory);
            install(Manifest.first(StoreId.random(), StoreSecret.random())
                    .withRetention(RetentionState.NOTHING_DROPPED));
        }
        Manifest manifest = ManifestFile.read(directory);
        if (manifest.hasCompressedSegments()) {
            Dictionary.requireLibrary(directory.path() + " has compressed segments", directory.path());
        }
        KeyHash hash = manifest.secret().hash();
        KeydirLoad load = new KeydirLoad(
                directory,
                segment -> directory.open(SegmentNames.segment(segment.id())),
                KeydirImage.map(directory),
                hash,
                settings);
        try {
            return recover(manifest, hash, load, created);
        } catch (IOException | RuntimeException | Error e) {
            load.abandon();
            load.keydir().close();
            throw e;
        }
    }

    private Recovered recover(Manifest manifest, KeyHash hash, KeydirLoad load, boolean created) throws IOException {
        boolean clean = manifest.segments().stream().allMatch(ListedSegment::isSealed);
        if (!clean) {
            directory.awaitEarlierLock();
        }
        RecoveryPlan plan = new RecoveryInspection(directory, manifest, progress).inspect(load);
        // Only this open can tell that a table is unusable, and another keydir does not validate them.
        Collection<String> unusableTables = load.keydir() instanceof CompactKeydir
                ? load.image().rejected().keySet()
                : KeydirImage.files(directory);
        Manifest next = act(plan, manifest, unusableTables);
        List<Segment> mapped = new ArrayList<>();
        try {
            map(next.storeId(), plan, mapped, !load.isDeferred());
            load.attach(mapped);
            LiveSegments segments = new LiveSegments(mapped);
            BlobInventory blobs = new BlobInventory(
                    directory,
                    load.keydir(),
                    segments,
                    Drops.of(next.unfinishedDrops(), 0),
                    plan.strays(),
                    oldestUpload);
            if (!load.isDeferred()) {
                blobs.reconcile().forEach(blobs::deleteBlob);
                orphansDeleted.addAll(blobs.deleted());
            }
            progress.end();
            load.opened(report(plan, created, clean));
            List<ListedSegment> withoutHint = new ArrayList<>(load.takeWithoutHint());
            plan.segments().stream()
                    .filter(segment -> plan.unsealed().contains(segment.id()))
                    .forEach(withoutHint::add);
            return new Recovered(
                    next,
                    manifest.sequenceCeiling() + 1,
                    plan.strays().lastUsedId() + 1,
                    hash,
                    load,
                    segments,
                    blobs,
                    plan.strays(),
                    directory.exists(StoreFiles.OLD_KEYDIR) ? List.of(StoreFiles.OLD_KEYDIR) : List.of(),
                    withoutHint,
                    takeSummary(manifest));
        } catch (IOException | RuntimeException | Error e) {
            mapped.forEach(segment -> segment.mapping().release());
            throw e;
        }
    }

    /** Deletes the file, since it may name keys that a merge is going to erase. */
    private Summary takeSummary(Manifest found) throws IOException {
        if (!directory.exists(Summary.NAME)) {
            return Summary.EMPTY;
        }
        Summary summary = Summary.read(directory, found);
        boolean unused = delete(Summary.NAME);
        return summary;
    }

    private Manifest act(RecoveryPlan plan, Manifest manifest, Collection<String> unusableTables) throws IOException {
        progress.begin(Phase.ACT, 0);
        unusableTables.forEach(this::delete);
        for (ListedSegment segment : plan.segments()) {
            if (plan.unsealed().contains(segment.id())) {
                cut(directory, SegmentNames.segment(segment.id()), segment.length());
            }
        }
        long sequenceCeiling = plan.behindCut().isEmpty()
                ? manifest.sequenceCeiling() + ManifestEditor.SEQUENCE_BLOCK
                : ManifestEditor.ceilingAfterDroppingLog(manifest);
        Manifest next = manifest.withSegments(plan.segments())
                .withDropsOf(plan.drops())
                .withSequenceCeiling(sequenceCeiling)
                .withSegmentIdCeiling(plan.strays().lastUsedId() + ManifestEditor.SEGMENT_ID_BLOCK)
                .withLosses(manifest.losses().afterOpen(plan.strays().segmentIds()));
        List<String> orphans = installDespite(plan.orphans(), manifest, next);
        boolean deletesRecords = !plan.behindCut().isEmpty()
                || plan.orphans().stream()
                        .anyMatch(name -> SegmentNames.parse(name).isPresent());
        Manifest merged = MergedFile.read(directory);
        if (deletesRecords || (merged != null && !MergedFile.precedes(merged, manifest))) {
            MergedFile.write(directory, next, manifest.segmentIdCeiling());
        }
        for (ListedSegment segment : plan.dropped()) {
            boolean unused = delete(SegmentNames.segment(segment.id())) && delete(HintFile.name(segment.id()));
        }
        deleteOrphans(orphans);
        if (deletesRecords || !plan.dropped().isEmpty()) {
            directory.forceNames(); // the close may record that no garbage is left
        }
        return next;
    }

    /**
     * Installs {@code next}, and returns the orphans that are left. They go first if there is no room otherwise, as
     * after a crash in a merge that has filled the disk.
     */
    private List<String> installDespite(List<String> orphans, Manifest found, Manifest next) throws IOException {
        try {
            install(next);
            return orphans;
        } catch (NoSpaceException e) {
            if (orphans.stream().noneMatch(name -> SegmentNames.parse(name).isPresent())) {
                throw e;
            }
            directory.forceNames(); // the previous MANIFEST may list them
            MergedFile.write(directory, found, found.segmentIdCeiling());
            deleteOrphans(orphans);
            install(next);
            return List.of();
        }
    }

    /** The marker of an interrupted checkpoint goes last, because it is what explains the other files. */
    private void deleteOrphans(List<String> orphans) throws IOException {
        List<String> files = new ArrayList<>(orphans);
        boolean marked = files.remove(StoreFiles.CHECKPOINT_UPDATE);
        files.stream().filter(this::delete).forEach(orphansDeleted::add);
        if (marked && orphansDeleted.size() == files.size()) {
            directory.forceNames();
            delete(StoreFiles.CHECKPOINT_UPDATE);
        }
    }

    /**
     * Truncates and fsyncs a segment. Windows refuses to truncate a file that a reader has mapped. The tail then stays
     * until a later open; it is never read, because the MANIFEST records the length of a sealed segment.
     */
    private static void cut(StoreDirectory directory, String name, long length) throws IOException {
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
            if (!reserve.shrinkForManifest(manifest.segments().size(), ManifestEditor.dropBytes(manifest))) {
                throw e;
            }
            ManifestFile.install(directory, manifest);
        }
    }

    /** Deletes an unlisted file. On failure, it stays until the next open. */
    private boolean delete(String name) {
        return obsoleteFiles.delete(name);
    }

    private void map(StoreId storeId, RecoveryPlan plan, List<Segment> segments, boolean trim) throws IOException {
        for (ListedSegment listed : plan.segments()) {
            if (trim) {
                trim(directory, storeId, listed);
            }
            segments.add(Segment.open(directory, listed));
        }
    }

    /**
     * Truncates the preallocated zeros after the end of a sealed segment. Each truncation costs an fsync, so a store
     * with a keydir image defers this until its keydir is loaded. A file that a checkpoint links to must not change.
     */
    public static void trim(StoreDirectory directory, StoreId storeId, ListedSegment listed) throws IOException {
        String name = SegmentNames.segment(listed.id());
        boolean slack;
        try (ReadableFile file = directory.open(name)) {
            // Skip files from another store. A checkpoint may share them with that store, which may have the zeros
            // mapped.
            slack = listed.storeId().equals(storeId)
                    && file.length() - listed.length() > listed.length() / SLACK_DIVISOR;
        }
        if (slack && !directory.isLinked(name)) {
            cut(directory, name, listed.length());
        }
    }

    private RecoveryReport report(RecoveryPlan plan, boolean created, boolean clean) {
        return new RecoveryReport(
                Duration.ofNanos(Platform.nanoTime() - started),
                created,
                clean,
                plan.segments().size(),
                false,
                null,
                0,
                plan.scanned(),
                plan.unsealed().size(),
                plan.bytesScanned(),
                0,
                List.of(),
                plan.cuts(),
                plan.behindCut(),
                orphansDeleted);
    }
}
