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
 * Copies of a replica's data, which share its files: segments and hints never change. A checkpoint is kept for this and
 * brought up to date, for a new one would read the whole store each time.
 */
public final class ReplicaFiles {

    private static final String SOURCE = "snapshot-source";

    /** What a store makes again by itself. */
    private static final Set<String> LEFT_OUT = Set.of(StoreFiles.OLD_KEYDIR, "LOCK", "STATS");

    private final Path root;
    private final Replica replica;

    ReplicaFiles(Path root, Replica replica) {
        this.root = root;
        this.replica = replica;
    }

    /** Makes a directory a store with all that is applied by now, or with more. */
    public synchronized void copyTo(Path into) throws IOException {
        Path checkpoint = root.resolve(SOURCE);
        var unused = replica.checkpoint(checkpoint);
        link(checkpoint, into);
    }

    /**
     * The same, but the records of a segment are verified again unless it is vouched for: it may have been damaged
     * since it came into the checkpoint.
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

    /** Gives the files of a store that nobody writes second names in another directory. */
    static void link(Path store, Path into) throws IOException {
        Path made = DurableFiles.createDirectories(into);
        try (DirectoryStream<Path> files = Files.newDirectoryStream(store)) {
            for (Path file : files) {
                String name = file.getFileName().toString();
                Path to = made.resolve(name);
                if (name.endsWith(".seg") || name.endsWith(".hint")) {
                    Files.createLink(to, file);
                } else if (!LEFT_OUT.contains(name)) {
                    Files.copy(file, to);
                    DurableFiles.sync(to);
                }
            }
        }
        DurableFiles.sync(made);
    }
}
