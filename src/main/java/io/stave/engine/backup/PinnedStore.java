package io.stave.engine.backup;

import io.stave.CheckpointFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.io.FileView;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.FilePin;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The files of a {@link CheckpointView} of a store that this process has open. */
final class PinnedStore implements CheckpointView.Files {

    private final StoreDirectory directory;
    private final FilePin pin;
    private final Manifest manifest;
    private final List<ListedSegment> segments;
    private final @Nullable List<BlobReference> blobs;
    private final LongSupplier clock;
    private final Runnable ensureOpen;
    private final Map<String, CheckpointFile> knownBlobs = new HashMap<>();

    /**
     * @param blobs null if only the records can tell
     * @param ensureOpen throws once the store is closing, which releases the pin
     */
    PinnedStore(
            StoreDirectory directory,
            FilePin pin,
            Manifest manifest,
            List<ListedSegment> segments,
            @Nullable List<BlobReference> blobs,
            LongSupplier clock,
            Runnable ensureOpen) {
        this.directory = directory;
        this.pin = pin;
        this.manifest = manifest;
        this.segments = segments;
        this.blobs = blobs;
        this.clock = clock;
        this.ensureOpen = ensureOpen;
    }

    @Override
    public Path path() {
        return directory.path();
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        ensureOpen.run();
        ReadableFile file;
        try {
            file = directory.open(name);
        } catch (IOException e) {
            ensureOpen.run();
            throw e;
        }
        FileView.Source source = (target, position) -> {
            ensureOpen.run();
            return file.read(target, position);
        };
        try {
            return new FileView(name, file.length(), source, file);
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    @Override
    public Collection<BlobReference> blobs(Set<String> referring) throws IOException {
        return blobs != null
                ? blobs
                : LiveReferences.scan(directory, segments, manifest.unfinishedDrops(), ensureOpen)
                        .list(directory, clock.getAsLong());
    }

    @Override
    public boolean isLost(String name) {
        return true;
    }

    @Override
    public Map<String, CheckpointFile> knownBlobs() {
        return knownBlobs;
    }

    @Override
    public void close() {
        pin.close();
    }
}
