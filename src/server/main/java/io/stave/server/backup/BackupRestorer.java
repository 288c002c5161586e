package io.stave.server.backup;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.CorruptionException;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.BackupCheck;
import io.stave.backup.repository.CheckResult;
import io.stave.backup.repository.Checksums;
import io.stave.backup.repository.Downloads;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoredFile;
import io.stave.backup.repository.StoredShard;
import io.stave.engine.backup.RecordChecks.Check;
import io.stave.engine.io.DurableFiles;
import io.stave.engine.io.PrivateDirectory;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.server.replica.ShardMerger;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.UserPrincipal;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Restores a backup into the directory of a new server. Files are downloaded to a {@code restoring} subdirectory,
 * verified and synced before the store is renamed into place. Until then no server starts in the directory, and an
 * interrupted restore resumes when it is run again.
 */
public final class BackupRestorer {

    private static final String RESTORING = "restoring";
    private static final String STORE = "store";
    private static final String LOCK = "lock";

    /** The file that identifies the backup and lists the shards already merged into the store. */
    private static final String MERGED_SHARDS = "united";

    /** Begins a line of that file that describes a shard's damage, so that a resumed restore reports it too. */
    private static final String DAMAGE = "damage: ";

    /** Fills a new directory with a store of the backup, given that store's directory in the backup. */
    public interface Salvage {
        void into(String source, Path store) throws IOException;
    }

    private BackupRestorer() {}

    /** {@return whether a restore into this directory has started but not finished} */
    public static boolean isIncomplete(Path data) {
        return Files.exists(data.resolve(RESTORING)) && !Files.exists(data.resolve(STORE));
    }

    /**
     * Restores a backup.
     *
     * @param data created if missing; must not contain a server's data
     * @return the damage that the files already had when they were uploaded, or an empty string. It does not prevent
     *     the restore, since a repair can salvage the other records
     * @throws BackupException if it contains data, or the backup is corrupt
     * @throws IOException if the directory cannot be written
     */
    public static String run(Repository repository, Backup backup, Path data, ProgressCallback progress)
            throws IOException {
        return run(repository, backup, data, null, progress);
    }

    /** The same for a damaged backup, whose stores {@code salvage} writes. */
    public static String run(
            Repository repository, Backup backup, Path data, @Nullable Salvage salvage, ProgressCallback progress)
            throws IOException {
        if (Files.exists(data.resolve(STORE)) || Files.exists(data.resolve("cluster"))) {
            throw new BackupException(
                    Reason.FOREIGN,
                    data + " already contains a server's data; move it away, or restore into another directory");
        }
        Path next = PrivateDirectory.create(data.resolve(RESTORING));
        String damage;
        try (FileChannel lock =
                        FileChannel.open(next.resolve(LOCK), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
                var held = lock.tryLock()) {
            if (held == null) {
                throw new BackupException(Reason.FOREIGN, "another process is restoring into " + data);
            }
            if (backup.shards().isEmpty()) {
                Set<Path> wanted = paths(next, backup.files());
                wanted.add(next.resolve(LOCK));
                deleteAllExcept(next, wanted);
                ProgressTracker steps = new ProgressTracker(progress, backup.bytes());
                download(repository, filesIn(backup, ""), next, steps);
                damage = fetch(repository, backup, Backup.STORE, next, salvage, steps);
            } else {
                damage = mergeShards(repository, backup, next, salvage, progress);
            }
            ServerLineage.record(data, backup);
            chownToServer(next, data);
            Path tokens = next.resolve(CheckpointFiles.TOKENS);
            if (Files.exists(tokens) && !Files.exists(data.resolve(CheckpointFiles.TOKENS))) {
                PrivateDirectory.restrictToOwner(tokens);
                DurableFiles.rename(tokens, data.resolve(CheckpointFiles.TOKENS));
            }
            DurableFiles.rename(next.resolve(STORE), data.resolve(STORE));
        }
        deleteAllExcept(next, Set.of());
        Files.delete(next);
        return damage;
    }

    private static List<StoredFile> filesIn(Backup backup, String directory) {
        return backup.files().stream()
                .filter(file -> file.directory().equals(directory))
                .toList();
    }

    /** Downloads or salvages one store of the backup, and describes the damage that it still has. */
    private static String fetch(
            Repository repository,
            Backup backup,
            String source,
            Path next,
            @Nullable Salvage salvage,
            ProgressTracker steps)
            throws IOException {
        List<StoredFile> files = filesIn(backup, source);
        Path directory = PrivateDirectory.create(next.resolve(source));
        deleteAllExcept(directory, salvage == null ? paths(next, files) : Set.of());
        if (salvage != null) {
            salvage.into(source, directory);
            return "";
        }
        download(repository, files, next, steps);
        return check(backup, files, next);
    }

    /** Describes the damage in downloaded files. For a checked backup, their SHA-256 has proved that there is none. */
    private static String check(Backup backup, List<StoredFile> files, Path next) throws IOException {
        if (backup.isChecked()) {
            return "";
        }
        try {
            return BackupCheck.run(files, (file, check) -> check(next.resolve(file.directory()), check))
                    .describe();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private static CheckResult check(Path store, Check check) throws IOException {
        try (ReadOnlyDirectory directory = ReadOnlyDirectory.open(store);
                ReadableFile file = directory.open(check.name())) {
            return CheckResult.of(check, file);
        }
    }

    /**
     * Transfers files to the owner of the server's directory. They are often created by root, for a server that runs as
     * another user and could not write them otherwise.
     */
    public static void chownToServer(Path files, Path data) throws IOException {
        UserPrincipal server = Files.getOwner(data);
        List<Path> all;
        try (Stream<Path> found = Files.walk(files)) {
            all = found.toList();
        }
        try {
            for (Path path : all) {
                if (!Files.getOwner(path).equals(server)) {
                    var unused = Files.setOwner(path, server);
                }
            }
        } catch (FileSystemException e) {
            // Only root may change owners. Other users run the server as themselves.
        }
    }

    /** Tracks the progress of a restore. */
    private static final class ProgressTracker {
        private final ProgressCallback progress;
        private final long total;
        private final AtomicLong done = new AtomicLong();

        ProgressTracker(ProgressCallback progress, long total) {
            this.progress = progress;
            this.total = total;
        }

        void add(long bytes) {
            progress.at(done.addAndGet(bytes), total);
        }

        /** Reports estimated progress within the current step, without adding it to the total. */
        void within(long bytes) {
            progress.at(done.get() + bytes, total);
        }
    }

    /** Downloads a cluster's shards one at a time and merges each into the store. Describes their damage. */
    private static String mergeShards(
            Repository repository, Backup backup, Path next, @Nullable Salvage salvage, ProgressCallback progress)
            throws IOException {
        Path united = next.resolve(MERGED_SHARDS);
        List<String> done = new ArrayList<>(Files.exists(united) ? Files.readAllLines(united) : List.of());
        String id = Checksums.of(backup.document());
        if (!done.contains(id)) {
            deleteAllExcept(next, Set.of(next.resolve(LOCK)));
            done = new ArrayList<>(List.of(id));
            note(done, next);
        }
        // Each byte counts twice: once downloaded, once merged.
        ProgressTracker steps = new ProgressTracker(progress, 2 * backup.bytes());
        for (StoredShard shard : backup.shards()) {
            long bytes = filesIn(backup, shard.directory()).stream()
                    .mapToLong(StoredFile::length)
                    .sum();
            if (done.contains(shard.directory())) {
                steps.add(2 * bytes);
            } else {
                Path directory = next.resolve(shard.directory());
                String damage = fetch(repository, backup, shard.directory(), next, salvage, steps);
                try {
                    ShardMerger.add(
                            directory,
                            shard.isHome(),
                            next.resolve(STORE),
                            added -> steps.within(Math.min(added, bytes)));
                } catch (CorruptionException e) {
                    throw damage.isEmpty()
                            ? e
                            : new BackupException(
                                    Reason.DAMAGED,
                                    "the backup cannot be restored because " + damage
                                            + "; 'stave backup verify' shows which backups are intact",
                                    e);
                }
                if (!damage.isEmpty()) {
                    done.add(DAMAGE + damage);
                }
                steps.add(bytes);
                done.add(shard.directory());
                note(done, next);
                deleteAllExcept(directory, Set.of());
            }
        }
        download(repository, filesIn(backup, ""), next, steps);
        return done.stream()
                .filter(line -> line.startsWith(DAMAGE))
                .map(line -> line.substring(DAMAGE.length()))
                .collect(Collectors.joining("; "));
    }

    private static void note(List<String> united, Path next) throws IOException {
        DurableFiles.write(next.resolve(MERGED_SHARDS), String.join("\n", united));
    }

    private static Set<Path> paths(Path next, Collection<StoredFile> files) {
        return files.stream().map(file -> next.resolve(file.path())).collect(Collectors.toSet());
    }

    /** All files must be in one directory. */
    private static void download(Repository repository, List<StoredFile> files, Path next, ProgressTracker steps)
            throws IOException {
        if (!files.isEmpty()) {
            try (StoreDirectory directory =
                    RealDirectory.open(next.resolve(files.get(0).directory()))) {
                Downloads.into(directory, repository, files, steps::add);
            }
        }
    }

    /** Deletes all but the wanted files, and any directories left empty. */
    private static void deleteAllExcept(Path directory, Set<Path> wanted) throws IOException {
        List<Path> all;
        try (Stream<Path> found = Files.walk(directory)) {
            all = found.filter(path -> !path.equals(directory) && !wanted.contains(path))
                    .sorted(Comparator.reverseOrder())
                    .toList();
        }
        for (Path path : all) {
            if (!Files.isDirectory(path) || isEmpty(path)) {
                Files.delete(path);
            }
        }
    }

    private static boolean isEmpty(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.findAny().isEmpty();
        }
    }
}
