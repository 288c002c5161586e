package io.stave.engine.repair;

import io.stave.engine.backup.RestoreTarget;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.io.FileCopy;
import io.stave.engine.io.FileView;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.CheckpointMarkers;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;

/**
 * Creates a store from a damaged backup or checkpoint: copies its files as they are, and repairs the copy. The repair
 * installs the first MANIFEST, so the directory cannot be opened earlier.
 */
public final class SalvagedRestore {

    /** The unit in which a disk loses data. */
    private static final int PAGE = 4096;

    /** Observes a salvage. */
    public interface Progress {
        /** Counts files. */
        void at(long done, long total);

        /** Receives the losses while the directory is not yet a store, so that none exists with unreported ones. */
        default void planned(RepairPlan plan) {}
    }

    private SalvagedRestore() {}

    /** Like {@link #run}, for a directory that may be missing. */
    public static RepairPlan into(Path store, Generation source, Iterable<Generation> others, Progress progress)
            throws IOException {
        try (StoreDirectory directory = RealDirectory.create(store)) {
            return run(source, others, directory, progress);
        }
    }

    /**
     * Returns what the repair has done. The caller must delete the keys whose blobs are lost.
     *
     * @param others supply what {@code source} has lost; newest first, and including it
     * @throws IllegalArgumentException if the directory holds a store, or the source holds none that was closed
     */
    public static RepairPlan run(
            Generation source, Iterable<Generation> others, StoreDirectory directory, Progress progress)
            throws IOException {
        Manifest checkpoint = source.manifest();
        List<String> names = source.files().list().stream()
                .filter(SalvagedRestore::holdsData)
                .toList();
        check(source, checkpoint, names);
        try (RestoreTarget target = RestoreTarget.open(directory, Set.of())) {
            for (int i = 0; i < names.size(); i++) {
                copy(source.files(), names.get(i), directory);
                progress.at(i + 1L, names.size());
            }
            directory.forceNames();
            Manifest manifest = checkpoint == null ? null : RestoreTarget.manifestFor(checkpoint);
            RepairPlan found = Mending.plan(
                    directory,
                    files -> manifest == null
                            ? RebuildInspection.plan(files, "the backup has none that is intact", source.files())
                            : RepairInspection.plan(files, manifest),
                    besides(source, others, manifest == null));
            // With the id of its source, a later repair would trust the backups that followed this one (I21).
            RepairPlan plan = manifest == null ? found.with(found.manifest().withNewStoreId()) : found;
            progress.planned(plan);
            Repair.execute(directory, plan);
            target.finish();
            return plan;
        }
    }

    /**
     * Leaves out the source, whose bad sectors would fail a second read.
     *
     * @param marksLater without a MANIFEST, nothing else shows where the source ends
     */
    private static Iterable<Generation> besides(
            Generation source, Iterable<Generation> newestFirst, boolean marksLater) {
        return () -> {
            boolean[] reached = {false};
            return StreamSupport.stream(newestFirst.spliterator(), false)
                    .map(other -> {
                        reached[0] |= other.name().equals(source.name());
                        // An older backup of another series may have writes that a restore has undone.
                        boolean later = !reached[0] || !other.series().equals(source.series());
                        return new Generation(other.name(), other.files(), other.series(), marksLater && later);
                    })
                    .filter(other -> !other.name().equals(source.name()))
                    .iterator();
        };
    }

    private static boolean holdsData(String name) {
        StoreFiles.Kind kind = StoreFiles.kindOf(name);
        return kind == StoreFiles.Kind.SEGMENT || kind == StoreFiles.Kind.HINT || kind == StoreFiles.Kind.BLOB;
    }

    private static void check(Generation source, @Nullable Manifest checkpoint, List<String> names) throws IOException {
        if (checkpoint == null) {
            CheckpointMarkers.checkNotInterrupted(source.files());
            if (names.isEmpty()) {
                throw new IllegalArgumentException(source.name() + " has neither an intact MANIFEST nor any segment");
            }
        } else if (!checkpoint.segments().stream().allMatch(ListedSegment::isSealed)) {
            throw new IllegalArgumentException(
                    source.name() + " is a store that was not closed. Copy it, and run 'stave repair' on the copy");
        }
    }

    private static void copy(StoreDirectory source, String name, StoreDirectory directory) throws IOException {
        try (ReadableFile file = source.open(name)) {
            FileView.Source bytes = (target, position) -> readOrZeros(file, target, position);
            FileCopy.write(new FileView(name, file.length(), bytes, () -> {}), directory, name, piece -> {});
        } catch (NoSuchFileException e) {
            if (source.exists(name)) {
                throw e;
            }
        }
    }

    /** A bad sector costs only the records in it. */
    private static int readOrZeros(ReadableFile file, ByteBuffer target, long position) {
        int count = target.remaining();
        ByteBuffer bytes = target.slice();
        try {
            file.read(bytes, position);
        } catch (IOException e) {
            for (int at = 0; at < count; at += PAGE) {
                ByteBuffer page = bytes.clear().slice(at, Math.min(PAGE, count - at));
                try {
                    file.read(page, position + at);
                } catch (IOException again) {
                    page.clear().put(new byte[page.capacity()]);
                }
            }
        }
        target.position(target.limit());
        return count;
    }
}
