package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.backup.repository.BackupTarget.Item;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.io.FileCopy;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongConsumer;

/** Copies the files of a backup into a directory, and verifies them against their SHA-256. */
public final class Downloads {

    private Downloads() {}

    /**
     * Durably writes each file under its plain name. Those that an earlier attempt has left intact are kept. A hint
     * that the target has lost is left out, since an open rebuilds it.
     *
     * @param finished receives the length of each file
     * @throws BackupException if any other file is damaged or missing
     * @throws IOException if the directory cannot be written
     */
    public static void into(
            StoreDirectory directory, Repository repository, Collection<StoredFile> files, LongConsumer finished)
            throws IOException {
        Map<String, List<Item>> there = repository.files();
        try {
            ParallelTransfers.each(files, file -> {
                boolean done = has(directory, file)
                        || repository.read(there.getOrDefault(file.sha256(), List.of()), file.name(), content -> {
                            directory.delete(file.name());
                            FileCopy.write(content, directory, file.name(), piece -> {});
                        });
                if (!done) {
                    directory.delete(file.name());
                    if (!file.name().endsWith(HintFile.SUFFIX)) {
                        throw damaged(repository, file);
                    }
                }
                finished.accept(file.length());
            });
        } catch (UncheckedIOException e) {
            throw Objects.requireNonNull(e.getCause());
        }
        directory.forceNames();
    }

    private static boolean has(StoreDirectory directory, StoredFile file) throws IOException {
        if (!directory.exists(file.name())) {
            return false;
        }
        try (ReadableFile present = directory.open(file.name())) {
            if (present.length() != file.length() || !Checksums.of(present).equals(file.sha256())) {
                return false;
            }
        }
        directory.force(file.name()); // the earlier attempt may have ended before that
        return true;
    }

    static BackupException damaged(Repository repository, StoredFile file) {
        return new BackupException(
                Reason.DAMAGED,
                "the backup cannot be restored because " + file.path() + " is damaged or missing in " + repository
                        + "; 'stave backup verify' shows which backups are intact, and 'stave backup restore --salvage'"
                        + " restores the intact records of this one");
    }
}
