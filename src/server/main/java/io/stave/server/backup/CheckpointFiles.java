package io.stave.server.backup;

import io.stave.backup.repository.StoredFile;
import io.stave.backup.repository.UploadSource;
import io.stave.engine.io.DesktopFiles;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.ReadableFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** What a server uploads: the files of checkpoints, and its tokens. */
final class CheckpointFiles implements UploadSource {

    static final String TOKENS = "tokens";

    /** These belong to the process that has the store open. */
    private static final Set<String> EXCLUDED_FILES = Set.of("LOCK", "OWNER");

    /** The keydir image: a cache that grows with all keys and is rewritten often. An open rebuilds it. */
    private static final String IMAGE_PREFIX = "keydir";

    private final Map<StoredFile, Path> paths = new HashMap<>();

    /**
     * Adds the files of a store that is not being written, with {@code directory} as their path prefix. Subdirectories,
     * such as the checkpoint from before a repair, are not part of the store.
     */
    CheckpointFiles addStore(String directory, Path store) throws IOException {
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
                paths.put(entry(directory + name, file), file);
            }
        }
        return this;
    }

    /** Adds the server's token file, if it has one. */
    CheckpointFiles addTokens(Path data) throws IOException {
        Path tokens = data.resolve(TOKENS);
        if (Files.exists(tokens)) {
            paths.put(entry(TOKENS, tokens), tokens);
        }
        return this;
    }

    private static StoredFile entry(String path, Path file) throws IOException {
        BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
        return new StoredFile(
                path,
                attributes.size(),
                "",
                attributes.lastModifiedTime().to(TimeUnit.NANOSECONDS) + " " + attributes.fileKey());
    }

    @Override
    public Set<StoredFile> files() {
        return paths.keySet();
    }

    @Override
    public ReadableFile open(StoredFile file) throws IOException {
        Path path = path(file).toAbsolutePath();
        try (ReadOnlyDirectory directory = ReadOnlyDirectory.open(Objects.requireNonNull(path.getParent()))) {
            return directory.open(file.name());
        }
    }

    /** A shard's upload cannot start again, and the tokens may be replaced at any time. */
    @Override
    public boolean isUnchanged(StoredFile file) throws IOException {
        return file.path().equals(TOKENS) || entry(file.path(), path(file)).isSame(file);
    }

    private Path path(StoredFile file) {
        return Objects.requireNonNull(paths.get(file));
    }
}
