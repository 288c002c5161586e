package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.RecoveryProgress;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.StoreLock;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tells readers how far the unsealed segments reach after their writer is gone: exactly as far as the next recovery
 * will find ({@link UnsealedLog}).
 *
 * <p>That never changes, because a new writer cuts these segments where this says they end, seals them, and goes on in
 * another one. What a killed process has written may be in the page cache only. So it is forced before it is shown, or
 * a power cut could take it back (I2).
 *
 * <p>Changes nothing. One thread at a time.
 */
final class AbandonedLog {

    private final StoreDirectory directory;

    /** The last MANIFEST whose writer was gone, and the ends of its unsealed segments by id. */
    private @Nullable Manifest judged;

    private @Nullable Map<Long, Long> ends;

    AbandonedLog(StoreDirectory directory) {
        this.directory = directory;
    }

    /** Whether {@link #ends} knows the ends for this MANIFEST already. */
    boolean knows(Manifest manifest) {
        return manifest == judged;
    }

    /**
     * Returns the ends of the unsealed segments with records, by id; null if somebody may still be appending to them,
     * or they cannot be forced.
     *
     * @param patient as in {@link StoreLock#isAbandoned}
     * @throws NoSuchFileException if {@code manifest} was replaced meanwhile
     * @throws CorruptionException as recovery would
     */
    @Nullable
    Map<Long, Long> ends(Manifest manifest, boolean patient) throws IOException {
        if (manifest != judged) {
            if (!StoreLock.isAbandoned(directory, manifest, patient)) {
                return null;
            }
            ends = forced(judge(manifest));
            judged = manifest;
        }
        return ends;
    }

    private List<ListedSegment> judge(Manifest manifest) throws IOException {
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
            // A new writer has recovered the store and deleted what it does not need.
            throw new NoSuchFileException(e.file(), null, "the MANIFEST was replaced");
        }
    }

    private @Nullable Map<Long, Long> forced(List<ListedSegment> segments) throws IOException {
        Map<Long, Long> forced = new HashMap<>();
        try {
            for (ListedSegment segment : segments) {
                directory.force(SegmentNames.segment(segment.id()));
                forced.put(segment.id(), segment.length());
            }
            return forced;
        } catch (ForceFailedException e) {
            // Readers go on with what the sync markers vouch for.
            return null;
        }
    }
}
