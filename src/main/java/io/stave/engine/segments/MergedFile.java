package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The file {@code MERGED}, a copy of the MANIFEST that tells a repair which segments are obsolete if the MANIFEST is
 * lost.
 *
 * <p>The segments alone cannot tell. A merge drops a tombstone together with the put that it hides, but deletes its
 * inputs one at a time, and a snapshot may keep one for hours. The input with the put then looks like any live segment.
 * So this file is updated before a segment with records is deleted (I6). Its id ceiling is the last id in use, and
 * therefore covers no later output of a merge.
 *
 * <p>An open does not need the file.
 */
public final class MergedFile {

    public static final String NAME = "MERGED";
    static final String TEMPORARY_NAME = NAME + ".tmp";

    private MergedFile() {}

    /** Returns the content, or null if the file is missing, unreadable or damaged. */
    public static @Nullable Manifest read(StoreDirectory directory) {
        try {
            return ManifestFile.read(directory, NAME);
        } catch (IOException | CorruptionException | FormatVersionException e) {
            return null;
        }
    }

    /**
     * Durably replaces the file. If that fails, as on a full disk, the file is deleted instead: segments must still be
     * deleted, and a repair then warns that it cannot rule out leftovers.
     *
     * @param lastId the highest file id in use
     * @throws ForceFailedException if an fsync fails (I8)
     */
    public static void write(StoreDirectory directory, Manifest installed, long lastId) throws IOException {
        ObsoleteFiles obsolete = new ObsoleteFiles(directory);
        if (read(directory) == null && !obsolete.delete(NAME)) {
            return; // something is in the way, and a failed rename would stop the store
        }
        try {
            ManifestFile.install(directory, installed.copyWithIdCeiling(lastId), NAME);
        } catch (ForceFailedException e) {
            throw e;
        } catch (IOException e) {
            new StoreLog(directory.path()).debug("could not write " + NAME, e);
            boolean unused = obsolete.delete(NAME) && obsolete.delete(TEMPORARY_NAME);
            directory.forceNames();
        }
    }

    /**
     * Whether {@code manifest} is the same as {@code merged} or follows it, with no segment replaced in between. A
     * rollback, or a merge by a release that does not know this file, makes that false.
     */
    public static boolean precedes(@Nullable Manifest merged, Manifest manifest) {
        if (merged == null
                || !merged.storeId().equals(manifest.storeId())
                || merged.generation() > manifest.generation()) {
            return false;
        }
        Set<Long> listed = manifest.segments().stream().map(ListedSegment::id).collect(Collectors.toSet());
        return merged.segments().stream()
                .filter(ListedSegment::isSealed)
                .allMatch(segment -> listed.contains(segment.id()));
    }
}
