package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.CheckpointFile;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.lock.Platform;
import io.stave.engine.repair.Repair;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Creates a backup of a library's store from a {@link CheckpointView}.
 *
 * <p>It starts again with a newer view, and reuses what it has uploaded, if a blob has vanished or a file is damaged. A
 * store in this process may then have removed the file. Otherwise a segment whose corrupt records are all dead is
 * uploaded as it is, and the restored store removes it (I23).
 */
public final class StoreBackup {

    private static final int MAX_ATTEMPTS = 10;

    private final Repository repository;
    private final CheckpointView.Source source;
    private final Duration keep;
    private final ProgressCallback progress;
    private final Consumer<String> warnings;
    private final BackupTransfer transfer;

    /** The names of the files that were found to be damaged, and of those without an intact copy. */
    private final Set<String> reported = new TreeSet<>();

    /** Those of them that are not damaged on the disk after all. */
    private final Set<String> cleared = new TreeSet<>();

    private final Set<String> unresolved = new TreeSet<>();

    private StoreBackup(
            Repository repository,
            CheckpointView.Source source,
            Duration keep,
            ProgressCallback progress,
            Consumer<String> warnings) {
        this.repository = repository;
        this.source = source;
        this.keep = keep;
        this.progress = progress;
        this.warnings = warnings;
        this.transfer = new BackupTransfer(repository);
    }

    /**
     * Deletes expired backups, and creates a new one.
     *
     * @param keep the retention period; zero to keep it until it is deleted
     * @param warnings receives what the operator should know, although the backup has succeeded
     * @throws BackupException on failure, in which case no backup is created
     */
    public static NewBackup create(
            Repository repository,
            CheckpointView.Source source,
            Duration keep,
            ProgressCallback progress,
            Consumer<String> warnings) {
        NewBackup created = repository.makeRoomFor(
                () -> new StoreBackup(repository, source, keep, progress, warnings).run(),
                e -> warnings.accept("old backups were not deleted: " + e.getMessage()));
        Retention.notice(repository, created).ifPresent(warnings);
        Retention.noticeOfRollback(repository, created).ifPresent(warnings);
        return created;
    }

    /** Throws if the backups would be lost or moved together with the store. */
    public static void checkSeparate(Path store, Path backups) {
        if (RealDirectory.contains(store, backups)) {
            throw new IllegalArgumentException("the backups in " + backups + " would be inside the store " + store
                    + ": choose another directory, preferably on another disk");
        }
    }

    private NewBackup run() {
        String lastObstacle = "";
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            Instant time = Platform.now();
            try (CheckpointView view = source.open()) {
                NewBackup created = upload(view, time);
                if (created != null) {
                    reported.addAll(view.knownDamage()); // unchanged files were not read
                    warnOfDamage();
                    return created;
                }
                lastObstacle = "files keep turning out to be damaged, or disappear from " + repository;
            } catch (NoSuchFileException e) {
                lastObstacle = FileErrors.describe(e);
            } catch (IOException e) {
                throw new BackupException(
                        Reason.NO_CHECKPOINT,
                        "cannot read the store: " + FileErrors.describe(e) + ". No backup was created" + remedy(e),
                        e);
            }
        }
        throw new BackupException(
                Reason.NO_CHECKPOINT, "no backup was created in " + MAX_ATTEMPTS + " attempts: " + lastObstacle);
    }

    private static String remedy(IOException e) {
        return FileErrors.describe(e).contains("Too many open files")
                ? ". Raise 'ulimit -n' to the number of the store's segments plus 1,000"
                : "";
    }

    private @Nullable NewBackup upload(CheckpointView view, Instant time) throws IOException {
        Backup backup = describe(view, time);
        Set<String> tolerated = deadDamage(view);
        view.markDamaged(tolerated);
        BackupTransfer.Damage damage = transfer.store(backup, new ViewFiles(view, tolerated), progress);
        boolean news = false;
        for (String path : damage.paths()) {
            String name = path.substring(Backup.STORE.length());
            if (reported.add(name) && source.recheck(name)) {
                cleared.add(name);
            }
            news |= !damage.problem().isEmpty() && unresolved.add(name);
        }
        if (damage.problem().isEmpty()) {
            return transfer.complete();
        } else if (!news) {
            // Only a server has this directory on its disk.
            String problem = damage.problem().replace(Backup.STORE, "");
            throw new BackupException(
                    Reason.DAMAGED, new BackupTransfer.Damage(damage.paths(), problem).refusal("store"));
        }
        return null;
    }

    private Backup describe(CheckpointView view, Instant now) {
        Manifest manifest = view.manifest();
        String series = Lineage.series(view.source());
        Optional<Backup> before = Lineage.predecessor(repository, view.source(), view.origins());
        // Names order the backups, so they must increase even if the clock was set back.
        Instant time = repository.list().stream()
                .map(id -> Backup.time(id).plusMillis(1))
                .reduce(now.truncatedTo(ChronoUnit.MILLIS), (a, b) -> a.isAfter(b) ? a : b);
        before.filter(parent -> !parent.server().equals(series)).ifPresent(parent -> transfer.inherit(parent.files()));
        Lineage lineage = before.filter(last -> last.server().equals(series))
                .map(Backup::lineage)
                .orElse(new Lineage(before.map(Backup::family).orElse(series), time));
        return new Backup(
                time,
                series,
                series,
                Backup.runningRelease(),
                view.version(),
                keep,
                List.of(),
                List.of(),
                lineage,
                manifest.storeId().toString());
    }

    /** Returns the unresolved segments of the view if a repair of them would lose nothing. That reads all records. */
    private Set<String> deadDamage(CheckpointView view) throws IOException {
        Set<String> segments = new TreeSet<>(unresolved);
        segments.removeIf(name -> SegmentNames.parse(name).isEmpty() || !view.exists(name));
        return segments.isEmpty() ? segments : Repair.withOnlyDeadDamage(view, segments);
    }

    private void warnOfDamage() {
        reported.removeAll(cleared);
        if (!reported.isEmpty()) {
            warnings.accept("the backup is complete, but the store's disk has damage in " + String.join(", ", reported)
                    + ". Check the disk, and run 'stave verify' on the store");
        }
    }

    private static final class ViewFiles implements UploadSource {
        private final CheckpointView view;
        private final List<StoredFile> files;

        ViewFiles(CheckpointView view, Set<String> tolerated) throws IOException {
            this.view = view;
            // Without a stamp, no later backup takes a damaged file for the intact one.
            this.files = view.filesWithoutBlobs().stream()
                    .map(file -> entry(file, tolerated.contains(file.name()) ? "" : file.identity()))
                    .toList();
        }

        private static StoredFile entry(CheckpointFile file, String stamp) {
            return new StoredFile(Backup.STORE + file.name(), file.length(), "", stamp);
        }

        @Override
        public Collection<StoredFile> files() {
            return files;
        }

        @Override
        public ReadableFile open(StoredFile file) throws IOException {
            return view.open(file.name());
        }

        @Override
        public void stored(StoredFile file) throws IOException {
            view.release(file.name());
        }

        @Override
        public List<Blob> blobs(Set<String> referring) throws IOException {
            return view.blobs(referring).stream()
                    .map(blob -> new Blob(entry(blob.file(), blob.file().identity()), blob.check()))
                    .toList();
        }
    }
}
