package io.stave.server.migrate;

import io.stave.Durability;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.replica.local.LocalStore;
import io.stave.server.runtime.DaemonThreads;
import io.stave.server.service.Command.Put;
import io.stave.server.service.Key;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.ServiceException;
import io.stave.server.service.Transaction;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a copy of what a server has, or a cluster, in the store of another one. Each namespace has a thread, which
 * waits for changes, and one more looks for new namespaces.
 */
public final class Follower implements AutoCloseable {

    private static final int PORT = 7379;

    /** Says that a store is a copy, so that no other one is overwritten. */
    private static final Key MARKER = Key.ofServers("copy");

    /** For how long the source may wait for a change: so old an idle copy may seem to be. */
    private static final int WAIT_MILLIS = 2_000;

    private static final int SHORTEST_PAUSE_MILLIS = 200;
    private static final int LONGEST_PAUSE_MILLIS = 5_000;

    private final SourceServer source;
    private final SourceCheck check;
    private final KeyValueService copy;
    private final Map<Namespace, NamespaceCopy> namespaces = new ConcurrentHashMap<>();
    private final CountDownLatch ended = new CountDownLatch(1);

    /** When the source was asked for its namespaces, and has answered; in milliseconds since 1970, or 0. */
    private volatile long looked;

    private volatile @Nullable String trouble;
    private volatile @Nullable RuntimeException failure;

    /**
     * How the copy is.
     *
     * @param lagMillis for how long it may have missed changes; -1 before it was complete for the first time
     * @param complete whether it has come to the present since it was opened
     * @param copied how many keys were put or deleted since then
     * @param trouble why the source could not be read, or the copy written, the last time; null if they could
     */
    public record Figures(
            long lagMillis,
            boolean complete,
            int namespaces,
            long copied,
            @Nullable String trouble) {}

    Follower(SourceServer source, KeyValueService copy, boolean recopy) {
        this.source = source;
        this.check = new SourceCheck(source);
        this.copy = copy;
        if (copy.get(MARKER, Consistency.QUORUM).join() == null) {
            if (!copy.namespaces().join().isEmpty()) {
                throw new CommandException(
                        ExitCode.FAILED, "there is other data in this directory, and no copy: name an empty one");
            }
            var unused = copy.execute(Transaction.of(new Put(MARKER, new byte[0])), Consistency.QUORUM)
                    .join();
        }
        for (Namespace namespace : copy.namespaces().join()) { // the source may have lost all keys of one
            if (recopy) {
                add(namespace).recopy();
            } else {
                add(namespace).resume();
            }
        }
        namespaces.forEach(this::run);
        start(this::look);
    }

    /**
     * Begins to follow, or goes on.
     *
     * @param address of the server, or any node of a cluster; a token may be in it
     * @param token the one to send if there is none in the address; null for none
     * @param authorities a file with certificates to trust; null for those of Java
     * @param store the directory of the copy's store
     * @param recopy whether to copy all keys again, even from another source or another history of it
     */
    public static Follower start(
            String address, @Nullable String token, @Nullable Path authorities, Path store, boolean recopy)
            throws IOException {
        Address place = Address.of(address, "http", PORT, "http://127.0.0.1:7379");
        ServerClient client = new ServerClient(
                place,
                place.password() == null ? RedisImportCommand.secret(token) : place.password(),
                Trust.with(authorities));
        LocalStore copy = LocalStore.open(store, Durability.SYNC, Map.of());
        try {
            return new Follower(new SourceServer(client), copy, recopy);
        } catch (RuntimeException e) {
            copy.close();
            throw e;
        }
    }

    private void start(Runnable work) {
        DaemonThreads.create("stave-follow", work).start();
    }

    private interface Step {
        void run() throws IOException;
    }

    /** Takes a step after the other until this is closed; what fails is tried again. */
    private void repeat(Step step) {
        int pause = SHORTEST_PAUSE_MILLIS;
        while (ended.getCount() > 0) {
            try {
                step.run();
                trouble = null;
                pause = SHORTEST_PAUSE_MILLIS;
            } catch (IOException | ServiceException e) {
                check.connectionLost();
                trouble = e instanceof IOException io ? ServerClient.reason(io) : e.getMessage();
                boolean unused = await(pause);
                pause = Math.min(2 * pause, LONGEST_PAUSE_MILLIS);
            } catch (RuntimeException e) {
                failure = e;
                ended.countDown();
            }
        }
    }

    private void look() {
        repeat(() -> {
            long now = System.currentTimeMillis();
            source.namespaces().forEach(this::follow);
            looked = now;
            boolean unused = await(WAIT_MILLIS);
        });
    }

    private void follow(Namespace namespace) {
        if (!namespaces.containsKey(namespace)) {
            run(namespace, add(namespace));
        }
    }

    private NamespaceCopy add(Namespace namespace) {
        NamespaceCopy one = new NamespaceCopy(source, check, copy, namespace, NamespaceCopy.USUAL);
        namespaces.put(namespace, one);
        return one;
    }

    private void run(Namespace namespace, NamespaceCopy one) {
        start(() -> repeat(() -> {
            check.verifyOnce(namespace); // this namespace's own cursor may be older than the fork of two histories
            one.step(WAIT_MILLIS);
        }));
    }

    private boolean await(long millis) {
        try {
            return ended.await(millis, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            return true; // nobody has a reason to
        }
    }

    /**
     * {@return how the copy is}
     *
     * @throws RuntimeException if it is followed no more, for a reason that does not pass by itself
     */
    public Figures figures() {
        RuntimeException reason = failure;
        if (reason != null) {
            throw reason;
        }
        long oldest = looked == 0 && !namespaces.isEmpty() ? Long.MAX_VALUE : looked;
        boolean complete = looked != 0;
        long copied = 0;
        for (NamespaceCopy one : namespaces.values()) {
            oldest = Math.min(oldest, one.complete());
            complete &= one.isComplete();
            copied += one.copied();
        }
        long now = System.currentTimeMillis();
        long lag = oldest == 0 ? -1 : Math.max(0, now - oldest);
        return new Figures(lag, complete, namespaces.size(), copied, trouble);
    }

    /** Ends, and closes the copy. */
    @Override
    public void close() {
        ended.countDown();
        copy.close();
    }
}
