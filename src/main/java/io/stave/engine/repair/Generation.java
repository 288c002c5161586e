package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A backup or a checkpoint from which a repair may take what the store has lost. Any of its files may be damaged, and
 * it may be that of another store.
 *
 * @param name identifies it to the operator
 * @param series the same for all backups of one store. Empty for a checkpoint
 * @param isLater whether it may have later writes than the backup that is being salvaged, or that the store was
 *     restored from. Then it supplies only what is known to be lost
 */
public record Generation(String name, StoreDirectory files, String series, boolean isLater) {

    public Generation(String name, StoreDirectory files) {
        this(name, files, "");
    }

    public Generation(String name, StoreDirectory files, String series) {
        this(name, files, series, false);
    }

    /** Returns null if it is damaged or missing. */
    @Nullable
    Manifest manifest() throws IOException {
        try {
            return ManifestFile.read(files);
        } catch (CorruptionException | NoSuchFileException e) {
            return null;
        }
    }

    /** Without a MANIFEST, the segments are found by their headers, and may hold any sequence. */
    List<ListedSegment> segments(@Nullable Manifest manifest) throws IOException {
        if (manifest != null) {
            return manifest.segments();
        }
        return SegmentDiscovery.of(files).segments().values().stream()
                .map(found -> ListedSegment.active(found.storeId(), found.id(), 0))
                .toList();
    }

    /** Whether it has a common ancestor with a store, and so can hold any of its records. */
    boolean isRelatedTo(Manifest store) throws IOException {
        Manifest manifest = manifest();
        return (manifest != null
                        && (store.knows(manifest.storeId())
                                || manifest.origins().stream().anyMatch(store::knows)
                                || store.history().sharesWith(manifest.history(), manifest.lastSealedSequence())))
                || segments(manifest).stream().anyMatch(segment -> store.knows(segment.storeId()));
    }

    /** Whether a checkpoint was taken of this very store. */
    static boolean isOf(Manifest store, @Nullable Manifest checkpoint) {
        return checkpoint != null && isOf(store.storeId(), checkpoint);
    }

    static boolean isOf(StoreId store, Manifest checkpoint) {
        return checkpoint.origins().indexOf(store) == 0 || checkpoint.storeId().equals(store);
    }
}
