package io.stave.server.backup;

import io.stave.engine.backup.RecordChecks.Check;
import io.stave.server.backup.BackupTarget.Item;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Downloads backups, and verifies the checksums of their files and of the records in them. */
public final class BackupVerifier {

    private final Repository repository;
    private final ProgressCallback progress;
    private final Map<String, List<Item>> there;

    /** The lengths of the files that have not been read yet, by checksum. */
    private final Map<String, Long> unread;

    private final long total;
    private final AtomicLong done = new AtomicLong();
    private final Map<String, SharedFile> shared = new ConcurrentHashMap<>();

    /** Bounds the memory, since both backups and their files are checked in parallel. */
    private final Semaphore downloads = new Semaphore(ParallelTransfers.THREADS);

    private BackupVerifier(Repository repository, Map<String, Long> lengths, ProgressCallback progress) {
        this.repository = repository;
        this.progress = progress;
        this.there = repository.files();
        this.unread = lengths;
        this.total = lengths.values().stream().mapToLong(Long::longValue).sum();
    }

    /**
     * Verifies backups, reading each shared file only once. An intact backup whose records were not checked during its
     * upload is marked as verified, for {@link Retention}.
     *
     * @return the problem of each damaged backup, by id
     */
    public static Map<String, String> run(Repository repository, Collection<String> ids, ProgressCallback progress) {
        return run(repository, ids, progress, repository::markVerified);
    }

    /** Passes those backups to {@code verified} instead of marking them. */
    static Map<String, String> run(
            Repository repository, Collection<String> ids, ProgressCallback progress, Consumer<String> verified) {
        Map<String, Long> lengths = new ConcurrentHashMap<>();
        Set<String> unused = repository.readEach(
                ids, (id, backup) -> backup.files().forEach(file -> lengths.put(file.sha256(), file.length())));
        BackupVerifier verifier = new BackupVerifier(repository, lengths, progress);
        Map<String, String> damages = new ConcurrentSkipListMap<>();
        Set<String> unreadable = repository.readEach(ids, (id, backup) -> {
            BackupCheck check = BackupCheck.run(backup.files(), verifier::read);
            if (!check.failed().isEmpty()) {
                damages.put(id, check.describe());
            } else if (!backup.isChecked() && check.losses().equals(backup.losses())) {
                // A backup whose manifest omits a lossy repair must not replace the one before that repair.
                verified.accept(id);
            }
        });
        unreadable.forEach(id -> damages.put(id, "its manifest is damaged"));
        return damages;
    }

    private CheckResult read(StoredFile file, Check check) {
        return check.expected() == null
                ? download(file, check)
                : shared.computeIfAbsent(file.sha256() + check.expected(), key -> new SharedFile())
                        .result(file, check);
    }

    /** A file that the first backup to need it downloads, while later ones wait. */
    private final class SharedFile {
        private @Nullable CheckResult result;

        synchronized CheckResult result(StoredFile file, Check check) {
            if (result == null) {
                result = download(file, check);
            }
            return result;
        }
    }

    private CheckResult download(StoredFile file, Check check) {
        downloads.acquireUninterruptibly();
        try {
            CheckResult result = repository.check(there.getOrDefault(file.sha256(), List.of()), check);
            if (unread.remove(file.sha256()) != null) {
                progress.at(done.addAndGet(file.length()), total);
            }
            return result;
        } finally {
            downloads.release();
        }
    }
}
