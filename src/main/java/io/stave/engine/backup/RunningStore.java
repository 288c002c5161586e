package io.stave.engine.backup;

import io.stave.CheckpointFile;
import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.recovery.OrphanFiles;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Opens {@link CheckpointView}s of a store without its lock, while another process may write, merge and drop. A view
 * has what recovery would find if that process were killed at one moment.
 *
 * <ol>
 *   <li>Read the MANIFEST, and open its segments. Open files outlive a merge.
 *   <li>Open the blobs, and each one that a new record refers to. The record that replaces a blob is written before the
 *       file is deleted, so a blob that is gone is dead at any later point.
 *   <li>Follow the log to its {@link LogEnd}, and again if a blob was gone.
 * </ol>
 *
 * <p>A limited number of blobs is held open. If another one is replaced, the caller needs a newer view, which holds
 * only those that are new. Read-only. Not thread-safe.
 */
public final class RunningStore implements CheckpointView.Source {

    /** Each attempt takes about as long as it takes to read a segment, and fails if a merge commits meanwhile. */
    private static final int MAX_ATTEMPTS = 100;

    /** A writer replaces blobs far more slowly than the log is read. */
    private static final int MAX_ROUNDS = 100;

    private final StoreDirectory directory;
    private final Map<String, CheckpointFile> knownBlobs = new HashMap<>();

    /** The files that any view has missed. One that a later view still needs is lost. */
    private final Set<String> missed = ConcurrentHashMap.newKeySet();

    private RunningStore(StoreDirectory directory) {
        this.directory = directory;
    }

    /**
     * Checks that the directory, which the caller closes, holds a store.
     *
     * @throws IllegalArgumentException if it does not
     * @throws CorruptionException if its MANIFEST is lost, or is stale and would hide the newest writes (I16)
     */
    public static RunningStore of(StoreDirectory directory) throws IOException {
        RunningStore store = new RunningStore(directory);
        OrphanFiles.check(directory, store.readManifest());
        return store;
    }

    @Override
    public Path path() {
        return directory.path();
    }

    @Override
    public CheckpointView open() throws IOException {
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            Manifest manifest = readManifest();
            HeldFiles files = new HeldFiles(directory, knownBlobs, missed);
            CheckpointView view = null;
            try {
                view = tryOpen(manifest, files);
            } catch (CorruptionException e) {
                if (ManifestFile.isCurrent(directory, manifest)) {
                    throw e;
                }
                // A new writer may have recovered the log.
            } finally {
                if (view == null) {
                    files.close();
                }
            }
            if (view != null) {
                return view;
            }
        }
        throw new IOException("its files were replaced " + MAX_ATTEMPTS + " times while they were opened");
    }

    private Manifest readManifest() throws IOException {
        try {
            return ManifestFile.read(directory);
        } catch (NoSuchFileException e) {
            StoreFiles.checkNoDataFiles(directory);
            throw new IllegalArgumentException(directory.path() + " holds no store: there is no MANIFEST", e);
        }
    }

    private @Nullable CheckpointView tryOpen(Manifest manifest, HeldFiles files) throws IOException {
        List<ListedSegment> segments = new ArrayList<>();
        LogEnd log = new LogEnd();
        for (ListedSegment segment : manifest.segments()) {
            String name = SegmentNames.segment(segment.id());
            if (!files.holdSegment(name)) {
                if (ManifestFile.read(directory).segment(segment.id()).isEmpty()) {
                    return null;
                } else if (!segment.isSealed()) {
                    throw new CorruptionException(name, 0, "a segment that the MANIFEST lists", "no file");
                }
            }
            if (segment.isSealed()) {
                segments.add(segment.withDamage(false));
            }
        }
        for (ListedSegment segment : manifest.segments()) {
            if (!segment.isSealed()) {
                log.add(files.open(SegmentNames.segment(segment.id())), segment);
            }
        }
        List<String> names = directory.list();
        for (int i = names.size() - 1; i >= 0; i--) { // the newest blobs are the most likely to be replaced
            if (BlobNames.parseBlob(names.get(i)).isPresent()) {
                boolean unused = files.holdBlob(names.get(i));
            }
        }
        followLog(log, files);
        Manifest later = ManifestFile.read(directory);
        DropChanges drops = new DropChanges();
        // The log may end a drop because of a merge that the MANIFEST lacks, and whose inputs have hidden keys (I18).
        if ((log.hasDrops() && hasMerged(manifest, later)) || !log.seal(segments, drops)) {
            return null;
        }
        // The log may have passed the earlier ceilings.
        Manifest source = manifest.withSequenceCeiling(Math.max(manifest.sequenceCeiling(), later.sequenceCeiling()))
                .withSegmentIdCeiling(Math.max(manifest.segmentIdCeiling(), later.segmentIdCeiling()))
                .withDropsOf(drops);
        files.describe(segments, source.unfinishedDrops());
        return new CheckpointView(files, source, segments, CheckpointManifest.lastWrite(manifest, segments));
    }

    private static void followLog(LogEnd log, HeldFiles files) throws IOException {
        boolean[] behind = {true};
        for (int round = 0; behind[0] && round < MAX_ROUNDS; round++) {
            behind[0] = false;
            log.advance(record -> {
                if (record.kind() == RecordKind.BLOB) {
                    behind[0] |= !files.holdBlob(LiveReferences.decode(record).file());
                }
            });
        }
    }

    private static boolean hasMerged(Manifest earlier, Manifest later) {
        Set<Long> listed = later.segments().stream().map(ListedSegment::id).collect(Collectors.toSet());
        return !earlier.segments().stream().map(ListedSegment::id).allMatch(listed::contains);
    }
}
