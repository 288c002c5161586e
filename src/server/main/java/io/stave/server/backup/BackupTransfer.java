package io.stave.server.backup;

import io.stave.engine.backup.RecordChecks;
import io.stave.engine.backup.RecordChecks.Check;
import io.stave.server.backup.BackupTarget.Item;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.channels.FileChannel;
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
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The file transfer of one running backup. It checks and uploads the files that the target lacks, and protects every
 * file that the backup needs from garbage collection until the backup is complete.
 */
final class BackupTransfer {

    private static final int MAX_BACKUPS_SCANNED = 20;
    private static final int SMALL_FILE_BYTES = 1 << 20;
    private static final Duration ANNOUNCE_INTERVAL = Duration.ofHours(1);

    private final Repository repository;
    private final String run = String.format("%016x", new SecureRandom().nextLong());
    private final Map<String, Long> uploaded = new ConcurrentHashMap<>();
    private final Map<String, StoredFile> stored = new ConcurrentSkipListMap<>();

    /** The copies in the target that stand in for damaged files, by path. */
    private final Map<String, IntactCopies.Copy> substitutes = new ConcurrentHashMap<>();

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
     * The damage that was found in the source.
     *
     * @param paths the damaged or missing files
     * @param problem describes those of which the target has no intact copy. Unless it is empty, the backup must fail
     */
    record Damage(Set<String> paths, String problem) {

        /** The message with which it fails. */
        String refusal() {
            return "on the server's disk, " + problem + ", and no backup has an intact copy. No backup was created."
                    + " Run 'stave verify' on the server's store, and follow its advice";
        }
    }

    /**
     * Checks and uploads those files that the target lacks.
     *
     * @param next the manifest, without its files
     */
    Damage store(Backup next, Map<StoredFile, Path> files, ProgressCallback progress) throws IOException {
        backup = next;
        known = new ReusableFiles(next.node());
        stored.clear();
        substitutes.clear();
        long total = files.keySet().stream().mapToLong(StoredFile::length).sum();
        AtomicLong done = new AtomicLong();
        Set<StoredFile> counted = ConcurrentHashMap.newKeySet();
        BackupCheck checked;
        try {
            checked = BackupCheck.run(files.keySet(), (file, check) -> {
                CheckResult result = store(file, Objects.requireNonNull(files.get(file)), check);
                progress.at(done.addAndGet(counted.add(file) ? file.length() : 0), total);
                refreshPins();
                return result;
            });
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        if (checked.failed().isEmpty()) {
            checked.losses()
                    .forEach((store, loss) -> stored.computeIfPresent(
                            store + RecordChecks.MANIFEST, (path, file) -> file.asChecked(loss)));
        }
        Set<String> damaged = new TreeSet<>(substitutes.keySet());
        damaged.addAll(checked.failed());
        return new Damage(damaged, checked.describe());
    }

    private CheckResult store(StoredFile file, Path path, Check check) throws IOException {
        IntactCopies.Copy substitute = substitutes.get(file.path());
        if (substitute != null) {
            return repository.check(substitute.items(), check);
        }
        StoredFile same = known.same(file);
        if (same != null && maySkip(same, check) && known.has(same.sha256(), file.length())) {
            stored.put(file.path(), same);
            return CheckResult.INTACT;
        }
        if (file.length() <= SMALL_FILE_BYTES) {
            // Read it only once, because a small file may be replaced at any time.
            byte[] bytes = Files.readAllBytes(path);
            return store(file, HashedFile.of(file.name(), bytes), check, sum -> repository.store(sum, run, bytes));
        }
        try (FileChannel channel = FileChannel.open(path)) {
            HashedFile content = HashedFile.of(file.name(), channel);
            return store(file, content, check, sum -> {
                // The upload reads the file again, and a failing disk may return other bytes than were checked.
                boolean sameBytes = repository.store(sum, run, path) == content.crc();
                if (!sameBytes || !StoredFile.of(file.path(), path).isSame(file)) {
                    repository.discard(sum, run);
                    throw new NoSuchFileException(path.toString());
                }
            });
        }
    }

    private CheckResult store(StoredFile file, HashedFile content, Check check, Upload upload) throws IOException {
        CheckResult result = CheckResult.of(check, content);
        if (!result.isIntact()) {
            IntactCopies.Copy copy = file.isManifest()
                    ? null
                    : IntactCopies.find(repository, backup.server(), check, RecordChecks.header(content));
            return copy == null ? result : substitute(file.path(), copy);
        }
        boolean checked = hasRecords(check) && !file.isManifest() && !result.refersToBlobs();
        StoredFile read = new StoredFile(file.path(), content.length(), content.finish(), file.stamp(), checked, 0);
        if (isMissing(read)) {
            upload.as(read.sha256());
            uploaded.put(read.sha256(), read.length());
        }
        stored.put(file.path(), read);
        return result;
    }

    private interface Upload {
        void as(String sum) throws IOException;
    }

    private static boolean hasRecords(Check check) {
        return !BackupCheck.ANY_CONTENT.equals(check.expected());
    }

    private static boolean maySkip(StoredFile unchanged, Check check) {
        return !hasRecords(check) || (unchanged.checked() && check.expected() != null);
    }

    private CheckResult substitute(String path, IntactCopies.Copy copy) {
        substitutes.put(path, copy);
        // Without a stamp, each backup reads the source again, and reports the damage while it lasts.
        stored.put(path, new StoredFile(path, copy.file().length(), copy.file().sha256(), ""));
        announce(); // the backup that lists the copy may have expired
        return copy.result();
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
