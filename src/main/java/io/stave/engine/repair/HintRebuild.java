package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.HintBuilder;
import io.stave.engine.segments.StoreLock;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** Rebuilds hint files from their segments, replacing each atomically. Holds the store lock until it is closed. */
public final class HintRebuild implements Closeable {

    private final StoreDirectory directory;
    private final StoreLock lock;

    private HintRebuild(StoreDirectory directory, StoreLock lock) {
        this.directory = directory;
        this.lock = lock;
    }

    /**
     * Acquires the store lock.
     *
     * @throws io.stave.StoreLockedException if the store is open for writing
     */
    public static HintRebuild open(Path store) throws IOException {
        StoreDirectory directory = RealDirectory.open(store);
        try {
            return new HintRebuild(directory, StoreLock.acquire(directory));
        } catch (IOException | RuntimeException e) {
            directory.close();
            throw e;
        }
    }

    /**
     * Rebuilds the hint file of a sealed segment. On failure, the old file is kept.
     *
     * @throws CorruptionException if the MANIFEST is corrupt, or the segment is corrupt or missing
     * @throws io.stave.FormatVersionException if a newer release wrote either file
     * @throws IllegalArgumentException if no sealed segment has this id
     * @throws IOException on an I/O error
     */
    public void rebuild(long segmentId) throws IOException {
        Manifest manifest = ManifestFile.read(directory);
        ListedSegment segment = manifest.segment(segmentId)
                .filter(ListedSegment::isSealed)
                .orElseThrow(() -> new IllegalArgumentException("segment " + segmentId + " is not sealed"));
        try {
            // Verify the segment first, because the hint file will carry the digest from the MANIFEST.
            RepairInspection.check(directory, segment);
        } catch (NoSuchFileException e) {
            throw new CorruptionException(
                    SegmentNames.segment(segmentId),
                    0,
                    "a segment that the MANIFEST lists",
                    "no file",
                    RepairInspection.ADVICE,
                    e);
        }
        build(directory, manifest, segment);
    }

    /** Writes the hints that sealed segments lack, as far as the disk has room. */
    public void writeMissing() throws IOException {
        writeMissing(directory);
    }

    static void writeMissing(StoreDirectory directory) throws IOException {
        Manifest manifest = ManifestFile.read(directory);
        try {
            for (ListedSegment segment : manifest.segments()) {
                if (segment.isSealed() && !directory.exists(HintFile.name(segment.id()))) {
                    build(directory, manifest, segment);
                }
            }
        } catch (NoSpaceException e) {
            new StoreLog(directory.path()).debug("no space for hints; opens will scan the segments", e);
        }
    }

    private static void build(StoreDirectory directory, Manifest manifest, ListedSegment segment) throws IOException {
        KeyHash hash = manifest.secret().hash();
        new HintBuilder(directory, hash).build(segment);
        directory.forceNames();
    }

    /** Releases the lock. */
    @Override
    public void close() throws IOException {
        try (directory) {
            lock.close();
        }
    }
}
