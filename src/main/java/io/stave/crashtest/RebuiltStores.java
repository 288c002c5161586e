package io.stave.crashtest;

import io.stave.Options;
import io.stave.Stave;
import io.stave.crashtest.runner.Runner;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Clock;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/**
 * Rebuilds and opens the stores of a list of crash states, and checks them one by one. Opening and closing mostly wait
 * for fsyncs, so other threads do that for the next and the previous states. The check runs on the calling thread.
 */
final class RebuiltStores implements AutoCloseable {

    private static final int AHEAD = 3;

    /** A state that has failed. The caller owns its directory. */
    record Failure(String problem, Scratch scratch) {}

    private record Rebuilt(CrashState state, Scratch scratch, CrashClock clock, CompletableFuture<Stave> store) {}

    /** Stands at the time of the crash until the check begins, so that no key expires while it waits its turn. */
    private static final class CrashClock implements InstantSource {
        private final long crash;
        private volatile @Nullable Long started;

        CrashClock(long crash) {
            this.crash = crash;
        }

        @Override
        public Instant instant() {
            Long since = started;
            return Instant.ofEpochMilli(crash).plusNanos(since == null ? 0 : System.nanoTime() - since);
        }
    }

    private final Campaign campaign;
    private final Recording recording;
    private final RecordedFiles files;
    private final Iterator<CrashState> states;
    private final ExecutorService pool = Executors.newFixedThreadPool(2 * AHEAD);
    private final Deque<Rebuilt> opening = new ArrayDeque<>();
    private final Deque<CompletableFuture<?>> closing = new ArrayDeque<>();

    RebuiltStores(Campaign campaign, Recording recording, RecordedFiles files, List<CrashState> states) {
        this.campaign = campaign;
        this.recording = recording;
        this.files = files;
        this.states = states.iterator();
    }

    /** Checks the next state of the list. */
    Optional<Failure> checkNext() throws IOException, InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        while (opening.size() <= AHEAD && states.hasNext()) {
            opening.add(open(states.next()));
        }
        Rebuilt next = opening.element(); // stays in the queue, so that close() cleans up after an exception
        Optional<String> problem = check(next);
        opening.remove();
        closing.add(release(next, problem.isPresent()));
        while (closing.size() > (problem.isPresent() ? 0 : AHEAD)) {
            closing.remove().join();
        }
        return problem.map(text -> new Failure(text, next.scratch));
    }

    private Optional<String> check(Rebuilt rebuilt) throws IOException, InterruptedException {
        Stave store;
        try {
            store = rebuilt.store.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof UncheckedIOException failure) {
                throw new IOException("cannot rebuild a crash state", failure.getCause());
            }
            return Optional.of("the store did not open: " + Runner.stackTrace(e));
        }
        rebuilt.clock.started = System.nanoTime();
        return campaign.check(store, recording.done(rebuilt.state));
    }

    private Rebuilt open(CrashState state) throws IOException {
        CrashClock clock = new CrashClock(recording.moment(state).millis());
        Options configured = campaign.application().options();
        Options options = isSystem(configured.clock()) ? configured.clock(clock) : configured;
        Scratch scratch = Scratch.create("crash-test");
        CompletableFuture<Stave> store = CompletableFuture.supplyAsync(
                () -> {
                    try {
                        files.rebuild(recording, state, Application.store(scratch.path()));
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                    return Stave.open(Application.store(scratch.path()), options);
                },
                pool);
        return new Rebuilt(state, scratch, clock, store);
    }

    private static boolean isSystem(InstantSource clock) {
        return clock.equals(InstantSource.system())
                || clock.getClass().equals(Clock.systemUTC().getClass());
    }

    private CompletableFuture<?> release(Rebuilt rebuilt, boolean keep) {
        return rebuilt.store.handleAsync(
                (store, failure) -> {
                    if (store != null) {
                        store.close();
                    }
                    try {
                        if (!keep) {
                            rebuilt.scratch.delete();
                        }
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                    return keep;
                },
                pool);
    }

    /** Closes and deletes all stores, except those that have failed. */
    @Override
    public void close() {
        opening.forEach(rebuilt -> closing.add(release(rebuilt, false)));
        try {
            CompletableFuture.allOf(closing.toArray(CompletableFuture<?>[]::new))
                    .join();
        } finally {
            pool.shutdown();
        }
    }
}
