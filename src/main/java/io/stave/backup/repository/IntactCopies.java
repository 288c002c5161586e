package io.stave.backup.repository;

import io.stave.CorruptionException;
import io.stave.backup.repository.BackupTarget.Item;
import io.stave.engine.backup.RecordChecks;
import io.stave.engine.backup.RecordChecks.Check;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Searches the backups for an intact copy of a segment or blob that is damaged on the store's disk. */
final class IntactCopies {

    /** A copy that has just passed the check. */
    record Copy(StoredFile file, List<Item> items, CheckResult result) {}

    private IntactCopies() {}

    /**
     * Tries the files of the same name, newest first. Splits, snapshots and restores move files between stores, so it
     * is the check that identifies the file.
     *
     * @param header the damaged file's {@linkplain RecordChecks#header header}, if that is intact
     */
    static @Nullable Copy find(Repository repository, Check check, @Nullable ByteBuffer header) {
        Check sameFile = new Check(check.name(), check.expected(), file -> {
            if (header != null && !header.equals(RecordChecks.header(file))) {
                throw new CorruptionException(file.name(), 0, "the header of the damaged file", "another");
            }
            return check.scan().run(file);
        });
        Map<String, List<Item>> there = repository.undamaged();
        List<String> ids = repository.list();
        Set<String> tried = new HashSet<>();
        for (int i = ids.size() - 1; i >= 0; i--) {
            Backup backup = repository.tryRead(ids.get(i));
            for (StoredFile file : backup == null ? List.<StoredFile>of() : backup.files()) {
                if (file.name().equals(check.name()) && tried.add(file.sha256())) {
                    List<Item> items = there.getOrDefault(file.sha256(), List.of());
                    CheckResult result = repository.check(items, sameFile);
                    if (result.isIntact()) {
                        return new Copy(file, items, result);
                    }
                }
            }
        }
        return null;
    }
}
