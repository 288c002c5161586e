package io.stave.backup.repository;

import io.stave.backup.repository.BackupTarget.Item;
import io.stave.engine.lock.Platform;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The files in the target that a new backup may reuse, by the rule that {@link Repository} explains. Immutable. */
final class ReusableFiles {

    static final ReusableFiles NONE = new ReusableFiles();

    private static final int MAX_BACKUPS_SCANNED = 20;

    private final long since;
    private final Map<String, List<Item>> there;
    private final Map<String, StoredFile> entries = new HashMap<>();
    private final Set<String> needed = new HashSet<>();

    private ReusableFiles() {
        since = 0;
        there = Map.of();
    }

    /**
     * Scans recent backups, back to this node's latest, and this node's interrupted ones.
     *
     * @param inherited further entries, whose files count only if one of those backups needs them
     */
    ReusableFiles(Repository repository, String node, List<StoredFile> inherited) {
        since = Platform.nanoTime();
        there = repository.undamaged();
        Map<String, Duration> ages = repository.backups();
        List<String> ids = Repository.live(ages);
        Set<String> series = new HashSet<>();
        for (int i = ids.size() - 1; i >= Math.max(0, ids.size() - MAX_BACKUPS_SCANNED) && entries.isEmpty(); i--) {
            Duration age = ages.getOrDefault(ids.get(i) + Repository.DOCUMENT, Duration.ZERO);
            Backup backup = repository.tryRead(ids.get(i));
            // Expired backups may be deleted at any time, except for the newest.
            if (backup != null && (series.add(backup.server()) || !backup.isExpired(age))) {
                backup.files().forEach(file -> needed.add(file.sha256()));
                backup.filesOf(node).forEach(file -> entries.put(file.path(), file));
            }
        }
        for (StoredFile file : repository.announcedBy(node)) {
            needed.add(file.sha256());
            entries.putIfAbsent(file.path(), file);
        }
        inherited.forEach(file -> entries.putIfAbsent(file.path(), file));
    }

    /** Whether the listings are too old to rely on. */
    boolean isOutdated() {
        return Platform.nanoTime() - since > Repository.REUSE_PERIOD.toNanos();
    }

    /** The entry with this path in the previous backup. */
    @Nullable
    StoredFile entry(String path) {
        return entries.get(path);
    }

    boolean has(String sum, long length) {
        return there.getOrDefault(sum, List.of()).stream()
                .anyMatch(item -> item.length() == length
                        && (needed.contains(sum) || item.age().compareTo(Repository.REUSE_PERIOD) < 0));
    }
}
