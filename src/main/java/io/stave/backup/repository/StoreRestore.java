package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.StaveException;
import io.stave.StoreFullException;
import io.stave.engine.backup.RecordChecks;
import io.stave.engine.backup.RestoreTarget;
import io.stave.engine.common.Failures;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Restores the backup of a library's store. An interrupted restore cannot be opened, and the next one resumes it. */
public final class StoreRestore {

    private StoreRestore() {}

    /** Throws unless the backup is that of a library's store. */
    public static void checkIsOfStore(Backup backup) {
        if (!backup.isOfStore()) {
            throw new BackupException(
                    Reason.FOREIGN,
                    "this is the backup of a server: restore it with 'stave backup restore --data=DIR'");
        }
    }

    /** Like {@link #run}, for a directory that may be missing. */
    public static void into(Path store, Repository repository, Backup backup, ProgressCallback progress) {
        checkIsOfStore(backup);
        checkOutside(store, repository);
        try (StoreDirectory directory = RealDirectory.create(store)) {
            run(repository, backup, directory, progress);
        } catch (IOException e) {
            throw failure(store, e);
        }
    }

    /** Throws if a store's files would be mixed with those of the repository. */
    public static void checkOutside(Path store, Repository repository) {
        if (repository.isLocal() && RealDirectory.contains(Path.of(repository.address()), store)) {
            throw new IllegalArgumentException(store + " is inside the backups; restore into another directory");
        }
    }

    /** Translates a failure of the new store's disk. */
    public static StaveException failure(Path store, IOException e) {
        String doing = "restoring into " + store;
        return e instanceof NoSpaceException
                ? new StoreFullException(doing, " Free disk space there, and restore again to continue.", e)
                : Failures.translate(doing, e);
    }

    /**
     * Creates a store with a new id, which names the backup's checkpoint as its origin.
     *
     * @throws BackupException if the backup is damaged
     * @throws IllegalArgumentException if the directory holds a store
     * @throws IOException if it cannot be written
     */
    public static void run(Repository repository, Backup backup, StoreDirectory directory, ProgressCallback progress)
            throws IOException {
        Manifest manifest = manifest(repository, backup);
        List<StoredFile> files = backup.files().stream()
                .filter(file -> file.directory().equals(Backup.STORE) && !file.isManifest())
                .filter(file -> RecordChecks.covers(file.name()) || file.name().endsWith(HintFile.SUFFIX))
                .toList();
        long total = backup.bytes();
        AtomicLong done = new AtomicLong();
        try (RestoreTarget target = RestoreTarget.open(
                directory, files.stream().map(StoredFile::name).collect(Collectors.toSet()))) {
            Downloads.into(directory, repository, files, bytes -> progress.at(done.addAndGet(bytes), total));
            target.install(RestoreTarget.manifestFor(manifest));
            target.finish();
        }
        progress.at(total, total);
    }

    private static Manifest manifest(Repository repository, Backup backup) {
        StoredFile entry = backup.files().stream()
                .filter(file -> file.path().equals(Backup.STORE + RecordChecks.MANIFEST))
                .findAny()
                .orElse(new StoredFile(Backup.STORE + RecordChecks.MANIFEST, 0, "", ""));
        AtomicReference<@Nullable Manifest> found = new AtomicReference<>();
        CheckResult result = repository.check(
                repository.files().getOrDefault(entry.sha256(), List.of()),
                new RecordChecks.Check(entry.name(), null, file -> {
                    found.set(new RecordChecks(file).manifest());
                    return false;
                }));
        Manifest manifest = found.get();
        if (manifest == null || !result.isIntact()) {
            throw Downloads.damaged(repository, entry);
        }
        return manifest;
    }
}
