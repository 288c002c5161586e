package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.engine.io.StoreId;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Where a <i>series</i>, the backups of one store or server, comes from. A restored store begins a series of its own,
 * so that a rehearsal never expires the backups of the original. Both belong to one <i>family</i>.
 *
 * @param family the id of the family's first series; empty in backups of releases up to 0.9
 * @param since the time of the first backup of this series, which may have expired
 */
public record Lineage(String family, Instant since) {

    public static final Lineage UNKNOWN = new Lineage("", Instant.EPOCH);

    private static final int SERIES_DIGITS = 8;

    /** The id of a store's series. */
    static String series(StoreId store) {
        return store.toString().substring(0, SERIES_DIGITS);
    }

    /** Returns the lineage of a series' next backup. {@code family} applies only to its first one. */
    public static Lineage next(Repository repository, String series, String family, Instant time) {
        return repository.last(series).map(Backup::lineage).orElse(new Lineage(family, time));
    }

    /**
     * Returns the newest backup of a store, or else the one that it was restored from.
     *
     * @param origins the stores from which it has inherited files, including the checkpoint of that backup
     * @return empty if the repository has no backups that can be read
     * @throws BackupException if they all belong to other stores
     */
    static Optional<Backup> predecessor(Repository repository, StoreId store, List<StoreId> origins) {
        Optional<Backup> own = repository.last(series(store));
        List<String> ids = repository.list();
        if (own.isPresent() || ids.stream().map(Backup::server).anyMatch(series(store)::equals)) {
            return own;
        }
        Set<String> checkpoints = origins.stream().map(StoreId::toString).collect(Collectors.toSet());
        Set<String> ancestors = origins.stream().map(Lineage::series).collect(Collectors.toSet());
        Backup relative = null;
        for (int i = ids.size() - 1; i >= 0; i--) {
            Backup backup = repository.tryRead(ids.get(i));
            if (backup != null && checkpoints.contains(backup.checkpoint())) {
                return Optional.of(backup);
            } else if (backup != null && relative == null && ancestors.contains(backup.server())) {
                relative = backup;
            }
        }
        if (relative == null && !ids.isEmpty()) {
            throw new BackupException(
                    Reason.FOREIGN,
                    repository + " holds the backups of another store. No backup was created. Check that both paths"
                            + " are right; a new store needs a new directory for its backups");
        }
        return Optional.ofNullable(relative);
    }

    /**
     * Returns the newest of these backups if its series has taken over from all others, and otherwise null: the store
     * and its restored copy have both continued, or they are unrelated.
     */
    static @Nullable String current(Repository repository, List<String> ids) {
        Map<String, String> lastOfSeries = new HashMap<>();
        ids.forEach(id -> lastOfSeries.put(Backup.server(id), id));
        String newest = ids.get(ids.size() - 1);
        lastOfSeries.remove(Backup.server(newest));
        if (lastOfSeries.isEmpty()) {
            return newest;
        }
        Backup successor = repository.last(Backup.server(newest)).orElse(null);
        for (Map.Entry<String, String> other : lastOfSeries.entrySet()) {
            String family = repository.last(other.getKey()).map(Backup::family).orElse(other.getKey());
            if (successor == null
                    || !family.equals(successor.family())
                    || !Backup.time(other.getValue()).isBefore(successor.lineage().since)) {
                return null;
            }
        }
        return newest;
    }
}
