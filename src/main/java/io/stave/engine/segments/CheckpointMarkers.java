package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.engine.common.Failures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Writes the markers of a checkpoint, and tells from them what a directory without a usable MANIFEST holds.
 *
 * <p>{@link StoreFiles#CHECKPOINT_UPDATE} is empty during a first checkpoint, which is worthless until it is complete.
 * During an update it is a copy of the MANIFEST, because the directory then holds the segments of two checkpoints, and
 * nothing else tells them apart.
 */
public final class CheckpointMarkers {

    static final String UNFINISHED_ADVICE = "This is a checkpoint or restore that was interrupted, so it lacks"
            + " data and a repair cannot complete it. Take the checkpoint again, or repeat the restore.";

    private static final String UPDATE_ADVICE = "This is a checkpoint whose update was interrupted, and a repair would"
            + " mix the old and the new one. Copy its file " + StoreFiles.CHECKPOINT_UPDATE + " to " + ManifestFile.NAME
            + ", which makes it a complete checkpoint again, possibly the old one.";

    private CheckpointMarkers() {}

    /**
     * Durably marks a directory as a checkpoint whose files are about to change.
     *
     * @param complete the MANIFEST of the checkpoint that it holds, or null if there is none
     */
    public static void mark(StoreDirectory directory, @Nullable Manifest complete) throws IOException {
        createEmpty(directory, StoreFiles.CHECKPOINT);
        if (complete == null) {
            createEmpty(directory, StoreFiles.CHECKPOINT_UPDATE);
            directory.forceNames();
        } else {
            ManifestFile.install(directory, complete, StoreFiles.CHECKPOINT_UPDATE);
        }
    }

    /** Prepares for the deletion of the segments that {@code installed} does not list. */
    public static void advance(StoreDirectory directory, Manifest installed) throws IOException {
        Manifest copy = readCopy(directory);
        if (copy != null
                && copy.segments().stream()
                        .anyMatch(old -> installed.segment(old.id()).isEmpty())) {
            try {
                mark(directory, installed);
            } catch (NoSpaceException e) {
                // Only the deletion can make room. A copy that has lost segments is never recommended.
                new StoreLog(directory.path()).debug("could not write " + StoreFiles.CHECKPOINT_UPDATE, e);
            }
        }
    }

    private static void createEmpty(StoreDirectory directory, String name) throws IOException {
        if (!directory.exists(name)) {
            directory.create(name).close();
        }
    }

    /**
     * Whether a directory without a MANIFEST holds only what a first checkpoint has left, which the next may delete.
     */
    public static boolean isReplaceable(StoreDirectory directory) throws IOException {
        List<String> names = directory.list();
        return names.contains(StoreFiles.CHECKPOINT)
                && (marksFirstCheckpoint(directory) || names.stream().noneMatch(StoreFiles::isData));
    }

    /**
     * Checks that a repair could rebuild a missing MANIFEST.
     *
     * @throws CorruptionException if the directory holds an interrupted checkpoint or restore
     */
    public static void checkNotInterrupted(StoreDirectory directory) throws IOException {
        if (marksFirstCheckpoint(directory)) {
            throw new CorruptionException(ManifestFile.NAME, 0, "a manifest", "no file", UNFINISHED_ADVICE);
        }
        if (hasUsableCopy(directory)) {
            throw new CorruptionException(ManifestFile.NAME, 0, "a manifest", "no file", UPDATE_ADVICE);
        }
    }

    /** Like {@link #checkNotInterrupted(StoreDirectory)}, for a MANIFEST with this damage. */
    public static void checkNotInterrupted(StoreDirectory directory, CorruptionException damage) throws IOException {
        if (hasUsableCopy(directory)) {
            throw Failures.withAdvice(damage, UPDATE_ADVICE);
        }
    }

    private static boolean marksFirstCheckpoint(StoreDirectory directory) throws IOException {
        try (ReadableFile marker = directory.open(StoreFiles.CHECKPOINT_UPDATE)) {
            return marker.length() == 0;
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    private static boolean hasUsableCopy(StoreDirectory directory) throws IOException {
        Manifest copy = readCopy(directory);
        Set<String> names = Set.copyOf(directory.list());
        return copy != null
                && names.contains(StoreFiles.CHECKPOINT)
                && copy.segments().stream().allMatch(segment -> names.contains(SegmentNames.segment(segment.id())));
    }

    private static @Nullable Manifest readCopy(StoreDirectory directory) throws IOException {
        try {
            return ManifestFile.read(directory, StoreFiles.CHECKPOINT_UPDATE);
        } catch (NoSuchFileException | CorruptionException e) {
            return null;
        }
    }
}
