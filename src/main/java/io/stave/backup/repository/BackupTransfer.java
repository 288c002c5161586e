package io.stave.backup.repository;

import io.stave.backup.repository.BackupTarget.Item;
import io.stave.engine.backup.RecordChecks;
import io.stave.engine.backup.RecordChecks.Check;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.io.RandomBytes;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The file transfer of one running backup. It checks and uploads the files that the target lacks, and protects every
 * file that the backup needs from garbage collection until the backup is complete.
 */
public final class BackupTransfer {

    private static final Duration ANNOUNCE_INTERVAL = Duration.ofHours(1);

    private final Repository repository;
    private final String run =
            HexFormat.of().toHexDigits(RandomBytes.next(Long.BYTES).getLong());
    private final Map<String, Long> uploaded = new ConcurrentHashMap<>();
    private final Map<String, StoredFile> stored = new ConcurrentSkipListMap<>();

    /** The copies in the target that stand in for damaged files, by path. */
    private final Map<String, IntactCopies.Copy> substitutes = new ConcurrentHashMap<>();

    /** The files that earlier attempts have checked, by path. */
    private final Map<String, StoredFile> earlier = new HashMap<>();

    /** Guards the next two fields. */
    private final Mutex pins = new Mutex(LockRank.JOB);

    private long announced = Platform.nanoTime();
    private boolean isAnnounced;
    private volatile Backup backup = new Backup(Instant.EPOCH, "", "", "", 0, Duration.ZERO, List.of());
    private volatile ReusableFiles known = ReusableFiles.NONE;
    private volatile List<StoredFile> inherited = List.of();

    public BackupTransfer(Repository repository) {
        this.repository = repository;
    }

    /** The id of this backup until it is complete. */
    public String run() {
        return run;
    }

    /**
     * The damage that was found in the source.
     *
     * @param paths the damaged or missing files
     * @param problem describes those of which the target has no intact copy. Unless it is empty, the backup must fail
     */
    public record Damage(Set<String> paths, String problem) {

        /** The message with which it fails. {@code owner} is a store or a server. */
        public String refusal(String owner) {
            return "on the " + owner + "'s disk, " + problem + ", and no backup has an intact copy. No backup was"
                    + " created. Run 'stave verify' on the " + (owner.equals("store") ? "" : owner + "'s ")
                    + "store, and follow its advice";
        }
    }

    /** Lets the first backup of a restored store recognize the files of the backup that it was restored from. */
    void inherit(List<StoredFile> files) {
        inherited = files;
    }

    /**
     * Checks and uploads those files that the target lacks.
     *
     * @param next the manifest, without its files
     * @throws NoSuchFileException if a file has vanished. All others have been uploaded for the next attempt
     */
    public Damage store(Backup next, UploadSource source, ProgressCallback progress) throws IOException {
        backup = next;
        known = new ReusableFiles(repository, next.node(), inherited);
        earlier.putAll(stored);
        stored.clear();
        substitutes.clear();
        Upload upload = new Upload(source, progress);
        BackupCheck checked;
        try {
            checked = BackupCheck.run(source.files(), upload);
        } catch (UncheckedIOException e) {
            throw Objects.requireNonNull(e.getCause());
        }
        if (upload.vanished != null) {
            throw upload.vanished;
        }
        if (checked.failed().isEmpty()) {
            checked.losses().forEach((store, loss) -> {
                StoredFile manifest = Objects.requireNonNull(stored.get(store + RecordChecks.MANIFEST));
                stored.put(manifest.path(), manifest.asChecked(loss));
            });
        }
        Set<String> damaged = new TreeSet<>(substitutes.keySet());
        damaged.addAll(checked.failed());
        return new Damage(damaged, checked.describe());
    }

    /** One attempt. */
    private final class Upload implements BackupCheck.Reader {
        private final UploadSource source;
        private final ProgressCallback progress;
        private final AtomicLong total = new AtomicLong();
        private final AtomicLong done = new AtomicLong();
        private final Set<String> counted = ConcurrentHashMap.newKeySet();
        volatile @Nullable NoSuchFileException vanished;

        Upload(UploadSource source, ProgressCallback progress) {
            this.source = source;
            this.progress = progress;
            source.files().forEach(file -> total.addAndGet(file.length()));
        }

        @Override
        public CheckResult read(StoredFile file, Check check) throws IOException {
            CheckResult result;
            try {
                result = store(source, file, check);
                source.stored(file);
            } catch (NoSuchFileException e) {
                if (file.name().endsWith(HintFile.SUFFIX)) {
                    return CheckResult.INTACT; // an open rebuilds it
                }
                vanished = e;
                return CheckResult.LOST;
            }
            progress.at(done.addAndGet(counted.add(file.path()) ? file.length() : 0), total.get());
            refreshPins();
            return result;
        }

        @Override
        public @Nullable List<UploadSource.Blob> blobs(Set<String> referring) throws IOException {
            List<UploadSource.Blob> blobs = source.blobs(referring);
            if (blobs != null) {
                blobs.forEach(blob -> total.addAndGet(blob.file().length()));
            }
            return blobs;
        }
    }

    private CheckResult store(UploadSource source, StoredFile file, Check check) throws IOException {
        IntactCopies.Copy substitute = substitutes.get(file.path());
        if (substitute != null) {
            return repository.check(substitute.items(), check);
        }
        StoredFile same = same(file);
        if (same != null && maySkip(same, check) && !isMissing(same)) {
            stored.put(file.path(), same);
            return new CheckResult("", same.refersToBlobs());
        }
        try (ReadableFile bytes = source.open(file)) {
            HashedFile content = HashedFile.of(bytes);
            CheckResult result = CheckResult.of(check, content);
            if (!result.isIntact()) {
                IntactCopies.Copy copy =
                        file.isManifest() ? null : IntactCopies.find(repository, check, RecordChecks.header(content));
                return copy == null ? result : substitute(file.path(), copy);
            }
            boolean checked = hasRecords(check) && !file.isManifest();
            StoredFile read = new StoredFile(
                    file.path(), content.length(), content.finish(), file.stamp(), checked, result.refersToBlobs(), 0);
            if (isMissing(read)) {
                // The upload reads the file again, and a failing disk may return other bytes than were checked.
                boolean sameBytes = repository.store(read.sha256(), run, bytes) == content.crc();
                if (!sameBytes || !source.isUnchanged(file)) {
                    repository.discard(read.sha256(), run);
                    throw new NoSuchFileException(file.path(), null, "it has changed while it was read");
                }
                uploaded.put(read.sha256(), read.length());
            }
            stored.put(file.path(), read);
            return result;
        }
    }

    /** The file's entry in an earlier attempt or the previous backup, if it is unchanged. */
    private @Nullable StoredFile same(StoredFile file) {
        return Stream.of(earlier.get(file.path()), known.entry(file.path()))
                .filter(entry -> entry != null && !entry.stamp().isEmpty() && entry.isSame(file))
                .findFirst()
                .orElse(null);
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
    public void refreshPins() {
        pins.lock();
        try {
            if (Platform.nanoTime() - announced > ANNOUNCE_INTERVAL.toNanos()) {
                announce();
            }
            if (known.isOutdated()) {
                known = new ReusableFiles(repository, backup.node(), inherited);
            }
        } finally {
            pins.unlock();
        }
    }

    /** Writes the provisional manifest now. */
    public void announce() {
        pins.lock();
        try {
            repository.announce(run, backup());
            isAnnounced = true;
            announced = Platform.nanoTime();
        } finally {
            pins.unlock();
        }
    }

    /** Deletes the provisional manifest, once the backup is complete or abandoned. */
    public void withdraw() {
        if (isAnnounced) {
            repository.withdraw(run);
        }
    }

    /** The manifest with the files stored so far. */
    private Backup backup() {
        return backup.with(List.copyOf(stored.values()));
    }

    /** Adds files that other nodes have uploaded. */
    public void add(Collection<StoredFile> files) {
        files.forEach(file -> stored.put(file.path(), file));
    }

    /** Commits the backup. Returns null if some of its files have been deleted. */
    public @Nullable NewBackup complete() {
        if (!allPresent(stored.values())) {
            return null;
        }
        Backup complete = backup();
        String id = repository.add(complete);
        withdraw();
        return new NewBackup(id, complete, count(), bytes());
    }

    /** The number of uploaded files. */
    public int count() {
        return uploaded.size();
    }

    /** The total size of the uploaded files. */
    public long bytes() {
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
}
