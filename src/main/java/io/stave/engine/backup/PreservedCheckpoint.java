package io.stave.engine.backup;

import io.stave.CorruptionException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.CheckpointMarkers;
import io.stave.engine.segments.Quarantine;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Keeps a checkpoint in a subdirectory before it is updated from a store that has lost records (I20). It is kept whole,
 * so that it can be read and restored like any other, and shares its files with its successor if they can be linked.
 */
final class PreservedCheckpoint {
    private static final String PREFIX = "before-repair-";

    private PreservedCheckpoint() {}

    /** Returns the subdirectory. After a crash, it continues in the same one. */
    static Path create(StoreDirectory checkpoint, Manifest manifest) throws IOException {
        for (int number = 1; ; number++) {
            try (StoreDirectory copy = checkpoint.subdirectory(PREFIX + number)) {
                if (isUnused(copy)) {
                    CheckpointMarkers.mark(copy, null);
                    new Quarantine(checkpoint, copy).keep(files(checkpoint, manifest));
                    ManifestFile.install(copy, manifest);
                } else if (!holds(copy, manifest)) {
                    continue;
                }
                copy.delete(StoreFiles.CHECKPOINT_UPDATE);
                copy.forceNames();
                new StoreLog(checkpoint.path())
                        .warn(
                                "a repair of the store may have lost records that the previous checkpoint has, so that is kept in "
                                        + copy.path() + ". Delete it once you need nothing from it.",
                                null);
                return copy.path();
            }
        }
    }

    private static boolean isUnused(StoreDirectory copy) throws IOException {
        return copy.list().isEmpty() || (!copy.exists(ManifestFile.NAME) && CheckpointMarkers.isReplaceable(copy));
    }

    private static boolean holds(StoreDirectory copy, Manifest manifest) throws IOException {
        try {
            return ManifestFile.isCurrent(copy, manifest);
        } catch (CorruptionException | NoSuchFileException e) {
            return false;
        }
    }

    private static List<String> files(StoreDirectory checkpoint, Manifest manifest) throws IOException {
        List<String> names = new ArrayList<>(checkpoint.list());
        names.removeIf(name -> !StoreFiles.isBlob(name));
        for (ListedSegment segment : manifest.segments()) {
            names.add(SegmentNames.segment(segment.id()));
            names.add(HintFile.name(segment.id()));
        }
        return names;
    }
}
