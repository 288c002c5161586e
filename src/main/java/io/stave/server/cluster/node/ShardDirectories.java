package io.stave.server.cluster.node;

import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.DurableFiles;
import io.stave.server.cluster.machine.Directories;
import java.io.IOException;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;

/**
 * Where this node's replicas of shards lie: each has a directory, which is there whole or not at all. It says by what
 * name the others in the group know the replica.
 *
 * <p>What is given up leaves an empty directory behind. Such a replica must not be made again from its parent's data:
 * it would have forgotten what it agreed to, and could elect a leader with others that have missed as much.
 */
public final class ShardDirectories {

    private static final Logger LOG = System.getLogger("io.stave");

    private static final String NAME = "name";
    private static final String NEW = ".new";
    private static final String GIVEN_UP = ".gone";

    private final Path all;

    /**
     * Creates it.
     *
     * @param root the directory of this node's part of the cluster
     */
    public ShardDirectories(Path root) {
        this.all = root.resolve("shards");
    }

    public Path of(int number) {
        return all.resolve(Integer.toString(number));
    }

    private Path givenUp(int number) {
        return all.resolve(number + GIVEN_UP);
    }

    /** The names of the replicas that are here. Deletes what a crash has left. */
    public Map<Integer, PeerId> find() {
        Map<Integer, PeerId> names = new HashMap<>();
        if (Files.exists(all)) {
            try (DirectoryStream<Path> found = Files.newDirectoryStream(all)) {
                for (Path one : found) {
                    find(one, names);
                }
            } catch (IOException e) {
                LOG.log(Level.ERROR, "the shards of this node cannot be found: " + e);
            }
        }
        return names;
    }

    private static void find(Path one, Map<Integer, PeerId> names) {
        String file = one.getFileName().toString();
        try {
            if (file.endsWith(NEW)) {
                Directories.delete(one);
            } else if (file.endsWith(GIVEN_UP)) {
                Directories.empty(one);
            } else {
                names.put(Integer.parseInt(file), name(one));
            }
        } catch (IOException | NumberFormatException e) {
            LOG.log(Level.ERROR, one + " is no replica of a shard: " + e);
        }
    }

    private static PeerId name(Path replica) throws IOException {
        return PeerId.parsePeer(Files.readString(replica.resolve(NAME)));
    }

    /** Whether there has never been a replica of a shard here. */
    public boolean isUnknown(int number) {
        return !Files.exists(of(number)) && !Files.exists(givenUp(number));
    }

    /** Makes a directory for a replica, which counts from {@link #end} on. */
    public Path begin(int number, PeerId name) throws IOException {
        Path next = all.resolve(number + NEW);
        Directories.delete(next);
        Path made = DurableFiles.createDirectories(next);
        DurableFiles.write(made.resolve(NAME), name.toString());
        return made;
    }

    public void end(int number, Path next) throws IOException {
        DurableFiles.rename(next, of(number));
    }

    /** Deletes a replica, if it is there. */
    public void giveUp(int number) throws IOException {
        if (Files.exists(of(number))) {
            Path gone = givenUp(number);
            Directories.delete(gone);
            DurableFiles.rename(of(number), gone);
            Directories.empty(gone);
        }
    }
}
