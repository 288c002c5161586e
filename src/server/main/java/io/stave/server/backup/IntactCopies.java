package io.stave.server.backup;

import io.stave.CorruptionException;
import io.stave.engine.backup.RecordChecks;
import io.stave.engine.backup.RecordChecks.Check;
import io.stave.server.backup.BackupTarget.Item;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/** Searches a server's backups for an intact copy of a segment or blob that is damaged on its disk. */
final class IntactCopies {

    /** A copy that has just passed the check. */
    record Copy(StoredFile file, List<Item> items, CheckResult result) {}

    private IntactCopies() {}

    /**
     * Tries the files of the same name, newest first. Splits and snapshots move files between shards and nodes, so it
     * is the check that identifies the file.
     *
     * @param header the damaged file's {@linkplain RecordChecks#header header}, if that is intact
     */
    static @Nullable Copy find(Repository repository, String server, Check check, @Nullable ByteBuffer header) {
        Check sameFile = new Check(check.name(), check.expected(), file -> {
            if (header != null && !header.equals(RecordChecks.header(file))) {
                throw new CorruptionException(file.name(), 0, "the header of the damaged file", "another");
            }
            return check.scan().run(file);
        });
        Map<String, List<Item>> there = repository.undamaged();
        List<String> ids = repository.list(server);
        Set<String> tried = new HashSet<>();
        for (int i = ids.size() - 1; i >= 0; i--) {
            List<StoredFile> files = new CopyOnWriteArrayList<>();
            Set<String> unused = repository.readEach(List.of(ids.get(i)), (id, backup) -> files.addAll(backup.files()));
            for (StoredFile file : files) {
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
