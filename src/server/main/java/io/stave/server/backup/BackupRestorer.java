package io.stave.server.backup;

import io.stave.CorruptionException;
import io.stave.engine.backup.RecordChecks.Check;
import io.stave.engine.io.DurableFiles;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.ReadableFile;
import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.BackupTarget.Item;
import io.stave.server.replica.ShardMerger;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.UserPrincipal;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Restores a backup into the directory of a new server. Files are downloaded to a {@code restoring} subdirectory,
 * verified and synced before the store is renamed into place. Until then no server starts in the directory, and an
 * interrupted restore resumes when it is run again.
 */
public final class BackupRestorer {

    private static final String RESTORING = "restoring";
    private static final String STORE = "store";
    private static final String TOKENS = "tokens";
    private static final String LOCK = "lock";

    /** The file that identifies the backup and lists the shards already merged into the store. */
    private static final String MERGED_SHARDS = "united";

    /** Begins a line of that file that describes a shard's damage, so that a resumed restore reports it too. */
    private static final String DAMAGE = "damage: ";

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
                download(repository, backup.files(), next, new ProgressTracker(progress, backup.bytes()));
                damage = check(backup, backup.files(), next);
            } else {
                damage = mergeShards(repository, backup, next, progress);
            }
            chownToServer(next, data);
            Path tokens = next.resolve(TOKENS);
            if (Files.exists(tokens) && !Files.exists(data.resolve(TOKENS))) {
                PrivateDirectory.restrictToOwner(tokens);
                DurableFiles.rename(tokens, data.resolve(TOKENS));
            }
            DurableFiles.rename(next.resolve(STORE), data.resolve(STORE));
        }
        deleteAllExcept(next, Set.of());
        Files.delete(next);
        return damage;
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
    private static String mergeShards(Repository repository, Backup backup, Path next, ProgressCallback progress)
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
        Set<StoredFile> others = new HashSet<>(backup.files());
        for (StoredShard shard : backup.shards()) {
            List<StoredFile> files = backup.files().stream()
                    .filter(file -> file.path().startsWith(shard.directory()))
                    .toList();
            files.forEach(others::remove);
            long bytes = files.stream().mapToLong(StoredFile::length).sum();
            if (done.contains(shard.directory())) {
                steps.add(2 * bytes);
            } else {
                Path directory = PrivateDirectory.create(next.resolve(shard.directory()));
                deleteAllExcept(directory, paths(next, files));
                download(repository, files, next, steps);
                String damage = check(backup, files, next);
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
        download(repository, others, next, steps);
        return done.stream()
                .filter(line -> line.startsWith(DAMAGE))
                .map(line -> line.substring(DAMAGE.length()))
                .collect(Collectors.joining("; "));
    }

    private static void note(List<String> united, Path next) {
        new DirectoryTarget(next).put(MERGED_SHARDS, String.join("\n", united).getBytes(StandardCharsets.US_ASCII));
    }

    private static Set<Path> paths(Path next, Collection<StoredFile> files) {
        return files.stream().map(file -> next.resolve(file.path())).collect(Collectors.toSet());
    }

    private static void download(Repository repository, Collection<StoredFile> files, Path next, ProgressTracker steps)
            throws IOException {
        Set<Path> directories = paths(next, files).stream().map(Path::getParent).collect(Collectors.toSet());
        for (Path directory : directories) {
            var unused = PrivateDirectory.create(directory);
        }
        Map<String, List<Item>> there = repository.files();
        try {
            ParallelTransfers.each(files, file -> {
                Path path = next.resolve(file.path());
                boolean has = Files.exists(path)
                        && Files.size(path) == file.length()
                        && Checksums.of(path).equals(file.sha256());
                if (!has && !download(repository, there.getOrDefault(file.sha256(), List.of()), path)) {
                    throw new BackupException(
                            Reason.DAMAGED,
                            "the backup cannot be restored because " + file.path() + " is damaged or missing in "
                                    + repository + "; 'stave backup verify' shows which backups are intact");
                }
                DurableFiles.sync(path); // also a file from an earlier attempt, which may have ended before its fsync
                steps.add(file.length());
            });
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        for (Path directory : directories) {
            DurableFiles.sync(directory);
        }
    }

    private static boolean download(Repository repository, List<Item> copies, Path to) throws IOException {
        try (FileChannel channel = FileChannel.open(to, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            for (Item copy : copies) {
                if (repository.copy(copy, () -> Channels.newOutputStream(channel.truncate(0)))) {
                    return true;
                }
            }
        }
        return false;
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
