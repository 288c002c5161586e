package io.stave.server.cluster.node;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.DesktopFiles;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.machine.Directories;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Manages the directories of this node's shard replicas. Each is created atomically and records the replica's peer id
 * in its group.
 *
 * <p>A deleted replica leaves an empty directory as a tombstone, because it must not be recreated from its parent
 * shard's data. It would have forgotten its votes and entries, and could elect a leader together with equally stale
 * peers.
 */
public final class ShardDirectories {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String NAME = "name";
    private static final String NEW = ".new";
    private static final String TOMBSTONE_SUFFIX = ".gone";

    private final Path all;

    /** Manages the shards below {@code root}, the node's cluster directory. */
    public ShardDirectories(Path root) {
        this.all = root.resolve("shards");
    }

    public Path of(int number) {
        return all.resolve(Integer.toString(number));
    }

    private Path tombstone(int number) {
        return all.resolve(number + TOMBSTONE_SUFFIX);
    }

    /** Returns the directories of the local replicas, without changing anything. */
    public List<Path> list() throws IOException {
        if (!Files.exists(all)) {
            return List.of();
        }
        try (Stream<Path> found = Files.list(all)) {
            return found.filter(one -> one.getFileName().toString().matches("\\d+"))
                    .toList();
        }
    }

    /** Returns the peer ids of the local replicas, by shard. Deletes leftovers of a crash. */
    public Map<Integer, PeerId> find() {
        Map<Integer, PeerId> names = new HashMap<>();
        if (Files.exists(all)) {
            try (DirectoryStream<Path> found = Files.newDirectoryStream(all, one -> !DesktopFiles.matches(one))) {
                for (Path one : found) {
                    find(one, names);
                }
            } catch (IOException e) {
                LOG.log(Level.ERROR, "cannot list the shards of this node: " + e);
            }
        }
        return names;
    }

    private static void find(Path one, Map<Integer, PeerId> names) {
        String file = one.getFileName().toString();
        try {
            if (file.endsWith(NEW)) {
                Directories.delete(one);
            } else if (file.endsWith(TOMBSTONE_SUFFIX)) {
                Directories.empty(one);
            } else {
                names.put(Integer.parseInt(file), name(one));
            }
        } catch (IOException | NumberFormatException e) {
            LOG.log(Level.ERROR, one + " is not a shard replica: " + e);
        }
    }

    private static PeerId name(Path replica) throws IOException {
        return PeerId.parsePeer(Files.readString(replica.resolve(NAME)));
    }

    /** Whether this node has never had a replica of the shard. */
    public boolean neverExisted(int number) {
        return !Files.exists(of(number)) && !Files.exists(tombstone(number));
    }

    /** Creates a staging directory for a replica, which exists only after {@link #commit}. */
    public Path stage(int number, PeerId name) throws IOException {
        Path next = all.resolve(number + NEW);
        Directories.delete(next);
        Path made = DurableFiles.createDirectories(next);
        DurableFiles.write(made.resolve(NAME), name.toString());
        return made;
    }

    public void commit(int number, Path next) throws IOException {
        DurableFiles.rename(next, of(number));
    }

    /** Deletes a replica if it exists, leaving a tombstone. */
    public void delete(int number) throws IOException {
        if (Files.exists(of(number))) {
            Path gone = tombstone(number);
            Directories.delete(gone);
            DurableFiles.rename(of(number), gone);
            Directories.empty(gone);
        }
    }
}
