package io.stave.engine.backup;

import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.CheckpointMarkers;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.segments.StoreFiles;
import java.io.Closeable;
import java.io.IOException;
import java.util.Set;

/**
 * A locked directory that its user fills with the files of a new store. Until it has a MANIFEST, it is marked as an
 * unfinished checkpoint, which no open accepts and the next restore may take over.
 */
public final class RestoreTarget implements Closeable {

    private final StoreDirectory directory;
    private final CheckpointTarget lock;

    private RestoreTarget(StoreDirectory directory, CheckpointTarget lock) {
        this.directory = directory;
        this.lock = lock;
    }

    /**
     * Deletes what an interrupted restore has left, except for the files that the caller may use again.
     *
     * @throws io.stave.StoreLockedException if the directory is in use
     * @throws IllegalArgumentException if it holds a store
     */
    public static RestoreTarget open(StoreDirectory directory, Set<String> reusable) throws IOException {
        RestoreTarget target = new RestoreTarget(directory, CheckpointTarget.openEmpty(directory));
        try {
            CheckpointMarkers.mark(directory, null);
            for (String name : directory.list()) {
                boolean ours = StoreFiles.isOurs(name) || StoreFiles.isBlob(name);
                if (ours && !name.startsWith(StoreFiles.CHECKPOINT) && !reusable.contains(name)) {
                    directory.delete(name);
                }
            }
            return target;
        } catch (IOException | RuntimeException | Error e) {
            target.close();
            throw e;
        }
    }

    /** Returns the MANIFEST of a new store with the content of a checkpoint. */
    public static Manifest manifestFor(Manifest checkpoint) {
        return CheckpointManifest.of(checkpoint, checkpoint.segments(), CheckpointManifest.version(checkpoint));
    }

    /** Makes the directory a store. Its files must be fsynced. */
    public void install(Manifest manifest) throws IOException {
        directory.forceNames();
        ManifestFile.install(directory, manifest);
        // Otherwise a rebuild would take the sequences that the original's merges have dropped for a lost segment.
        MergedFile.write(directory, manifest, manifest.segmentIdCeiling());
    }

    /** Removes the markers, once there is a MANIFEST. */
    public void finish() throws IOException {
        directory.delete(StoreFiles.CHECKPOINT_UPDATE);
        directory.delete(StoreFiles.CHECKPOINT);
        directory.forceNames();
    }

    @Override
    public void close() throws IOException {
        lock.close();
    }
}
