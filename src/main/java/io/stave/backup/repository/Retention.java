package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.backup.repository.BackupTarget.Item;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;

/**
 * Decides which backups expire. A backup outlives its retention period until a newer <i>good</i> one of the same series
 * replaces it: one whose records were checked, and whose files are all present and not marked as damaged. A backup from
 * after a lossy repair or a rollback replaces none from before it, which may hold the only copy of the lost records.
 */
public final class Retention {

    /**
     * A backup that may be deleted.
     *
     * @param overdue the time since its retention period ended
     * @param replaced the age of the backup that replaces it
     */
    record Expired(String id, Duration overdue, Duration replaced) {}

    /** A manifest without its file list. Thousands of full manifests would not fit in memory. */
    private record Summary(Backup withoutFiles, boolean whole, Map<String, Long> losses) {}

    private record Decision(List<Expired> expired, Set<String> beforeRepairs) {}

    private final Map<String, Duration> listing;
    private final Map<String, List<Item>> undamaged;
    private final Map<String, Summary> newestFirst = new ConcurrentSkipListMap<>(Comparator.reverseOrder());
    private final Set<String> checked = ConcurrentHashMap.newKeySet();

    /** Takes the listings {@link Repository#backups} and {@link Repository#undamaged()}. */
    Retention(Map<String, Duration> listing, Map<String, List<Item>> undamaged) {
        this.listing = listing;
        this.undamaged = undamaged;
    }

    /**
     * What the manifests and the listings show, without reading any other file.
     *
     * @param beforeRepairs the backups that do not expire, because they precede a lossy repair or a rollback
     * @param lastOfEarlierStores the last backup of each library's store but the one with the newest backup. They do
     *     not expire, because only a store's own backups replace them
     * @param incomplete those with a file that is missing, or that a verification or a restore has found damaged
     * @param unreadable those whose manifest is damaged
     */
    public record Survey(
            Set<String> beforeRepairs,
            Set<String> lastOfEarlierStores,
            Set<String> incomplete,
            Set<String> unreadable) {}

    /** Reads every manifest, and passes it to {@code reader} in any thread. */
    public static Survey survey(Repository repository, BiConsumer<String, Backup> reader) {
        Retention retention = new Retention(repository.backups(), repository.undamaged());
        Set<String> unreadable =
                repository.readEach(Repository.live(retention.listing), reader.andThen(retention::add));
        Set<String> incomplete = retention.newestFirst.entrySet().stream()
                .filter(backup -> !backup.getValue().whole)
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
        return new Survey(retention.decide().beforeRepairs(), retention.lastOfEarlierStores(), incomplete, unreadable);
    }

    private Set<String> lastOfEarlierStores() {
        Set<String> seen = new HashSet<>();
        Set<String> last = new HashSet<>();
        newestFirst.forEach((id, backup) -> {
            if (backup.withoutFiles.isOfStore() && seen.add(Backup.server(id)) && seen.size() > 1) {
                last.add(id);
            }
        });
        return last;
    }

    /** {@return a message for the operator, if this backup is the first after a lossy repair} */
    public static Optional<String> notice(Repository repository, NewBackup created) {
        Backup backup = created.backup();
        if (!backup.followsLossyRepair()) {
            return Optional.empty();
        }
        try {
            List<String> own = repository.list(backup.server());
            int previous = own.indexOf(created.id()) - 1;
            if (previous < 0 || !lostBetween(repository.read(own.get(previous)).losses(), backup.losses())) {
                return Optional.empty();
            }
            return survey(repository, (id, each) -> {}).beforeRepairs().stream()
                    .filter(own::contains)
                    .reduce((some, next) -> some + ", " + next)
                    .map(ids ->
                            "a repair has lost records or rebuilt the MANIFEST, and earlier backups may hold records that the store lacks. These are kept"
                                    + " until you run 'stave backup delete': " + ids);
        } catch (BackupException e) {
            return Optional.empty(); // the backup itself is complete, and 'stave backup list' has the same information
        }
    }

    /** Returns a message for the operator, if this backup is the first after a rollback. */
    static Optional<String> noticeOfRollback(Repository repository, NewBackup created) {
        List<String> own = repository.list(created.backup().server());
        int index = own.indexOf(created.id());
        Backup previous = index < 1 ? null : repository.tryRead(own.get(index - 1));
        return previous != null && wentBack(previous, created.backup())
                ? Optional.of("the store is at an earlier version than its backup " + own.get(index - 1)
                        + ", which is therefore kept until you run 'stave backup delete'")
                : Optional.empty();
    }

    /** Adds a backup. Thread-safe. */
    void add(String id, Backup backup) {
        boolean whole = backup.files().stream()
                .allMatch(file -> undamaged.getOrDefault(file.sha256(), List.of()).stream()
                        .anyMatch(item -> item.length() == file.length()));
        newestFirst.put(id, new Summary(backup.with(List.of()), whole, backup.losses()));
        if (backup.isChecked() || listing.containsKey(id + Repository.VERIFIED)) {
            checked.add(id);
        }
    }

    /** Verifies the unchecked backups that could replace one that is overdue by more than the grace period. */
    void verifyReplacements(Repository repository) {
        Set<String> expired = expired().stream().map(Expired::id).collect(Collectors.toSet());
        Map<String, List<String>> newerUnchecked = new HashMap<>();
        Set<String> candidates = new HashSet<>();
        newestFirst.forEach((id, backup) -> {
            List<String> newer = newerUnchecked.computeIfAbsent(Backup.server(id), server -> new ArrayList<>());
            if (!expired.contains(id) && backup.withoutFiles.isExpired(age(id).minus(Repository.GRACE_PERIOD))) {
                candidates.addAll(newer);
                newer.clear();
            }
            if (backup.whole && !checked.contains(id) && !isDeleted(id)) {
                newer.add(id);
            }
        });
        if (!candidates.isEmpty()) {
            Map<String, String> unused = BackupVerifier.run(repository, candidates, (done, total) -> {}, id -> {
                checked.add(id); // a full target may reject the marker
                repository.markVerified(id);
            });
        }
    }

    List<Expired> expired() {
        return decide().expired();
    }

    private Decision decide() {
        Decision decision = new Decision(new ArrayList<>(), new TreeSet<>());
        // The state of each server, as the loop goes back in time.
        Map<String, Summary> successors = new HashMap<>();
        Map<String, Duration> replacements = new HashMap<>();
        Set<String> repaired = new HashSet<>();
        newestFirst.forEach((id, backup) -> {
            String server = Backup.server(id);
            Summary successor = successors.put(server, backup);
            if (successor != null
                    && (lostBetween(backup.losses, successor.losses)
                            || wentBack(backup.withoutFiles, successor.withoutFiles))) {
                replacements.remove(server);
                repaired.add(server);
            }
            Duration replaced = replacements.get(server);
            if (replaced == null && repaired.contains(server)) {
                decision.beforeRepairs.add(id);
            }
            if (replaced != null && backup.withoutFiles.isExpired(age(id))) {
                decision.expired.add(new Expired(id, age(id).minus(backup.withoutFiles.keep()), replaced));
            } else if (backup.whole && checked.contains(id) && !isDeleted(id)) {
                replacements.put(server, age(id));
            }
        });
        return decision;
    }

    /**
     * Whether a store has a new loss mark. Marks of different replicas are unordered, and a new shard inherits the mark
     * of its parent.
     */
    private static boolean lostBetween(Map<String, Long> older, Map<String, Long> newer) {
        return newer.entrySet().stream()
                .filter(store -> store.getValue() != 0)
                .anyMatch(store -> older.containsKey(store.getKey())
                        ? !store.getValue().equals(older.get(store.getKey()))
                        : !older.containsValue(store.getValue()));
    }

    /** Whether a library's store was rolled back, for example to a snapshot of its disk. */
    static boolean wentBack(Backup older, Backup newer) {
        return newer.isOfStore() && newer.version() < older.version();
    }

    private Duration age(String id) {
        return listing.getOrDefault(id + Repository.DOCUMENT, Duration.ZERO);
    }

    boolean isDeleted(String id) {
        return listing.containsKey(id + Repository.DELETED);
    }
}
