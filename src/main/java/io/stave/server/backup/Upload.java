package io.stave.server.backup;

import io.stave.server.backup.BackupException.Reason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Makes a backup: takes a checkpoint, stores the files that the target lacks, and then their list.
 *
 * <p>Somebody else may have a checkpoint taken meanwhile, which changes the directory. Then it begins again, and what
 * was stored by then need not be stored once more.
 */
public final class Upload {

    /**
     * What was done.
     *
     * @param id the name of the backup
     * @param files how many files were stored, as the target had not got them
     * @param bytes what they have together
     */
    public record Result(String id, Backup backup, int files, long bytes) {}

    private static final String STORE = "store/";
    private static final String TOKENS = "tokens";

    /** They belong to the process that has a store open. */
    private static final Set<String> LEFT_OUT = Set.of("LOCK", "OWNER");

    private static final int ATTEMPTS = 10;

    private Upload() {}

    /**
     * Makes a backup.
     *
     * @param keep how long it is kept; zero until somebody deletes it
     * @throws BackupException if that does not succeed; then there is none, and the next one goes on from here
     */
    public static Result run(Repository repository, Checkpoint.Source source, Duration keep, Progress progress) {
        Transfer transfer = new Transfer(repository);
        for (int attempt = 1; attempt <= ATTEMPTS; attempt++) {
            Instant time = Instant.now();
            Checkpoint checkpoint = source.take();
            Backup backup = new Backup(
                    time, checkpoint.server(), checkpoint.node(), release(), checkpoint.version(), keep, List.of());
            try {
                Map<StoredFile, Path> files = list(checkpoint);
                transfer.store(backup, files, progress);
                Result result = files.keySet().equals(list(checkpoint).keySet()) ? transfer.complete() : null;
                if (result != null) {
                    return result;
                }
            } catch (NoSuchFileException e) {
                // The next checkpoint has taken the place of this one.
            } catch (IOException e) {
                throw new BackupException(
                        Reason.NO_CHECKPOINT, "cannot read the checkpoint of the server: " + e.getMessage(), e);
            }
        }
        throw new BackupException(
                Reason.NO_CHECKPOINT,
                "the checkpoint of the server was replaced " + ATTEMPTS + " times while it was copied: take fewer");
    }

    /** The release that is running; empty if nobody knows. */
    static String release() {
        String release = Upload.class.getPackage().getImplementationVersion();
        return release == null ? "" : release;
    }

    private static Map<StoredFile, Path> list(Checkpoint checkpoint) throws IOException {
        Map<StoredFile, Path> files = list(STORE, checkpoint.directory());
        files.putAll(tokens(checkpoint.data()));
        return files;
    }

    /** The tokens of a server, if it has any. */
    static Map<StoredFile, Path> tokens(Path data) throws IOException {
        Path tokens = data.resolve(TOKENS);
        return Files.exists(tokens) ? Map.of(StoredFile.of(TOKENS, tokens), tokens) : Map.of();
    }

    /** The files of a store that nobody writes, which are to lie in a directory. */
    static Map<StoredFile, Path> list(String directory, Path store) throws IOException {
        Map<StoredFile, Path> files = new HashMap<>();
        List<Path> all;
        try (Stream<Path> found = Files.walk(store)) {
            all = found.filter(Files::isRegularFile).toList();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        for (Path file : all) {
            String name = file.getFileName().toString();
            if (!LEFT_OUT.contains(name) && !name.endsWith(".tmp")) {
                String path = store.relativize(file).toString().replace('\\', '/');
                files.put(StoredFile.of(directory + path, file), file);
            }
        }
        return files;
    }
}
