package io.stave.server.backup;

import io.stave.engine.io.DesktopFiles;
import io.stave.server.backup.BackupException.Reason;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Creates a backup: takes a checkpoint, uploads the files that the target lacks, and then writes the manifest.
 *
 * <p>Another caller may take a checkpoint in the meantime, which replaces the directory. The backup then restarts and
 * reuses what it has already uploaded. It also restarts after it has reported a damaged file to the store, which may be
 * able to do without that file.
 */
public final class BackupCreator {

    /**
     * The outcome of a backup.
     *
     * @param id the backup's id
     * @param files the number of new files uploaded
     * @param bytes their total size
     */
    public record Result(String id, Backup backup, int files, long bytes) {}

    private static final String STORE = "store/";
    private static final String TOKENS = "tokens";

    /** These belong to the process that has the store open. */
    private static final Set<String> EXCLUDED_FILES = Set.of("LOCK", "OWNER");

    /** The keydir image: a cache that grows with all keys and is rewritten often. An open rebuilds it. */
    private static final String IMAGE_PREFIX = "keydir";

    private static final int ATTEMPTS = 10;

    private BackupCreator() {}

    /**
     * Creates a backup.
     *
     * @param keep the retention period; zero to keep it until deleted
     * @throws BackupException on failure; no backup is created, and the next one resumes the upload
     */
    public static Result run(
            Repository repository, Checkpoint.Source source, Duration keep, ProgressCallback progress) {
        BackupTransfer transfer = new BackupTransfer(repository);
        Set<String> reported = new HashSet<>();
        for (int attempt = 1; attempt <= ATTEMPTS; attempt++) {
            Instant time = Instant.now();
            Checkpoint checkpoint = source.take();
            Backup backup = new Backup(
                    time, checkpoint.server(), checkpoint.node(), release(), checkpoint.version(), keep, List.of());
            try {
                Map<StoredFile, Path> files = list(checkpoint);
                BackupTransfer.Damage damage = transfer.store(backup, files, progress);
                if (!files.keySet().equals(list(checkpoint).keySet())) {
                    continue;
                }
                List<String> news = damage.paths().stream()
                        .filter(path -> !reported.contains(path))
                        .toList();
                news.forEach(path -> source.recheck(path.substring(STORE.length())));
                reported.addAll(news);
                if (!damage.problem().isEmpty() && (news.isEmpty() || attempt == ATTEMPTS)) {
                    throw damaged(damage, checkpoint);
                }
                Result result = damage.problem().isEmpty() ? transfer.complete() : null;
                if (result != null) {
                    return result;
                }
            } catch (NoSuchFileException e) {
                // A newer checkpoint has replaced this one.
            } catch (IOException e) {
                throw new BackupException(
                        Reason.NO_CHECKPOINT, "cannot read the checkpoint of the server: " + e.getMessage(), e);
            }
        }
        throw new BackupException(
                Reason.NO_CHECKPOINT,
                "the checkpoint of the server was replaced " + ATTEMPTS
                        + " times during the upload: take checkpoints less often");
    }

    private static BackupException damaged(BackupTransfer.Damage damage, Checkpoint checkpoint) {
        return new BackupException(
                Reason.DAMAGED,
                damage.refusal() + ". If the store is intact, only its checkpoint is damaged: rename "
                        + checkpoint.directory());
    }

    /** The running release, or empty if unknown. */
    static String release() {
        String release = BackupCreator.class.getPackage().getImplementationVersion();
        return release == null ? "" : release;
    }

    private static Map<StoredFile, Path> list(Checkpoint checkpoint) throws IOException {
        Map<StoredFile, Path> files = list(STORE, checkpoint.directory());
        files.putAll(tokens(checkpoint.data()));
        return files;
    }

    /** The server's token file, if it has one. */
    static Map<StoredFile, Path> tokens(Path data) throws IOException {
        Path tokens = data.resolve(TOKENS);
        return Files.exists(tokens) ? Map.of(StoredFile.of(TOKENS, tokens), tokens) : Map.of();
    }

    /**
     * Lists the files of a store that is not being written, with {@code directory} as their path prefix.
     * Subdirectories, such as the checkpoint from before a repair, are not part of the store.
     */
    static Map<StoredFile, Path> list(String directory, Path store) throws IOException {
        Map<StoredFile, Path> files = new HashMap<>();
        List<Path> all;
        try (Stream<Path> found = Files.list(store)) {
            all = found.filter(file -> Files.isRegularFile(file) && !DesktopFiles.matches(file))
                    .toList();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
        for (Path file : all) {
            String name = file.getFileName().toString();
            if (!EXCLUDED_FILES.contains(name) && !name.endsWith(".tmp") && !name.startsWith(IMAGE_PREFIX)) {
                files.put(StoredFile.of(directory + name, file), file);
            }
        }
        return files;
    }
}
