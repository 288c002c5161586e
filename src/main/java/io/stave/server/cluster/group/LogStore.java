package io.stave.server.cluster.group;

import io.stave.CorruptionException;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreHealth;
import io.stave.StoreListener;
import io.stave.server.cluster.machine.Machine;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The store with the logs of all groups that this node belongs to, so that one force serves several of them. */
public final class LogStore implements AutoCloseable {

    private final Path directory;
    private final Machine machine;
    private final StoreListener listener = new StoreListener() {
        @Override
        public void corrupted(CorruptionException met) {
            damage = "its disk has returned damaged data: " + met.getMessage();
        }
    };

    /** What the disk has returned damaged; empty if nothing. */
    private volatile String damage = "";

    private @Nullable Stave store;

    /**
     * Creates it; the store is opened when somebody needs it.
     *
     * @param root the directory of this node's part of the cluster
     */
    LogStore(Path root, Machine machine) {
        this.directory = root.resolve("log");
        this.machine = machine;
    }

    /** The store. If it has stopped, it is opened again, and whoever still uses the old one has to begin again too. */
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

    /** The log of a group whose engine is about to run. */
    RaftLog of(int group) {
        return new RaftLog(open(), group, directory);
    }

    private Stave openStore() {
        return machine.open(directory, Options.defaults().listener(listener));
    }

    public String damage() {
        return damage;
    }

    /** How the store is, which is opened again if it has stopped. */
    StoreHealth health() {
        try {
            return open().health();
        } catch (StaveException e) {
            String problem = "the log of the cluster cannot be opened: " + e.getMessage();
            return new StoreHealth(false, false, false, false, null, List.of(problem));
        }
    }

    /** What it takes on the disk. */
    public long bytes() {
        return open().stats().space().diskBytes();
    }

    @Override
    public synchronized void close() {
        Stave known = store;
        store = null;
        if (known != null) {
            try {
                known.close();
            } catch (StaveException e) {
                // It is closed nevertheless.
            }
        }
    }
}
