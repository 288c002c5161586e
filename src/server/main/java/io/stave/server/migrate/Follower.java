package io.stave.server.migrate;

import io.stave.Durability;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.server.jvm.DaemonThreads;
import io.stave.server.replica.local.StandaloneService;
import io.stave.server.service.Command.Put;
import io.stave.server.service.KeyValueService;
import io.stave.server.service.KeyValueService.Consistency;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.ServiceException;
import io.stave.server.service.ServiceTransaction;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Asynchronously replicates a server or cluster into a local store. Each namespace has a thread that polls for changes,
 * and one more thread discovers new namespaces.
 */
public final class Follower implements AutoCloseable {

    private static final int PORT = 7379;

    /** Marks a store as a copy, so that no other store is ever overwritten. */
    private static final NamespacedKey MARKER = NamespacedKey.clusterRecord("copy");

    /** The long-poll timeout, and so the lag that an idle copy may report. */
    private static final int WAIT_MILLIS = 2_000;

    private static final int MIN_BACKOFF_MILLIS = 200;
    private static final int MAX_BACKOFF_MILLIS = 5_000;

    private final SourceServer source;
    private final SourceCheck check;
    private final KeyValueService copy;
    private final Map<Namespace, NamespaceCopy> namespaces = new ConcurrentHashMap<>();
    private final CountDownLatch ended = new CountDownLatch(1);

    /** Start of the last successful namespace listing in epoch milliseconds, or 0. */
    private volatile long lastDiscoveryMillis;

    /** The error of each loop whose last attempt failed. One loop's success says nothing about another. */
    private final Map<Step, String> errors = new ConcurrentHashMap<>();

    private volatile @Nullable RuntimeException failure;

    /**
     * The state of the copy.
     *
     * @param lagMillis the maximum staleness; -1 until the first complete copy
     * @param complete whether it has caught up since it was opened
     * @param copied keys put or deleted since it was opened
     * @param lastError why the last attempt to read the source or write the copy failed; null if it succeeded
     */
    public record Status(
            long lagMillis,
            boolean complete,
            int namespaces,
            long copied,
            @Nullable String lastError) {}

    Follower(SourceServer source, KeyValueService copy, boolean recopy) {
        this.source = source;
        this.check = new SourceCheck(source);
        this.copy = copy;
        if (copy.get(MARKER, Consistency.QUORUM).join() == null) {
            // A repair may have dropped the marker.
            List<Namespace> found = copy.namespaces().join();
            if (!found.isEmpty()
                    && found.stream()
                            .allMatch(one -> copy.get(NamespaceCopy.recordOf(one), Consistency.QUORUM)
                                            .join()
                                    == null)) {
                throw new CommandException(
                        ExitCode.FAILED, "this directory holds other data, not a copy: use an empty one");
            }
            var unused = copy.execute(ServiceTransaction.of(new Put(MARKER, new byte[0])), Consistency.QUORUM)
                    .join();
        }
        for (Namespace namespace : copy.namespaces().join()) { // the source may no longer have any keys in it
            if (recopy) {
                add(namespace).recopy();
            } else {
                add(namespace).resume();
            }
        }
        namespaces.forEach(this::run);
        start(this::discoverNamespaces);
    }

    /**
     * Starts or resumes following.
     *
     * @param address the server or any cluster node; may include a token
     * @param token used if the address has none; may be null
     * @param authorities a file of additional trusted certificates; null for the JDK's only
     * @param store the directory of the copy's store
     * @param recopy whether to copy all keys again, even from a different source or history
     */
    public static Follower start(
            String address, @Nullable String token, @Nullable Path authorities, Path store, boolean recopy)
            throws IOException {
        ServerUrl place = ServerUrl.of(address, "http", PORT, "http://127.0.0.1:7379");
        ServerClient client = new ServerClient(
                place,
                place.password() == null ? RedisImportCommand.secret(token) : place.password(),
                TrustedCertificates.with(authorities));
        StandaloneService copy = StandaloneService.open(store, Durability.SYNC, Map.of());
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

    /** Repeats a step until closed, retrying transient failures with backoff. */
    private void repeat(Step step) {
        int pause = MIN_BACKOFF_MILLIS;
        while (ended.getCount() > 0) {
            try {
                step.run();
                errors.remove(step);
                pause = MIN_BACKOFF_MILLIS;
            } catch (IOException | ServiceException e) {
                check.connectionLost();
                errors.put(
                        step, e instanceof IOException io ? ServerClient.reason(io) : String.valueOf(e.getMessage()));
                boolean unused = await(pause);
                pause = Math.min(2 * pause, MAX_BACKOFF_MILLIS);
            } catch (RuntimeException e) {
                failure = e;
                ended.countDown();
            }
        }
    }

    private void discoverNamespaces() {
        repeat(() -> {
            long now = System.currentTimeMillis();
            source.namespaces().forEach(this::follow);
            lastDiscoveryMillis = now;
            boolean unused = await(WAIT_MILLIS);
        });
    }

    private void follow(Namespace namespace) {
        if (!namespaces.containsKey(namespace)) {
            run(namespace, add(namespace));
        }
    }

    private NamespaceCopy add(Namespace namespace) {
        NamespaceCopy one = new NamespaceCopy(source, check, copy, namespace, NamespaceCopy.DEFAULT_TUNING);
        namespaces.put(namespace, one);
        return one;
    }

    private void run(Namespace namespace, NamespaceCopy one) {
        start(() -> repeat(() -> {
            check.verifyOnce(
                    namespace); // this namespace's own cursor may predate the point where two histories diverged
            one.step(WAIT_MILLIS);
        }));
    }

    private boolean await(long millis) {
        try {
            return ended.await(millis, TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            return true; // these threads are never interrupted
        }
    }

    /**
     * {@return the state of the copy}
     *
     * @throws RuntimeException if following has stopped on a permanent failure
     */
    public Status status() {
        RuntimeException reason = failure;
        if (reason != null) {
            throw reason;
        }
        long oldest = lastDiscoveryMillis == 0 && !namespaces.isEmpty() ? Long.MAX_VALUE : lastDiscoveryMillis;
        boolean complete = lastDiscoveryMillis != 0;
        long copied = 0;
        for (NamespaceCopy one : namespaces.values()) {
            oldest = Math.min(oldest, one.complete());
            complete &= one.isComplete();
            copied += one.copied();
        }
        long now = System.currentTimeMillis();
        long lag = oldest == 0 ? -1 : Math.max(0, now - oldest);
        return new Status(
                lag,
                complete,
                namespaces.size(),
                copied,
                errors.values().stream().sorted().findFirst().orElse(null));
    }

    /** Stops following and closes the copy. */
    @Override
    public void close() {
        ended.countDown();
        copy.close();
    }
}
