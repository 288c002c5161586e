package io.stave.engine.support;

import io.stave.engine.common.NanoClock;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;

/**
 * Runs threads one at a time on a virtual clock, so that their interleaving is reproducible. Each has its own time.
 * When it reads the clock or sleeps, which it must do without holding a lock, the thread with the earliest time
 * continues.
 */
public final class VirtualTime implements NanoClock {

    private static final class Actor {
        final Semaphore turn = new Semaphore(0);
        long time;
    }

    // Only the running thread uses these, and the semaphores publish them.
    private final List<Actor> actors = new ArrayList<>();
    private Actor current = new Actor();

    /** The running thread's time, without a switch to another. */
    public long now() {
        return current.time;
    }

    /** Advances the running thread's time without a switch, so it may hold a lock. */
    public void spend(long nanos) {
        current.time += nanos;
    }

    @Override
    public long nanos() {
        Actor self = current;
        if (!actors.isEmpty()) {
            resumeEarliest();
            self.turn.acquireUninterruptibly();
        }
        return self.time;
    }

    @Override
    public void sleep(long nanos) {
        spend(nanos);
        nanos();
    }

    private void resumeEarliest() {
        current = actors.stream()
                .min(Comparator.comparingLong(actor -> actor.time))
                .orElseThrow();
        current.turn.release();
    }

    /** Runs each task on a thread of its own, and waits for all of them. */
    public void run(Runnable... tasks) {
        List<CompletableFuture<Void>> results = new ArrayList<>();
        for (Runnable task : tasks) {
            Actor actor = new Actor();
            actor.time = now();
            actors.add(actor);
            results.add(CompletableFuture.runAsync(() -> act(actor, task), start -> new Thread(start).start()));
        }
        resumeEarliest();
        CompletableFuture.allOf(results.toArray(CompletableFuture[]::new)).join();
    }

    private void act(Actor actor, Runnable task) {
        actor.turn.acquireUninterruptibly();
        try {
            task.run();
        } finally {
            actors.remove(actor);
            if (!actors.isEmpty()) {
                resumeEarliest();
            }
        }
    }
}
