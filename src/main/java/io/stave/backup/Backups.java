package io.stave.backup;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.Stave;
import io.stave.backup.repository.Backup;
import io.stave.backup.repository.BackupVerifier;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.Repository;
import io.stave.backup.repository.StoreBackup;
import io.stave.backup.repository.StoreRestore;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.common.Failures;
import io.stave.engine.common.StoreLog;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/**
 * The backups of one store, in a directory of their own. Each is a complete copy at one point in time, and can be
 * restored on its own. They share unchanged files, so a backup takes time and space only for what is new.
 *
 * <pre>{@code
 * Backups backups = Backups.open(Path.of("/backup/shop")).keep(Duration.ofDays(7));
 * backups.create(store);                 // while the application uses it
 * backups.restore(Path.of("restored"));  // the newest one
 * }</pre>
 *
 * <p>An instance is immutable and holds no resources. Any number of threads and processes may use the directory at
 * once, including {@code stave backup}. A call that fails or is killed harms no earlier backup. An interrupt cancels a
 * call with a {@link java.util.concurrent.CancellationException}. Each method throws {@link BackupException} if the
 * directory cannot be used.
 *
 * @since 0.10
 */
public final class Backups {

    private final Path directory;
    private final Duration keep;
    private final BackupProgress progress;

    private Backups(Path directory, Duration keep, BackupProgress progress) {
        this.directory = directory;
        this.keep = keep;
        this.progress = progress;
    }

    /**
     * Returns the backups in a directory. The first {@link #create} makes the directory if it is missing.
     *
     * @throws BackupException if it holds other files
     */
    public static Backups open(Path directory) {
        Backups backups = new Backups(Objects.requireNonNull(directory, "directory"), Duration.ZERO, (at, of) -> {});
        Repository repository = backups.openIfPresent();
        if (repository != null) {
            repository.close();
        }
        return backups;
    }

    private @Nullable Repository openIfPresent() {
        try {
            return Repository.open(directory, false);
        } catch (BackupException e) {
            if (e.reason() != Reason.ABSENT) {
                throw e;
            }
            return null;
        }
    }

    /**
     * Returns an instance whose new backups expire. A later {@link #create} deletes an expired backup, but never the
     * newest intact one, nor the last one before a repair that has lost records.
     *
     * @param period at least a second, or zero to keep them until they are deleted, which is the default
     */
    public Backups keep(Duration period) {
        if (!period.isZero() && period.toSeconds() < 1) {
            throw new IllegalArgumentException("the retention period must be zero or at least a second: " + period);
        }
        return new Backups(directory, Duration.ofSeconds(period.toSeconds()), progress);
    }

    /** {@return an instance that reports the progress of its calls} */
    public Backups progress(BackupProgress callback) {
        return new Backups(directory, keep, Objects.requireNonNull(callback, "callback"));
    }

    /**
     * Backs up a store that this process has open. The backup has every write that was acknowledged before the call.
     * Writers pause for one fsync. Every new record is verified; if a file is damaged, the backup uses the intact copy
     * of an earlier one, and logs a warning.
     *
     * @throws BackupException if a live record is damaged and no backup has its file, or if the directory holds the
     *     backups of an unrelated store
     * @throws io.stave.StoreClosedException if the store is closed first
     * @throws IllegalArgumentException if {@code store} is a wrapper; pass the store itself, or its directory
     */
    public BackupInfo create(Stave store) {
        if (!(Objects.requireNonNull(store, "store") instanceof CheckpointView.OpenStore open)) {
            throw new IllegalArgumentException(store.getClass().getName()
                    + " is a wrapper. Pass the store that Stave.open has returned, or the path of its directory");
        }
        return create(open.views());
    }

    /**
     * Like {@link #create(Stave)}, for a store that is closed, or that any process has open. It takes no lock and only
     * reads the store. The backup has what that process would recover if it were killed at one moment during the call.
     *
     * @throws IllegalArgumentException if the path holds no store
     * @throws io.stave.CorruptionException if the store cannot be opened without a repair
     */
    public BackupInfo create(Path store) {
        try (StoreDirectory files = ReadOnlyDirectory.open(store)) {
            return create(RunningStore.of(files));
        } catch (IOException e) {
            throw Failures.translate("opening " + store + " for a backup", e);
        }
    }

    private BackupInfo create(CheckpointView.Source source) {
        StoreBackup.checkSeparate(source.path(), directory);
        StoreLog log = new StoreLog(directory);
        try (Repository repository = Repository.open(directory, true)) {
            NewBackup created =
                    StoreBackup.create(repository, source, keep, progress::at, text -> log.warn(text, null));
            return info(created.id(), created.backup());
        }
    }

    /** {@return the backups, oldest first} One whose list of files is damaged is left out; {@link #verify} names it. */
    public List<BackupInfo> list() {
        Map<String, BackupInfo> found = new ConcurrentSkipListMap<>();
        try (Repository repository = openIfPresent()) {
            if (repository != null) {
                var unused = repository.readEach(repository.list(), (id, backup) -> found.put(id, info(id, backup)));
            }
        }
        return List.copyOf(found.values());
    }

    private static BackupInfo info(String id, Backup backup) {
        return new BackupInfo(id, backup.time(), backup.version(), backup.bytes(), backup.keep());
    }

    /**
     * Reads all backups, and verifies every file and record. The next backup uploads a damaged file again if the store
     * still has it, which mends all backups that share it.
     *
     * @return a description of the damage of each damaged backup, by name; empty if all are intact
     * @throws BackupException if there are no backups
     */
    public Map<String, String> verify() {
        try (Repository repository = Repository.open(directory, false)) {
            return Map.copyOf(BackupVerifier.run(repository, repository.list(), progress::at));
        }
    }

    /**
     * Restores the newest backup, like {@link #restore(String, Path)}.
     *
     * @throws BackupException if there is none, or if both a store and its restored copy have made backups
     */
    public BackupInfo restore(Path store) {
        return restoreNamed(null, store);
    }

    /**
     * Creates a new store from a backup, and verifies each file. Versions are preserved. Until it is complete, the
     * store cannot be opened, and another call resumes the work. Its backups may go to the same directory.
     *
     * @param name the backup's name, or a unique beginning of it
     * @param store a directory that holds no store. It is created if it is missing
     * @throws BackupException if there is no such backup, or it is damaged
     * @throws IllegalArgumentException if the directory holds a store
     * @throws io.stave.StoreFullException if its disk is full
     */
    public BackupInfo restore(String name, Path store) {
        return restoreNamed(checked(name), store);
    }

    private BackupInfo restoreNamed(@Nullable String name, Path store) {
        try (Repository repository = Repository.open(directory, false)) {
            String id = repository.find(name);
            Backup backup = repository.read(id);
            StoreRestore.into(store, repository, backup, progress::at);
            return info(id, backup);
        }
    }

    /**
     * Deletes a backup. Its files stay for a day, since a running backup may be about to reuse them. After that, the
     * next {@link #create} or {@code delete} frees those that no other backup needs.
     *
     * @param name the backup's name, or a unique beginning of it
     * @throws BackupException if there is no such backup
     */
    public void delete(String name) {
        try (Repository repository = Repository.open(directory, false)) {
            repository.delete(repository.find(checked(name)));
            repository.collectGarbage();
        }
    }

    private static String checked(String name) {
        if (name.isEmpty()) {
            throw new IllegalArgumentException("the name of a backup must not be empty");
        }
        return name;
    }

    @Override
    public String toString() {
        return "Backups[" + directory + "]";
    }
}
