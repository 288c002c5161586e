package io.stave.server.backup;

import io.stave.server.backup.Target.Item;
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

/** The files of a backup that is being made: stores those that the target lacks, and keeps all from being deleted. */
final class Transfer {

    private static final int LOOK_BACK = 20;
    private static final int SMALL = 1 << 20;
    private static final Duration ANNOUNCE = Duration.ofHours(1);

    private final Repository repository;
    private final String run = String.format("%016x", new SecureRandom().nextLong());
    private final Map<String, Long> uploaded = new ConcurrentHashMap<>();
    private final Map<String, StoredFile> stored = new ConcurrentSkipListMap<>();
    private long announced = System.nanoTime();
    private boolean isAnnounced;
    private volatile Backup backup = new Backup(Instant.EPOCH, "", "", "", 0, Duration.ZERO, List.of());
    private volatile Known known = new Known();

    Transfer(Repository repository) {
        this.repository = repository;
    }

    /** By what name the target knows it until it is complete. */
    String run() {
        return run;
    }

    /**
     * Stores what the target lacks of some files.
     *
     * @param next the backup, but for its files
     */
    void store(Backup next, Map<StoredFile, Path> files, Progress progress) throws IOException {
        backup = next;
        known = new Known(next.node());
        stored.clear();
        long total = files.keySet().stream().mapToLong(StoredFile::length).sum();
        AtomicLong done = new AtomicLong();
        try {
            Parallel.each(files.entrySet(), file -> {
                stored.put(file.getKey().path(), store(file.getKey(), file.getValue()));
                progress.at(done.addAndGet(file.getKey().length()), total);
                stayFresh();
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
        if (file.length() <= SMALL) {
            // Read once, for a small file may be replaced by another of its name at any time.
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

    /** What a backup of many hours relies on must not be deleted by others before it is complete. */
    synchronized void stayFresh() {
        long now = System.nanoTime();
        if (now - announced > ANNOUNCE.toNanos()) {
            announce();
        }
        if (now - known.since > Repository.FRESH.toNanos()) {
            known = new Known(backup.node());
        }
    }

    /** Says now what the backup needs. */
    synchronized void announce() {
        repository.announce(run, backup());
        isAnnounced = true;
        announced = System.nanoTime();
    }

    /** Says that this is not needed any more, or in the list of a complete backup. */
    void withdraw() {
        if (isAnnounced) {
            repository.withdraw(run);
        }
    }

    /** The backup with all that was stored. */
    private Backup backup() {
        return backup.with(List.copyOf(stored.values()));
    }

    /** Adds files that others have stored. */
    void add(Collection<StoredFile> files) {
        files.forEach(file -> stored.put(file.path(), file));
    }

    /** Makes the backup complete, unless somebody has deleted files of it. */
    Upload.@Nullable Result complete() {
        if (!isThere(stored.values())) {
            return null;
        }
        Backup complete = backup();
        String id = repository.add(complete);
        withdraw();
        return new Upload.Result(id, complete, count(), bytes());
    }

    /** How many files were stored. */
    int count() {
        return uploaded.size();
    }

    /** What they have together. */
    long bytes() {
        return uploaded.values().stream().mapToLong(Long::longValue).sum();
    }

    /** Looks once more before the backup is called complete: somebody may have deleted files by other means. */
    private boolean isThere(Collection<StoredFile> files) {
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

    /** What the target has that a new backup may use. */
    private final class Known {

        private final long since = System.nanoTime();
        private final Map<String, List<Item>> there;
        private final Map<String, StoredFile> files = new HashMap<>();
        private final Set<String> needed = new HashSet<>();

        /** Nothing yet. */
        Known() {
            there = Map.of();
        }

        /** Looks at the last backups, back to the last of this node, and at those that it has broken off. */
        Known(String node) {
            there = repository.undamaged();
            Map<String, Duration> ages = repository.backups();
            List<String> ids = Repository.live(ages);
            Set<String> servers = ConcurrentHashMap.newKeySet();
            for (int i = ids.size() - 1; i >= Math.max(0, ids.size() - LOOK_BACK) && files.isEmpty(); i--) {
                Duration age = ages.getOrDefault(ids.get(i) + Repository.DOCUMENT, Duration.ZERO);
                Set<String> unused = repository.readEach(List.of(ids.get(i)), (id, backup) -> {
                    boolean newest = servers.add(backup.server());
                    if (newest || !backup.isOver(age)) { // others may be deleted at any time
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

        /** What this file was in the last backup, if it has not changed since. */
        @Nullable
        StoredFile same(StoredFile file) {
            StoredFile last = files.get(file.path());
            return last != null && last.isSame(file) ? last : null;
        }

        boolean has(String sum, long length) {
            return there.getOrDefault(sum, List.of()).stream()
                    .anyMatch(item -> item.length() == length
                            && (needed.contains(sum) || item.age().compareTo(Repository.FRESH) < 0));
        }
    }
}
