package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
import io.stave.server.backup.Target.Item;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/**
 * Deletes what is not needed any more; {@link Repository} says why it deletes nothing else.
 *
 * <p>The order matters. Files are listed first: what is stored later is none of this sweep's business. Then backups
 * that are being made, then those that are complete: one that is completed meanwhile is in one of the two lists.
 */
final class Sweep {

    private static final Logger LOG = System.getLogger("io.stave");

    /** What counts of a backup once its list was read; thousands of lists would not fit into the memory. */
    private record Found(Backup withoutFiles, boolean whole) {}

    private final Repository repository;
    private final Target target;
    private final boolean full;
    private final Set<String> needed = ConcurrentHashMap.newKeySet();
    private final Map<String, Found> backups = new ConcurrentHashMap<>();

    /** With whether the target is full, so that nothing can be stored there, and space is needed at once. */
    Sweep(Repository repository, Target target, boolean full) {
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
        List<String> marked = deletedLately(all);
        Set<String> damaged = read(live, there);
        Set<String> unused = read(marked, there);
        if (expire(all, live, marked)) {
            needed.retainAll(begun);
            Set<String> unusedToo = repository.readEach(backups.keySet(), (id, backup) -> need(backup));
        }
        if (!damaged.isEmpty()) {
            LOG.log(
                    Level.WARNING,
                    "as long as these damaged backups are in " + target + " no files are deleted there: "
                            + String.join(", ", damaged));
            return;
        }
        deleteFiles(files);
    }

    /** Reads the lists of some backups; returns the names of those that are damaged. */
    private Set<String> read(List<String> ids, Map<String, List<Item>> there) {
        return repository.readEach(ids, (id, backup) -> {
            need(backup);
            boolean whole = backup.files().stream()
                    .allMatch(file -> there.getOrDefault(file.sha256(), List.of()).stream()
                            .anyMatch(item -> item.length() == file.length()));
            backups.put(id, new Found(backup.with(List.of()), whole));
        });
    }

    private void deleteFiles(List<Item> files) {
        Set<String> left = new HashSet<>();
        for (Item file : files) {
            String name = file.name().substring(Repository.FILES.length());
            String sum = name.substring(0, Math.min(Repository.SUM, name.length()));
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
            // Not all servers know how, and not all credentials may: what is left costs space and nothing else.
            LOG.log(Level.DEBUG, "what was half stored is left", e);
        }
    }

    private static boolean isOld(Duration age) {
        return age.compareTo(Repository.GRACE) > 0;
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
            // It is complete by now.
        }
    }

    /**
     * Deletes the backups whose time is over. The newest good one of each server stays, however old it is: it may be
     * all that is left. Of a full target those go at once that have been over for a day, since no new backup relies on
     * them.
     *
     * @return whether some are gone, so that their files may be too
     */
    private boolean expire(Map<String, Duration> all, List<String> live, List<String> marked) {
        Map<String, Duration> newer = new HashMap<>();
        boolean gone = false;
        for (String id : Stream.concat(live.stream(), marked.stream())
                .filter(backups::containsKey)
                .sorted(Comparator.reverseOrder())
                .toList()) {
            Found found = Objects.requireNonNull(backups.get(id));
            Duration age = all.getOrDefault(id + Repository.DOCUMENT, Duration.ZERO);
            Duration replaced = newer.get(Backup.server(id));
            boolean isMarked = all.containsKey(id + Repository.DELETED);
            if (replaced != null && found.withoutFiles.isOver(age)) {
                if (full && isOld(replaced) && isOld(age.minus(found.withoutFiles.keep()))) {
                    remove(id, isMarked);
                    backups.remove(id);
                    gone = true;
                } else if (!isMarked) {
                    mark(id);
                }
            } else if (found.whole && !isMarked) {
                newer.put(Backup.server(id), age);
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
            // It will be removed when its time has been over for a day.
        }
    }

    /** The list first: what is left after a crash says that the backup is deleted, or is of no backup. */
    private void remove(String id, boolean isMarked) {
        target.delete(Repository.BACKUPS + id + Repository.DOCUMENT);
        if (isMarked) {
            target.delete(Repository.BACKUPS + id + Repository.DELETED);
        }
    }

    /** {@return the backups that were deleted within a day} Takes the others away for good. */
    private List<String> deletedLately(Map<String, Duration> all) {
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
