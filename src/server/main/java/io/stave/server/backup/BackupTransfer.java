package io.stave.server.backup;

import io.stave.server.backup.BackupTarget.Item;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The file transfer of one running backup. It uploads the files that the target lacks, and protects every file that the
 * backup needs from garbage collection until the backup is complete.
 */
final class BackupTransfer {

    private static final int MAX_BACKUPS_SCANNED = 20;
    private static final int SMALL_FILE_BYTES = 1 << 20;
    private static final Duration ANNOUNCE_INTERVAL = Duration.ofHours(1);

    private final Repository repository;
    private final String run = String.format("%016x", new SecureRandom().nextLong());
    private final Map<String, Long> uploaded = new ConcurrentHashMap<>();
    private final Map<String, StoredFile> stored = new ConcurrentSkipListMap<>();
    private long announced = System.nanoTime();
    private boolean isAnnounced;
    private volatile Backup backup = new Backup(Instant.EPOCH, "", "", "", 0, Duration.ZERO, List.of());
    private volatile ReusableFiles known = new ReusableFiles();

    BackupTransfer(Repository repository) {
        this.repository = repository;
    }

    /** The id of this backup until it is complete. */
    String run() {
        return run;
    }

    /**
     * Uploads those files that the target lacks.
     *
     * @param next the manifest, without its files
     */
    void store(Backup next, Map<StoredFile, Path> files, ProgressCallback progress) throws IOException {
        backup = next;
        known = new ReusableFiles(next.node());
        stored.clear();
        long total = files.keySet().stream().mapToLong(StoredFile::length).sum();
        AtomicLong done = new AtomicLong();
        try {
            ParallelTransfers.each(files.entrySet(), file -> {
                stored.put(file.getKey().path(), store(file.getKey(), file.getValue()));
                progress.at(done.addAndGet(file.getKey().length()), total);
                refreshPins();
            });
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private StoredFile store(StoredFile file, Path path) throws IOException {
        StoredFile same = known.same(file);
        if (same != null && known.has(same.sha256(), file.length())) {
            return same;
        }
        if (file.length() <= SMALL_FILE_BYTES) {
            // Read it only once, because a small file may be replaced at any time.
            byte[] content = Files.readAllBytes(path);
            StoredFile read = new StoredFile(file.path(), content.length, Checksums.of(content), file.stamp());
            if (isMissing(read)) {
                repository.store(read.sha256(), run, content);
                uploaded.put(read.sha256(), read.length());
            }
            return read;
        }
        StoredFile read = same != null ? same : file.with(Checksums.of(path));
        if (isMissing(read)) {
            repository.store(read.sha256(), run, path);
            if (!StoredFile.of(file.path(), path).isSame(file)) {
                repository.discard(read.sha256(), run);
                throw new NoSuchFileException(path.toString());
            }
            uploaded.put(read.sha256(), read.length());
        }
        return read;
    }

    private boolean isMissing(StoredFile file) {
        return !uploaded.containsKey(file.sha256()) && !known.has(file.sha256(), file.length());
    }

    /** Keeps other processes from deleting the files of a backup that runs for many hours. */
    synchronized void refreshPins() {
        long now = System.nanoTime();
        if (now - announced > ANNOUNCE_INTERVAL.toNanos()) {
            announce();
        }
        if (now - known.since > Repository.REUSE_PERIOD.toNanos()) {
            known = new ReusableFiles(backup.node());
        }
    }

    /** Writes the provisional manifest now. */
    synchronized void announce() {
        repository.announce(run, backup());
        isAnnounced = true;
        announced = System.nanoTime();
    }

    /** Deletes the provisional manifest, once the backup is complete or abandoned. */
    void withdraw() {
        if (isAnnounced) {
            repository.withdraw(run);
        }
    }

    /** The manifest with the files stored so far. */
    private Backup backup() {
        return backup.with(List.copyOf(stored.values()));
    }

    /** Adds files that other nodes have uploaded. */
    void add(Collection<StoredFile> files) {
        files.forEach(file -> stored.put(file.path(), file));
    }

    /** Commits the backup. Returns null if some of its files have been deleted. */
    BackupCreator.@Nullable Result complete() {
        if (!allPresent(stored.values())) {
            return null;
        }
        Backup complete = backup();
        String id = repository.add(complete);
        withdraw();
        return new BackupCreator.Result(id, complete, count(), bytes());
    }

    /** The number of uploaded files. */
    int count() {
        return uploaded.size();
    }

    /** The total size of the uploaded files. */
    long bytes() {
        return uploaded.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Rechecks before the commit, since files may have been deleted outside of Stave. */
    private boolean allPresent(Collection<StoredFile> files) {
        Map<String, List<Item>> there = repository.undamaged();
        boolean complete = true;
        for (StoredFile file : files) {
            if (there.getOrDefault(file.sha256(), List.of()).stream()
                    .noneMatch(item -> item.length() == file.length())) {
                complete = false;
                var unused = uploaded.remove(file.sha256());
            }
        }
        return complete;
    }

    /** The files in the target that a new backup may reuse. */
    private final class ReusableFiles {

        private final long since = System.nanoTime();
        private final Map<String, List<Item>> there;
        private final Map<String, StoredFile> files = new HashMap<>();
        private final Set<String> needed = new HashSet<>();

        ReusableFiles() {
            there = Map.of();
        }

        /** Scans recent backups, back to this node's latest, and this node's interrupted ones. */
        ReusableFiles(String node) {
            there = repository.undamaged();
            Map<String, Duration> ages = repository.backups();
            List<String> ids = Repository.live(ages);
            Set<String> servers = ConcurrentHashMap.newKeySet();
            for (int i = ids.size() - 1; i >= Math.max(0, ids.size() - MAX_BACKUPS_SCANNED) && files.isEmpty(); i--) {
                Duration age = ages.getOrDefault(ids.get(i) + Repository.DOCUMENT, Duration.ZERO);
                Set<String> unused = repository.readEach(List.of(ids.get(i)), (id, backup) -> {
                    boolean newest = servers.add(backup.server());
                    if (newest || !backup.isExpired(age)) { // expired backups may be deleted at any time
                        backup.files().forEach(file -> needed.add(file.sha256()));
                        backup.filesOf(node).forEach(file -> files.put(file.path(), file));
                    }
                });
            }
            repository.announcedBy(node).forEach(file -> {
                boolean unused = needed.add(file.sha256());
                var unusedToo = files.putIfAbsent(file.path(), file);
            });
        }

        /** The file's entry in the previous backup, if it is unchanged. */
        @Nullable
        StoredFile same(StoredFile file) {
            StoredFile last = files.get(file.path());
            return last != null && last.isSame(file) ? last : null;
        }

        boolean has(String sum, long length) {
            return there.getOrDefault(sum, List.of()).stream()
                    .anyMatch(item -> item.length() == length
                            && (needed.contains(sum) || item.age().compareTo(Repository.REUSE_PERIOD) < 0));
        }
    }
}
