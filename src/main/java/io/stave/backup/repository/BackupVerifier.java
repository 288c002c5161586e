package io.stave.backup.repository;

import io.stave.backup.repository.BackupTarget.Item;
import io.stave.engine.backup.RecordChecks.Check;
import io.stave.engine.lock.Platform;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** Downloads backups, and verifies the checksums of their files and of the records in them. */
public final class BackupVerifier {

    private final Repository repository;
    private final ProgressCallback progress;
    private final Map<String, List<Item>> there;

    /** The lengths of the files that have not been read yet, by checksum. */
    private final Map<String, Long> unread;

    private final long total;
    private final AtomicLong done = new AtomicLong();

    /** The result for each file and check. The first backup to need a file downloads it, while later ones wait. */
    private final Map<String, CompletableFuture<CheckResult>> results = new ConcurrentHashMap<>();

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
        List<String> all = List.copyOf(ids);
        // The first backup has most files. The others are checked next to each other, which bounds the memory too.
        for (String first : all.subList(0, Math.min(1, all.size()))) {
            verifier.verify(first, ParallelTransfers.THREADS, damages, verified);
            ParallelTransfers.each(all.subList(1, all.size()), id -> verifier.verify(id, 1, damages, verified));
        }
        return damages;
    }

    private void verify(String id, int threads, Map<String, String> damages, Consumer<String> verified) {
        Backup backup = repository.tryRead(id);
        if (backup == null) {
            damages.put(id, "its manifest is damaged");
            return;
        }
        BackupCheck check = BackupCheck.run(backup.files(), threads, this::read);
        if (!check.failed().isEmpty()) {
            damages.put(id, check.describe());
        } else if (!backup.isChecked() && check.losses().equals(backup.losses())) {
            // A backup whose manifest omits a lossy repair must not replace the one before that repair.
            verified.accept(id);
        }
    }

    private CheckResult read(StoredFile file, Check check) {
        if (check.expected() == null) {
            return download(file, check);
        }
        CompletableFuture<CheckResult> own = new CompletableFuture<>();
        CompletableFuture<CheckResult> earlier = results.putIfAbsent(file.sha256() + check.expected(), own);
        if (earlier != null) {
            return Platform.join(earlier);
        }
        try {
            own.complete(download(file, check));
        } finally {
            own.complete(CheckResult.LOST); // after a failure, which ends the verification
        }
        return Platform.join(own);
    }

    private CheckResult download(StoredFile file, Check check) {
        CheckResult result = repository.check(there.getOrDefault(file.sha256(), List.of()), check);
        if (unread.remove(file.sha256()) != null) {
            progress.at(done.addAndGet(file.length()), total);
        }
        return result;
    }
}
