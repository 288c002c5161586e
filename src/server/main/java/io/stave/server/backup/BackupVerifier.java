package io.stave.server.backup;

import io.stave.server.backup.BackupTarget.Item;
import java.io.OutputStream;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;

/** Downloads backups and verifies their checksums. */
public final class BackupVerifier {

    private BackupVerifier() {}

    /**
     * Verifies backups, reading each shared file only once.
     *
     * @return the problem of each unrestorable backup, by id
     */
    public static Map<String, String> run(Repository repository, Collection<String> ids, ProgressCallback progress) {
        Map<String, StoredFile> files = new ConcurrentHashMap<>();
        Map<String, String> damages = new ConcurrentSkipListMap<>();
        repository
                .readEach(ids, (id, backup) -> backup.files().forEach(file -> files.put(file.sha256(), file)))
                .forEach(id -> damages.put(id, "its manifest is damaged"));
        Set<String> bad = findCorruptFiles(repository, files, progress);
        if (!bad.isEmpty()) {
            Set<String> unused = repository.readEach(ids, (id, backup) -> {
                List<String> lost = backup.files().stream()
                        .filter(file -> bad.contains(file.sha256()))
                        .map(StoredFile::path)
                        .toList();
                if (!lost.isEmpty()) {
                    damages.put(
                            id, String.join(", ", lost) + (lost.size() == 1 ? " is" : " are") + " damaged or missing");
                }
            });
        }
        return damages;
    }

    private static Set<String> findCorruptFiles(
            Repository repository, Map<String, StoredFile> files, ProgressCallback progress) {
        Map<String, List<Item>> there = repository.files();
        Set<String> bad = ConcurrentHashMap.newKeySet();
        long total = files.values().stream().mapToLong(StoredFile::length).sum();
        AtomicLong done = new AtomicLong();
        ParallelTransfers.each(files.values(), file -> {
            if (there.getOrDefault(file.sha256(), List.of()).stream()
                    .noneMatch(item -> repository.copy(item, OutputStream::nullOutputStream))) {
                boolean unused = bad.add(file.sha256());
            }
            progress.at(done.addAndGet(file.length()), total);
        });
        return bad;
    }
}
