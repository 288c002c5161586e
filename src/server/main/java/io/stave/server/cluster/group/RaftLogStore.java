package io.stave.server.cluster.group;

import io.stave.CorruptionException;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreHealth;
import io.stave.StoreListener;
import io.stave.server.cluster.machine.NodeHost;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The store that holds the Raft logs of all groups on this node, so that one fsync serves several groups. */
public final class RaftLogStore implements AutoCloseable {

    private final Path directory;
    private final NodeHost machine;
    private final StoreListener listener = new StoreListener() {
        @Override
        public void corrupted(CorruptionException met) {
            damage = "its disk has returned damaged data: " + met.getMessage();
        }
    };

    /** Describes the corruption found; empty if none. */
    private volatile String damage = "";

    private @Nullable Stave store;

    /**
     * The store is opened on first use.
     *
     * @param root the node's cluster directory
     */
    RaftLogStore(Path root, NodeHost machine) {
        this.directory = directory(root);
        this.machine = machine;
    }

    static Path directory(Path root) {
        return root.resolve("log");
    }

    /** Returns the store, reopening it if it has failed. Users of the old instance must then restart too. */
    public synchronized Stave open() {
        Stave known = store;
        if (known != null && known.health().writable()) {
            return known;
        }
        close();
        try {
            Path unused = Files.createDirectories(directory.getParent());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        Stave opened = openStore();
        store = opened;
        return opened;
    }

    /** The log of a group that is about to start. */
    RaftLog of(int group) {
        return new RaftLog(open(), group, directory);
    }

    private Stave openStore() {
        return machine.open(directory, Options.defaults().listener(listener));
    }

    public String damage() {
        return damage;
    }

    /** The store's health, after reopening it if it has failed. */
    StoreHealth health() {
        try {
            return open().health();
        } catch (StaveException e) {
            String problem = "cannot open the Raft log: " + e.getMessage();
            return new StoreHealth(false, false, false, false, null, List.of(problem));
        }
    }

    /** The size on disk. */
    public long bytes() {
        return open().peekStats().space().diskBytes();
    }

    @Override
    public synchronized void close() {
        Stave known = store;
        store = null;
        if (known != null) {
            try {
                known.close();
            } catch (StaveException e) {
                // It is closed regardless.
            }
        }
    }
}
