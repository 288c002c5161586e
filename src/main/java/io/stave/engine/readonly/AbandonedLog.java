package io.stave.engine.readonly;

import io.stave.CorruptionException;
import io.stave.RecoveryProgress;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.recovery.UnsealedLog;
import io.stave.engine.segments.StoreLock;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tells a read-only store where the unsealed segments end after their writer has died. The result is exactly what the
 * next recovery will find ({@link UnsealedLog}).
 *
 * <p>It is final, because a new writer truncates these segments at those offsets, seals them, and starts a new one. A
 * killed writer's data may exist only in the page cache, so it is synced before it is exposed. Power loss could
 * otherwise undo what a reader has seen (I2).
 *
 * <p>Modifies nothing. Not thread-safe.
 */
final class AbandonedLog {

    private final StoreDirectory directory;

    /** The last MANIFEST found to be abandoned, and the end offsets of its unsealed segments by id. */
    private @Nullable Manifest inspected;

    private @Nullable Map<Long, Long> ends;

    AbandonedLog(StoreDirectory directory) {
        this.directory = directory;
    }

    /** Whether the result of {@link #ends} is cached for this MANIFEST. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean isCached(Manifest manifest) {
        return manifest == inspected;
    }

    /** Drops the cached result, because the files may have been replaced. */
    void forget() {
        inspected = null;
    }

    /**
     * Returns the end offsets of the non-empty unsealed segments by id, or null if a writer may still be appending or
     * they cannot be synced.
     *
     * @param mayWait see {@link StoreLock#isAbandoned}
     * @throws NoSuchFileException if {@code manifest} was replaced concurrently
     * @throws CorruptionException if recovery would throw it
     */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    @Nullable
    Map<Long, Long> ends(Manifest manifest, boolean mayWait) throws IOException {
        if (manifest != inspected) {
            if (!StoreLock.isAbandoned(directory, manifest, mayWait)) {
                return null;
            }
            ends = syncAll(inspect(manifest));
            inspected = manifest;
        }
        return ends;
    }

    private List<ListedSegment> inspect(Manifest manifest) throws IOException {
        UnsealedLog log = new UnsealedLog(
                directory, manifest.storeId(), id -> record -> {}, new ProgressMeter(RecoveryProgress.NONE));
        try {
            log.walk(manifest.segments().stream()
                    .filter(segment -> !segment.isSealed())
                    .toList());
            return log.kept();
        } catch (CorruptionException e) {
            if (ManifestFile.isCurrent(directory, manifest)) {
                throw e;
            }
            // A new writer has recovered the store and deleted obsolete files.
            throw new NoSuchFileException(e.file(), null, "the MANIFEST was replaced");
        }
    }

    private @Nullable Map<Long, Long> syncAll(List<ListedSegment> segments) throws IOException {
        Map<Long, Long> forced = new HashMap<>();
        try {
            for (ListedSegment segment : segments) {
                directory.force(SegmentNames.segment(segment.id()));
                forced.put(segment.id(), segment.length());
            }
            return forced;
        } catch (ForceFailedException e) {
            // Readers fall back to the sync markers.
            return null;
        }
    }
}
