package io.stave.server.cluster.group;

import io.stave.engine.io.DurableFiles;
import io.stave.engine.segments.StoreFiles;
import io.stave.server.replica.Replica;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Creates cheap copies of a replica's store, such as Raft snapshots, by hard-linking its immutable segment and hint
 * files. The copies are made from one checkpoint that is updated incrementally, because a fresh checkpoint would read
 * the whole store each time.
 */
public final class ReplicaFiles {

    private static final String SOURCE = "snapshot-source";

    /** Files that a store recreates by itself. */
    private static final Set<String> EXCLUDED_FILES = Set.of(StoreFiles.OLD_KEYDIR, "LOCK", "STATS");

    private final Path root;
    private final Replica replica;

    ReplicaFiles(Path root, Replica replica) {
        this.root = root;
        this.replica = replica;
    }

    /** Creates a store in {@code into} that contains at least everything applied so far. */
    public synchronized void copyTo(Path into) throws IOException {
        Path checkpoint = root.resolve(SOURCE);
        var unused = replica.checkpoint(checkpoint);
        link(checkpoint, into);
    }

    /**
     * Also re-verifies every segment that is not vouched for, since it may have been corrupted after it entered the
     * checkpoint.
     */
    synchronized void copyTo(Path into, Predicate<Path> isVouchedFor) throws IOException {
        Path checkpoint = root.resolve(SOURCE);
        if (Files.exists(checkpoint)) {
            try (DirectoryStream<Path> segments = Files.newDirectoryStream(checkpoint, "*.seg")) {
                for (Path segment : segments) {
                    if (!isVouchedFor.test(segment)) {
                        Files.delete(segment);
                    }
                }
            }
        }
        copyTo(into);
    }

    /** Hard-links the immutable files of an idle store into another directory, and copies the rest. */
    static void link(Path store, Path into) throws IOException {
        Path made = DurableFiles.createDirectories(into);
        try (DirectoryStream<Path> files = Files.newDirectoryStream(store)) {
            for (Path file : files) {
                String name = file.getFileName().toString();
                Path to = made.resolve(name);
                if (name.endsWith(".seg") || name.endsWith(".hint")) {
                    Files.createLink(to, file);
                } else if (!EXCLUDED_FILES.contains(name)) {
                    Files.copy(file, to);
                    DurableFiles.sync(to);
                }
            }
        }
        DurableFiles.sync(made);
    }
}
