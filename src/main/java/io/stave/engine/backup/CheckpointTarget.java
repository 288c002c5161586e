package io.stave.engine.backup;

import io.stave.CheckpointReport;
import io.stave.CorruptionException;
import io.stave.engine.common.Failures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.CheckpointMarkers;
import io.stave.engine.segments.SegmentVerifier;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.segments.StoreLock;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The destination directory of a checkpoint. A checkpoint is a store with its own id whose segments were written by
 * another store.
 *
 * <p>Installing the MANIFEST updates it atomically, so a crash leaves either the old checkpoint or the new one. The two
 * {@link CheckpointMarkers} are created first, so that segments without a MANIFEST are not mistaken for a store or
 * checkpoint that has lost it. The first open for writing deletes both, which turns the directory into a store that can
 * no longer be overwritten.
 */
final class CheckpointTarget implements Closeable {

    /** Returns the live blobs. It is called once the directory has all segments. */
    interface BlobList {
        Collection<BlobReference> get() throws IOException;
    }

    private final StoreDirectory directory;
    private final StoreLock lock;
    private final @Nullable Manifest previous;
    private final boolean becomesStore;
    private Set<String> suspects = Set.of();

    private CheckpointTarget(
            StoreDirectory directory, StoreLock lock, @Nullable Manifest previous, boolean becomesStore) {
        this.directory = directory;
        this.lock = lock;
        this.previous = previous;
        this.becomesStore = becomesStore;
    }

    /**
     * Locks a directory for a checkpoint of the store with this MANIFEST.
     *
     * @throws io.stave.StoreLockedException if it is open for writing
     * @throws IllegalArgumentException if it holds anything other than an earlier checkpoint of that store
     * @throws CorruptionException if it has store files but its MANIFEST is missing or corrupt
     */
    static CheckpointTarget open(StoreDirectory directory, Manifest source) throws IOException {
        StoreLock lock = StoreLock.acquire(directory);
        try {
            Manifest previous = previous(directory);
            if (previous != null) {
                checkIsCheckpointOf(source, previous, directory);
            }
            return new CheckpointTarget(directory, lock, previous, false);
        } catch (Throwable e) {
            unlock(lock, e);
            throw e;
        }
    }

    /**
     * Locks a directory for a new store.
     *
     * @throws io.stave.StoreLockedException if it is open for writing
     * @throws IllegalArgumentException if it already holds a store
     * @throws CorruptionException if it has store files but no MANIFEST
     */
    static CheckpointTarget openEmpty(StoreDirectory directory) throws IOException {
        StoreLock lock = StoreLock.acquire(directory);
        try {
            if (previous(directory) != null) {
                throw new IllegalArgumentException(directory.path() + " holds a store; restore into a new directory");
            }
            return new CheckpointTarget(directory, lock, null, true);
        } catch (Throwable e) {
            unlock(lock, e);
            throw e;
        }
    }

    private static void unlock(StoreLock lock, Throwable cause) {
        try {
            lock.close();
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
    }

    private static @Nullable Manifest previous(StoreDirectory directory) throws IOException {
        try {
            return ManifestFile.read(directory);
        } catch (NoSuchFileException e) {
            checkNothingToLose(directory);
            return null;
        } catch (CorruptionException e) {
            throw inDestination(e, directory);
        }
    }

    /** Rejects a store or a complete checkpoint that has lost its MANIFEST, since a repair can recover it. */
    private static void checkNothingToLose(StoreDirectory directory) throws IOException {
        try {
            if (!CheckpointMarkers.isReplaceable(directory)) {
                StoreFiles.checkNoDataFiles(directory);
            }
        } catch (CorruptionException e) {
            throw inDestination(e, directory);
        }
    }

    private static CorruptionException inDestination(CorruptionException damage, StoreDirectory directory) {
        return Failures.withAdvice(
                damage,
                "The damage is in the destination, " + directory.path() + ". Choose a new directory. Nothing was"
                        + " changed, and 'stave verify' shows how to recover what the destination holds.");
    }

    private static void checkIsCheckpointOf(Manifest source, Manifest previous, StoreDirectory directory)
            throws IOException {
        if (previous.origins().isEmpty() || !previous.origins().get(0).equals(source.storeId())) {
            throw new IllegalArgumentException(
                    directory.path()
                            + " holds another store, or a checkpoint of one. Choose a new directory; a restored store needs one too");
        }
        if (!directory.exists(StoreFiles.CHECKPOINT)) {
            throw new IllegalArgumentException(directory.path()
                    + " holds a store: a checkpoint that was opened for writing, or restored. Choose a new directory");
        }
    }

    /** Whether the directory holds an earlier checkpoint. */
    boolean isUpdate() {
        return previous != null;
    }

    /** Rejects a store that was rolled back to before the existing checkpoint, which may be the only newer copy. */
    void checkNotNewerThan(long version) {
        if (previous != null && previous.lastSealedSequence() > version) {
            throw rolledBack("of version " + previous.lastSealedSequence() + ", but the store is at " + version);
        }
    }

    /**
     * Makes the directory a checkpoint of these files, and reports the work done.
     *
     * @param source the store's MANIFEST at or after the checkpoint's point in time
     * @param version the highest sequence at that point
     * @param started the {@link System#nanoTime()} at which the call began
     * @throws IllegalArgumentException if the store has diverged from the existing checkpoint
     * @throws CorruptionException if a segment fails verification
     */
    CheckpointReport fill(
            List<ListedSegment> segments,
            BlobList blobs,
            Manifest source,
            long version,
            FileCopier copier,
            long started)
            throws IOException {
        // A rebuilt MANIFEST has a new secret, and a history that matches no earlier one.
        boolean rebuilt = previous != null && !previous.secret().equals(source.secret());
        if (previous != null) {
            checkNotDiverged(previous, source, segments, rebuilt);
            CheckpointMarkers.advance(directory, previous); // an interrupted update may have installed it
        }
        deleteAllBut(previous == null ? List.of() : previous.segments());
        int keptBlobs = 0;
        List<ListedSegment> keptSegments = new ArrayList<>();
        Path preserved = null;
        CheckpointContent content;
        Manifest installed;
        try {
            CheckpointMarkers.mark(directory, previous);

            for (ListedSegment segment : segments) {
                if (isKept(segment, copier) && copier.mayKeep(SegmentNames.segment(segment.id()))) {
                    keptSegments.add(segment);
                } else {
                    copier.transfer(segment, mayReplaceRecords(segment));
                }
            }
            content = CheckpointContent.of(segments, blobs.get());
            for (BlobReference blob : content.blobs()) {
                if (isKept(blob, copier) && copier.mayKeep(blob.file())) {
                    keptBlobs++;
                } else {
                    copier.transfer(blob);
                }
            }
            if (previous != null && (rebuilt || previous.lastLoss() != source.lastLoss()) && removesData(content)) {
                preserved = PreservedCheckpoint.create(directory, previous);
            }
            for (ListedSegment segment : keptSegments) {
                // A hint's filter depends on the secret. It may be a link although its segment is a copy, or the store
                // may have written it only after the last checkpoint.
                String hint = HintFile.name(segment.id());
                if (rebuilt || !directory.exists(hint) || !copier.mayKeep(hint)) {
                    copier.replaceHint(segment);
                }
            }
            directory.forceNames();
            Manifest bare = CheckpointManifest.withoutHistory(source, segments, previous);
            installed = becomesStore
                    ? CheckpointManifest.withHistoryOfWholeStore(bare, source, version)
                    : CheckpointManifest.withHistory(bare, source, version);
            ManifestFile.install(directory, installed);
        } catch (ForceFailedException e) {
            // Either MANIFEST may be installed, so keep the files of both.
            throw e;
        } catch (IOException | RuntimeException e) {
            discard(e);
            throw e;
        }
        finish(installed, content, copier);
        return copier.report(version, content, keptSegments.size() + keptBlobs, preserved, started);
    }

    private void checkNotDiverged(Manifest checkpoint, Manifest source, List<ListedSegment> segments, boolean rebuilt) {
        segments.forEach(this::checkSameSegment);
        // Merges may have replaced the segments that would reveal a rollback.
        if (!rebuilt && checkpoint.history().divergesFrom(source.history(), checkpoint.lastSealedSequence())) {
            throw rolledBack("with writes that the store has never had");
        }
    }

    private void checkSameSegment(ListedSegment segment) {
        ListedSegment there = known(segment.id()).orElse(segment);
        if (!there.storeId().equals(segment.storeId())
                || there.length() != segment.length()
                || there.digest() != segment.digest()) {
            throw diverged(segment);
        }
    }

    /** Whether a new segment is a merge's copy of records whose present file the update will delete (I20). */
    private boolean mayReplaceRecords(ListedSegment segment) {
        return previous != null
                && known(segment.id()).isEmpty()
                && segment.minSequence() <= previous.lastSealedSequence();
    }

    private boolean removesData(CheckpointContent content) throws IOException {
        Set<String> staying = new HashSet<>();
        content.segments().forEach(segment -> staying.add(SegmentNames.segment(segment.id())));
        content.blobs().forEach(blob -> staying.add(blob.file()));
        return directory.list().stream()
                .anyMatch(name ->
                        (SegmentNames.parse(name).isPresent() || StoreFiles.isBlob(name)) && !staying.contains(name));
    }

    private IllegalArgumentException diverged(ListedSegment segment) {
        return rolledBack("with another " + SegmentNames.segment(segment.id()));
    }

    private IllegalArgumentException rolledBack(String evidence) {
        return new IllegalArgumentException(directory.path() + " holds a checkpoint " + evidence
                + ": the store has since been rolled back to an earlier state. Choose a new directory");
    }

    /** Names the files that are kept only if they verify, since they may share the damage of the store's. */
    void suspect(Set<String> names) {
        suspects = names;
    }

    private Optional<ListedSegment> known(long id) {
        return previous == null ? Optional.empty() : previous.segment(id);
    }

    /** Whether the segment is already present. A listed segment with a bad file is copied again. */
    private boolean isKept(ListedSegment segment, FileCopier copier) throws IOException {
        if (known(segment.id()).isEmpty()) {
            return false;
        }
        try {
            SegmentVerifier.check(listed -> directory.open(SegmentNames.segment(listed.id())), segment);
            if (suspects.contains(SegmentNames.segment(segment.id()))) {
                copier.verifyTarget(segment);
            }
        } catch (CorruptionException e) {
            copier.verifySource(segment); // most records of the bad file may be intact (I20)
            delete(segment.id());
            return false;
        }
        if (copier.hasOther(SegmentNames.segment(segment.id()), SegmentHeader.MAGIC, SegmentHeader.VERSION)) {
            throw diverged(segment);
        }
        return true;
    }

    /**
     * Whether the blob is already present. A blob gets its final name only once it is complete and verified, so
     * checking its header and chunk table is enough.
     */
    private boolean isKept(BlobReference blob, FileCopier copier) throws IOException {
        try {
            BlobFile.open(directory, blob).close();
            if (suspects.contains(blob.file())) {
                copier.verifyTarget(blob);
            }
        } catch (NoSuchFileException e) {
            return false;
        } catch (CorruptionException e) {
            copier.verifySource(blob);
            directory.delete(blob.file());
            return false;
        }
        if (copier.hasOther(blob.file(), BlobFile.MAGIC, BlobFile.VERSION)) {
            copier.verifySource(blob);
            directory.delete(blob.file());
            return false;
        }
        return true;
    }

    /** Deletes all store files except those of these segments. */
    private void deleteAllBut(List<ListedSegment> segments) throws IOException {
        Set<String> listed = new HashSet<>();
        listed.add(StoreFiles.CHECKPOINT);
        listed.add(StoreFiles.CHECKPOINT_UPDATE);
        for (ListedSegment segment : segments) {
            listed.add(SegmentNames.segment(segment.id()));
            listed.add(HintFile.name(segment.id()));
        }
        for (String name : directory.list()) {
            if (StoreFiles.isOurs(name) && !listed.contains(name)) {
                directory.delete(name);
            }
        }
        directory.forceNames();
        if (directory.delete(StoreFiles.CHECKPOINT_UPDATE)) {
            directory.forceNames();
        }
    }

    /** Deletes the blobs that only a previous or unfinished checkpoint needed. */
    private void deleteBlobsBut(List<BlobReference> blobs) throws IOException {
        Set<String> needed = blobs.stream().map(BlobReference::file).collect(Collectors.toSet());
        for (String name : directory.list()) {
            if (StoreFiles.isBlob(name) && !needed.contains(name)) {
                directory.delete(name);
            }
        }
    }

    private void delete(long id) throws IOException {
        directory.delete(SegmentNames.segment(id));
        directory.delete(HintFile.name(id));
    }

    /**
     * Deletes files that the new MANIFEST does not list; on failure, the next checkpoint or open does it. Adds the
     * keydir image only now, so that it takes no space from the data.
     */
    private void finish(Manifest installed, CheckpointContent content, FileCopier copier) {
        try {
            CheckpointMarkers.advance(directory, installed);
            copier.transferImage();
            deleteAllBut(content.segments());
            deleteBlobsBut(content.blobs());
            if (becomesStore) {
                directory.delete(StoreFiles.CHECKPOINT);
                directory.forceNames();
            }
        } catch (IOException e) {
            new StoreLog(directory.path()).debug("could not delete the files of an older checkpoint", e);
        }
    }

    /** Deletes the partial output of a failed checkpoint. On failure, the next checkpoint does it. */
    private void discard(Exception cause) {
        try {
            deleteAllBut(previous == null ? List.of() : previous.segments());
            if (previous == null) {
                // Leave no store files behind, so that the next checkpoint can start afresh.
                deleteBlobsBut(List.of());
                directory.delete(StoreFiles.CHECKPOINT);
            }
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
    }

    /** Releases the lock. The directory belongs to the caller and stays open. */
    @Override
    public void close() throws IOException {
        lock.close();
    }
}
