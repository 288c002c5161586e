package io.stave.engine.segments;

import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;

/** Tells which names in a store directory belong to files that may be deleted if nothing lists them. */
public final class StoreFiles {

    /**
     * An empty file that marks a checkpoint. With a MANIFEST it is a complete one that nobody has opened for writing,
     * which deletes this file. Without a MANIFEST it is an unfinished one, which may be deleted.
     */
    public static final String CHECKPOINT = "CHECKPOINT";

    /** A copy of the keydir that releases up to 0.3 wrote at a clean close. It is never read, only deleted. */
    public static final String OLD_KEYDIR = "KEYDIR";

    private StoreFiles() {}

    /**
     * Checks a directory without a MANIFEST. If it has segments, a store has lost its MANIFEST, and a new store would
     * hide its data.
     *
     * @throws CorruptionException if there are any
     */
    public static void refuseOrphans(StoreDirectory directory) throws IOException {
        for (String name : directory.list()) {
            if (isData(name) || BlobNames.parseBlob(name).isPresent()) {
                throw new CorruptionException(
                        ManifestFile.NAME,
                        0,
                        "a manifest, for the directory holds " + name,
                        "no file",
                        "Restore MANIFEST from a backup, or open another directory for a new store.");
            }
        }
    }

    /** Whether the name is that of a blob or of an upload, which no MANIFEST lists. */
    public static boolean isBlob(String name) {
        return BlobNames.parseBlob(name).isPresent()
                || BlobNames.parseUpload(name).isPresent();
    }

    /** Whether the name is that of a segment or a hint. */
    static boolean isData(String name) {
        return SegmentNames.parse(name).isPresent() || name.matches("[0-9a-f]{16}\\.hint");
    }

    /**
     * Whether only a store uses this name, for a file that may be deleted if no MANIFEST lists it. That includes
     * temporary files, and not blobs.
     */
    public static boolean isOurs(String name) {
        return isData(name)
                || name.equals("MANIFEST.tmp")
                || name.equals(OLD_KEYDIR)
                || name.equals(CHECKPOINT)
                || name.matches("[0-9a-f]{16}\\.(seg|hint|blob)\\.tmp")
                || name.matches("memory-.*\\.tmp");
    }
}
