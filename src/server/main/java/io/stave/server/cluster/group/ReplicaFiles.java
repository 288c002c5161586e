package io.stave.server.cluster.group;

import io.stave.engine.io.DesktopFiles;
import io.stave.engine.io.DurableFiles;
import io.stave.engine.segments.StoreFiles;
import io.stave.server.cluster.machine.Directories;
import io.stave.server.replica.Replica;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Creates cheap copies of a replica's store, such as Raft snapshots, by hard-linking its immutable files. A copy
 * contains at least everything applied before the call. Copies never wait for each other.
 */
public final class ReplicaFiles {

    private static final String LOCK = "LOCK";

    /** Files that a store recreates by itself, or does not need. */
    private static final Set<String> EXCLUDED_FILES =
            Set.of(StoreFiles.OLD_KEYDIR, LOCK, "STATS", "RESERVE", StoreFiles.QUARANTINE);

    /** Holds the {@link Replica#cleanupMark}. It is not in the store, whose records must be equal on all replicas. */
    private static final String CLEANED = "cleaned";

    private static final long MIN_PINNED_BYTES = 1 << 20;

    private final Path root;
    private final Replica replica;

    ReplicaFiles(Path root, Replica replica) {
        this.root = root;
        this.replica = replica;
    }

    /** Restores the replica's cleanup state, and deletes the checkpoint that releases up to 0.4 made copies from. */
    void recover() {
        try {
            Directories.delete(root.resolve("snapshot-source"));
            replica.restoreCleanup(savedMark());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Records that the keys of other shards are deleted, if they are, so that a restart need not search for them. */
    public void saveCleanup() throws IOException {
        String mark = replica.cleanupMark();
        if (!mark.isEmpty() && !mark.equals(savedMark())) {
            DurableFiles.write(root.resolve(CLEANED), mark);
        }
    }

    /** Undoes {@link #saveCleanup}, for a replica that is reset to older data. */
    static void forgetCleanup(Path root) throws IOException {
        if (Files.exists(root.resolve(CLEANED))) {
            DurableFiles.delete(root.resolve(CLEANED));
        }
    }

    private String savedMark() throws IOException {
        Path file = root.resolve(CLEANED);
        return Files.exists(file) ? Files.readString(file, StandardCharsets.ISO_8859_1) : "";
    }

    /** Whether over a quarter of the Raft snapshot is segments that the store has since deleted. */
    boolean snapshotPinsGarbage() {
        long total = 0;
        long pinned = 0;
        try (Stream<Path> files = Files.walk(Path.of(RaftNodeOptions.snapshots(root)))) {
            for (Path segment :
                    files.filter(file -> file.toString().endsWith(".seg")).toList()) {
                long bytes = Files.size(segment);
                total += bytes;
                pinned += Files.exists(ReplicaStateMachine.data(root).resolve(segment.getFileName())) ? 0 : bytes;
            }
        } catch (IOException | UncheckedIOException e) {
            return false; // The snapshot is being replaced.
        }
        return pinned > Math.max(MIN_PINNED_BYTES, total / 4);
    }

    /** Creates a copy that may leave this node. It verifies the files that no Raft snapshot has verified yet. */
    public void copyTo(Path into) throws IOException {
        copyTo(
                into,
                ReplicaSnapshots.hasKnownDigest(Path.of(RaftNodeOptions.snapshots(root)))
                        .negate());
    }

    /** Creates a copy without reading the data. */
    public void linkTo(Path into) throws IOException {
        copyTo(into, file -> false);
    }

    private void copyTo(Path into, Predicate<Path> verify) throws IOException {
        replica.checkpoint(DurableFiles.createDirectories(into), verify);
        Files.deleteIfExists(into.resolve(LOCK));
        DurableFiles.sync(into);
    }

    /** Hard-links the immutable files of an idle store into another directory, and copies the rest. */
    static void link(Path store, Path into) throws IOException {
        Path made = DurableFiles.createDirectories(into);
        try (DirectoryStream<Path> files = Files.newDirectoryStream(store, file -> !DesktopFiles.matches(file))) {
            for (Path file : files) {
                String name = file.getFileName().toString();
                Path to = made.resolve(name);
                if (name.endsWith(".seg") || name.endsWith(".hint") || name.endsWith(".table")) {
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
