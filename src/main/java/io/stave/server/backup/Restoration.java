package io.stave.server.backup;

import io.stave.engine.io.DurableFiles;
import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.Target.Item;
import io.stave.server.replica.ShardUnion;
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
 * Brings a backup into the directory of a new server. Everything is brought to a directory {@code restoring} there, and
 * verified and forced, before the store gets its name. As long as it has not, no server starts in the directory, and
 * the same call goes on where the last one was ended.
 */
public final class Restoration {

    private static final String RESTORING = "restoring";
    private static final String STORE = "store";
    private static final String TOKENS = "tokens";
    private static final String LOCK = "lock";

    /** Names a backup, and those of its shards whose data is in the store already. */
    private static final String UNITED = "united";

    private Restoration() {}

    /** {@return whether a restore into a server's directory has begun and not ended} */
    public static boolean isIncomplete(Path data) {
        return Files.exists(data.resolve(RESTORING)) && !Files.exists(data.resolve(STORE));
    }

    /**
     * Restores a backup.
     *
     * @param data is created if need be, and must not have data
     * @throws BackupException if it has data, or the backup is damaged
     * @throws IOException if the directory cannot be written
     */
    public static void run(Repository repository, Backup backup, Path data, Progress progress) throws IOException {
        if (Files.exists(data.resolve(STORE)) || Files.exists(data.resolve("cluster"))) {
            throw new BackupException(
                    Reason.FOREIGN,
                    data + " has the data of a server already; move that away, or restore into another directory");
        }
        Path next = PrivateDirectory.create(data.resolve(RESTORING));
        try (FileChannel lock =
                        FileChannel.open(next.resolve(LOCK), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
                var held = lock.tryLock()) {
            if (held == null) {
                throw new BackupException(Reason.FOREIGN, "another process is restoring into " + data);
            }
            if (backup.shards().isEmpty()) {
                Set<Path> wanted = paths(next, backup.files());
                wanted.add(next.resolve(LOCK));
                deleteBut(next, wanted);
                bring(repository, backup.files(), next, new Steps(progress, backup.bytes()));
            } else {
                unite(repository, backup, next, progress);
            }
            giveToServer(next, data);
            Path tokens = next.resolve(TOKENS);
            if (Files.exists(tokens) && !Files.exists(data.resolve(TOKENS))) {
                PrivateDirectory.hide(tokens);
                DurableFiles.rename(tokens, data.resolve(TOKENS));
            }
            DurableFiles.rename(next.resolve(STORE), data.resolve(STORE));
        }
        deleteBut(next, Set.of());
        Files.delete(next);
    }

    /**
     * Gives files in a server's directory to the owner of that: it is often root who makes them, for a server that runs
     * as somebody else and could not write there.
     */
    public static void giveToServer(Path files, Path data) throws IOException {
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
            // Only root may do that; others have servers that they run themselves.
        }
    }

    /** How far a restore has come. */
    private static final class Steps {
        private final Progress progress;
        private final long total;
        private final AtomicLong done = new AtomicLong();

        Steps(Progress progress, long total) {
            this.progress = progress;
            this.total = total;
        }

        void add(long bytes) {
            progress.at(done.addAndGet(bytes), total);
        }

        /** Likewise, while so many bytes more are being done: the count is not exact, and ends with them. */
        void within(long bytes) {
            progress.at(done.get() + bytes, total);
        }
    }

    /** Brings the shards of a cluster, one after the other, and adds the data of each to the store. */
    private static void unite(Repository repository, Backup backup, Path next, Progress progress) throws IOException {
        Path united = next.resolve(UNITED);
        List<String> done = new ArrayList<>(Files.exists(united) ? Files.readAllLines(united) : List.of());
        String id = Checksums.of(backup.document());
        if (!done.contains(id)) {
            deleteBut(next, Set.of(next.resolve(LOCK)));
            done = new ArrayList<>(List.of(id));
            note(done, next);
        }
        // Each byte comes from the target, and goes to the store.
        Steps steps = new Steps(progress, 2 * backup.bytes());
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
                deleteBut(directory, paths(next, files));
                bring(repository, files, next, steps);
                ShardUnion.add(
                        directory, shard.isHome(), next.resolve(STORE), added -> steps.within(Math.min(added, bytes)));
                steps.add(bytes);
                done.add(shard.directory());
                note(done, next);
                deleteBut(directory, Set.of());
            }
        }
        bring(repository, others, next, steps);
    }

    private static void note(List<String> united, Path next) {
        new DirectoryTarget(next).put(UNITED, String.join("\n", united).getBytes(StandardCharsets.US_ASCII));
    }

    private static Set<Path> paths(Path next, Collection<StoredFile> files) {
        return files.stream().map(file -> next.resolve(file.path())).collect(Collectors.toSet());
    }

    private static void bring(Repository repository, Collection<StoredFile> files, Path next, Steps steps)
            throws IOException {
        Set<Path> directories = paths(next, files).stream().map(Path::getParent).collect(Collectors.toSet());
        for (Path directory : directories) {
            var unused = PrivateDirectory.create(directory);
        }
        Map<String, List<Item>> there = repository.files();
        try {
            Parallel.each(files, file -> {
                Path path = next.resolve(file.path());
                boolean has = Files.exists(path)
                        && Files.size(path) == file.length()
                        && Checksums.of(path).equals(file.sha256());
                if (!has && !bring(repository, there.getOrDefault(file.sha256(), List.of()), path)) {
                    throw new BackupException(
                            Reason.DAMAGED,
                            "the backup cannot be restored, for " + file.path() + " is damaged or missing in "
                                    + repository + "; take another one, which 'stave backup verify' tells");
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

    private static boolean bring(Repository repository, List<Item> copies, Path to) throws IOException {
        try (FileChannel channel = FileChannel.open(to, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            for (Item copy : copies) {
                if (repository.copy(copy, () -> Channels.newOutputStream(channel.truncate(0)))) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Deletes all files but some, and the directories that are empty then. */
    private static void deleteBut(Path directory, Set<Path> wanted) throws IOException {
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
