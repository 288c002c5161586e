package io.stave.engine.backup;

import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.StoreIOException;
import io.stave.engine.common.Failures;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.CheckpointMarkers;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Collection;

/** Creates a new store from a checkpoint, verifying all of it before copying anything. */
public final class Restore {

    private static final String SALVAGE_ADVICE = "Nothing was restored. Use another checkpoint, or restore the intact"
            + " records of this one with 'stave restore --salvage'.";

    private Restore() {}

    /** See {@link io.stave.Stave#restore}. */
    public static CheckpointReport run(Path checkpoint, Path directory) {
        String doing = "restoring " + checkpoint + " to " + directory;
        try (StoreDirectory source = ReadOnlyDirectory.open(checkpoint)) {
            long started = Platform.nanoTime();
            if (!source.exists(ManifestFile.NAME)) {
                CheckpointMarkers.checkNotInterrupted(source);
            }
            Verified verified;
            try {
                verified = verified(source);
            } catch (CorruptionException e) {
                throw Failures.withAdvice(e, SALVAGE_ADVICE);
            }
            try (StoreDirectory target = RealDirectory.create(directory)) {
                return copy(source, verified, target, started);
            }
        } catch (IOException e) {
            throw Failures.translate(doing, e);
        }
    }

    /** Takes a checkpoint of a checkpoint. An open for writing would turn the source into a store. */
    public static CheckpointReport asCheckpoint(Path checkpoint, Path directory, boolean link) {
        try (StoreDirectory source = RealDirectory.open(checkpoint)) { // links need its path
            long started = Platform.nanoTime();
            Verified verified = verified(source);
            Manifest manifest = verified.manifest;
            long version = CheckpointManifest.version(manifest);
            try (StoreDirectory target = RealDirectory.create(directory);
                    CheckpointTarget into = CheckpointTarget.open(target, manifest)) {
                FileCopier copier = new FileCopier(source, target, link, () -> {});
                return into.fill(
                        verified.content.segments(), verified.content::blobs, manifest, version, copier, started);
            }
        } catch (IOException e) {
            throw Failures.translate("taking a checkpoint of " + checkpoint + " in " + directory, e);
        }
    }

    /** A verified checkpoint. */
    record Verified(Manifest manifest, CheckpointContent content) {}

    /** Verifies the MANIFEST, every record of every segment, and every blob that a live record refers to. */
    static Verified verified(StoreDirectory source) throws IOException {
        Manifest manifest;
        try {
            manifest = ManifestFile.read(source);
        } catch (NoSuchFileException e) {
            throw new StoreIOException(
                    source.path() + " holds no checkpoint: there is no " + ManifestFile.NAME
                            + ". If it has segments, 'stave restore --salvage' restores them",
                    e);
        }
        for (ListedSegment segment : manifest.segments()) {
            String name = SegmentNames.segment(segment.id());
            if (!segment.isSealed()) {
                throw new IllegalArgumentException(source.path() + " is a store that was not closed: " + name
                        + " is not sealed. Open it and take a checkpoint");
            }
        }
        LiveReferences references =
                LiveReferences.scan(source, manifest.segments(), manifest.unfinishedDrops(), () -> {});
        Collection<BlobReference> blobs = references.list(source, Platform.now().toEpochMilli());
        for (BlobReference blob : blobs) {
            BlobFile.verify(source, blob, () -> {});
        }
        return new Verified(manifest, CheckpointContent.of(manifest.segments(), blobs));
    }

    /** Copies a verified checkpoint and verifies the copy. */
    static CheckpointReport copy(StoreDirectory source, Verified verified, StoreDirectory target, long started)
            throws IOException {
        Manifest manifest = verified.manifest;
        long version = manifest.segments().stream()
                .mapToLong(ListedSegment::maxSequence)
                .max()
                .orElse(0);
        try (CheckpointTarget into = CheckpointTarget.openEmpty(target)) {
            FileCopier copier = new FileCopier(source, target, false, () -> {});
            return into.fill(verified.content.segments(), verified.content::blobs, manifest, version, copier, started);
        }
    }
}
