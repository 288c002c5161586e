package io.stave.cli.common;

import io.stave.ForeignStoreException;
import io.stave.backup.repository.Repository;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.DesktopFiles;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Classifies a path from the command line: a store, a file of a store, a standalone file, or a server's directory. */
public final class StorePaths {

    /** Where a single server, a cluster node and each of its shards keep their keys. */
    private static final Pattern SERVER_STORE = Pattern.compile("store|cluster/(shards/\\d+/)?data");

    /** Deep enough to reach the store of each shard of a cluster node. */
    private static final int MAX_STORE_DEPTH = 4;

    private StorePaths() {}

    /** Whether a directory is a store. One that has lost its MANIFEST counts, so that the loss is reported. */
    public static boolean isStore(Path directory) throws IOException {
        if (Files.exists(directory.resolve(ManifestFile.NAME))) {
            return true;
        }
        try (var names = Files.newDirectoryStream(
                directory, file -> file.toString().endsWith(".seg") && !DesktopFiles.matches(file))) {
            return names.iterator().hasNext();
        }
    }

    /** Whether a directory is a complete checkpoint that has never been opened for writing. */
    public static boolean isCheckpoint(Path directory) {
        return Files.exists(directory.resolve(StoreFiles.CHECKPOINT))
                && Files.exists(directory.resolve(ManifestFile.NAME));
    }

    /** Whether the path is a file that is named like a segment or a hint. */
    public static boolean isStoreFile(Path path) {
        StoreFiles.Kind kind = StoreFiles.kindOf(String.valueOf(path.getFileName()));
        return (kind == StoreFiles.Kind.SEGMENT || kind == StoreFiles.Kind.HINT) && Files.isRegularFile(path);
    }

    /** Whether the path is a file that is not part of a store, such as a hint copied from another machine. */
    public static boolean isStandaloneFile(Path path) {
        return Files.isRegularFile(path)
                && !(isStoreFile(path) && Files.exists(path.resolveSibling(ManifestFile.NAME)));
    }

    /** Returns the directory of a file, relative if the file's path is. */
    public static Path directoryOf(Path file) {
        return Objects.requireNonNullElse(file.getParent(), Path.of(""));
    }

    /** Explains why a directory is not a store, and names the stores inside it if it belongs to a server. */
    public static String notAStore(Path directory) {
        try {
            checkNotForeign(directory);
        } catch (ForeignStoreException e) {
            return String.valueOf(e.getMessage());
        }
        if (Files.exists(directory.resolve(Repository.MARKER))) {
            return directory + " holds backups, and is not a store. 'stave backup list' shows them, and 'stave backup"
                    + " restore' creates a store from one";
        }
        List<String> stores = serverStores(directory);
        if (stores.isEmpty()) {
            return directory + " is not a store: it has no MANIFEST and no segments"
                    + (hasRemains(directory)
                            ? ". If it was one, too little is left for a repair: restore a backup into a new directory"
                            : "");
        }
        return directory + " is the data directory of a server, not a store; its "
                + (stores.size() == 1 ? "store is " : "stores are ") + String.join(", ", stores);
    }

    /** Throws {@link ForeignStoreException} if the path is the directory of a RocksDB or LevelDB database. */
    public static void checkNotForeign(Path path) {
        try (StoreDirectory directory = ReadOnlyDirectory.open(path)) {
            StoreFiles.checkNotForeign(directory);
        } catch (IOException e) {
            // The caller creates the directory, or reports why it cannot be used.
        }
    }

    private static boolean hasRemains(Path directory) {
        try (var names = Files.newDirectoryStream(directory, "{*.hint,*.blob,LOCK}")) {
            return names.iterator().hasNext();
        } catch (IOException e) {
            return false; // the general explanation still applies
        }
    }

    private static List<String> serverStores(Path directory) {
        if (Stream.of("store", "cluster").noneMatch(name -> Files.isDirectory(directory.resolve(name)))) {
            return List.of();
        }
        try (Stream<Path> paths = Files.walk(directory, MAX_STORE_DEPTH, FileVisitOption.FOLLOW_LINKS)) {
            return paths.filter(path -> SERVER_STORE
                            .matcher(directory.relativize(path).toString().replace('\\', '/'))
                            .matches())
                    .filter(path -> Files.exists(path.resolve(ManifestFile.NAME)))
                    .map(Path::toString)
                    .sorted()
                    .toList();
        } catch (IOException | UncheckedIOException e) {
            return List.of(); // the general explanation still applies
        }
    }
}
