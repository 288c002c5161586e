package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.BackupTarget.Item;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Deletes expired backups and unreferenced files. {@link Repository} explains why this is safe.
 *
 * <p>The order of the listings matters. Files come first, so that later uploads are not considered. Running backups
 * come before complete ones, so that a backup that completes in between appears in at least one of the two.
 */
final class BackupGarbageCollector {

    private static final Logger LOG = System.getLogger("io.stave");

    /** The targets whose failed cleanup this process has reported. */
    private static final Set<String> WARNED = ConcurrentHashMap.newKeySet();

    private final Repository repository;
    private final BackupTarget target;
    private final boolean full;
    private final Set<String> needed = ConcurrentHashMap.newKeySet();
    private final Set<String> backups = ConcurrentHashMap.newKeySet();

    /** {@code full} means that the target accepts no writes and space is needed immediately. */
    BackupGarbageCollector(Repository repository, BackupTarget target, boolean full) {
        this.repository = repository;
        this.target = target;
        this.full = full;
    }

    void run() {
        List<Item> files = target.list(Repository.FILES);
        Map<String, List<Item>> there = repository.undamaged(files);
        target.list(Repository.RUNNING).forEach(this::running);
        Set<String> begun = full ? Set.copyOf(needed) : Set.of();
        Map<String, Duration> all = repository.backups();
        List<String> live = Repository.live(all);
        List<String> marked = recentlyDeleted(all);
        Retention retention = new Retention(all, there);
        Set<String> damaged = read(live, retention);
        Set<String> unused = read(marked, retention);
        if (full) {
            retention.verifyReplacements(repository); // there is no room for a checked backup to replace them
        }
        if (expire(retention)) {
            needed.retainAll(begun);
            Set<String> unusedToo = repository.readEach(backups, (id, backup) -> need(backup));
        }
        deleteOrphanedMarkers(all);
        if (!damaged.isEmpty()) {
            LOG.log(
                    Level.WARNING,
                    "not deleting unused files from " + target + " while it holds these damaged backups: "
                            + String.join(", ", damaged));
            return;
        }
        deleteFiles(files);
    }

    /** Reads manifests and returns the ids of the corrupt ones. */
    private Set<String> read(List<String> ids, Retention retention) {
        return repository.readEach(ids, (id, backup) -> {
            need(backup);
            backups.add(id);
            retention.add(id, backup);
        });
    }

    private void deleteOrphanedMarkers(Map<String, Duration> all) {
        for (String name : all.keySet()) {
            if (name.endsWith(Repository.VERIFIED)
                    && !all.containsKey(name.replace(Repository.VERIFIED, Repository.DOCUMENT))) {
                target.delete(Repository.BACKUPS + name);
            }
        }
    }

    private void deleteFiles(List<Item> files) {
        Set<String> left = new HashSet<>();
        for (Item file : files) {
            String name = file.name().substring(Repository.FILES.length());
            String sum = name.substring(0, Math.min(Repository.CHECKSUM_DIGITS, name.length()));
            if (isOld(file.age()) && !needed.contains(sum)) {
                target.delete(file.name());
            } else {
                left.add(name);
            }
        }
        for (Item mark : target.list(Repository.DAMAGED)) {
            if (isOld(mark.age()) && !left.contains(mark.name().substring(Repository.DAMAGED.length()))) {
                target.delete(mark.name());
            }
        }
        try {
            target.clean();
        } catch (BackupException e) {
            // Not all servers support this and not all credentials allow it. The leftovers only cost space.
            LOG.log(
                    WARNED.add(target.toString()) ? Level.WARNING : Level.DEBUG,
                    "cannot remove the parts of interrupted uploads, which therefore keep taking space: "
                            + e.getMessage());
        }
    }

    private static boolean isOld(Duration age) {
        return age.compareTo(Repository.GRACE_PERIOD) > 0;
    }

    private void need(Backup backup) {
        backup.files().forEach(file -> needed.add(file.sha256()));
    }

    private void running(Item item) {
        if (isOld(item.age())) {
            target.delete(item.name()); // its process was killed
            return;
        }
        try {
            need(Backup.read(repository.bytes(item.name())));
        } catch (BackupException e) {
            if (e.reason() != Reason.ABSENT) {
                throw e;
            }
            // It has completed since the listing.
        }
    }

    /**
     * Deletes expired backups. On a full target, backups that expired over a day ago are removed immediately, since no
     * new backup relies on them.
     *
     * @return whether any were removed, so that their files may now be unreferenced
     */
    private boolean expire(Retention retention) {
        boolean gone = false;
        for (Retention.Expired backup : retention.expired()) {
            boolean isMarked = retention.isDeleted(backup.id());
            if (full && isOld(backup.replaced()) && isOld(backup.overdue())) {
                remove(backup.id(), isMarked);
                backups.remove(backup.id());
                gone = true;
            } else if (!isMarked) {
                mark(backup.id());
            }
        }
        return gone;
    }

    private void mark(String id) {
        try {
            repository.delete(id);
        } catch (BackupException e) {
            if (e.reason() != Reason.FULL) {
                throw e;
            }
            // It will be removed once it has been expired for a day.
        }
    }

    /** Deletes the manifest before the marker, so that a crash cannot resurrect the backup. */
    private void remove(String id, boolean isMarked) {
        target.delete(Repository.BACKUPS + id + Repository.DOCUMENT);
        if (isMarked) {
            target.delete(Repository.BACKUPS + id + Repository.DELETED);
        }
    }

    /** {@return the backups deleted within the last day} Permanently removes those deleted earlier. */
    private List<String> recentlyDeleted(Map<String, Duration> all) {
        return all.entrySet().stream()
                .filter(entry -> entry.getKey().endsWith(Repository.DELETED))
                .filter(entry -> {
                    if (isOld(entry.getValue())) {
                        remove(id(entry.getKey()), true);
                        return false;
                    }
                    return true;
                })
                .map(entry -> id(entry.getKey()))
                .toList();
    }

    private static String id(String mark) {
        return mark.substring(0, mark.length() - Repository.DELETED.length());
    }
}
