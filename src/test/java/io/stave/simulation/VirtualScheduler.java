package io.stave.simulation;

import io.stave.engine.lock.ControlledThread;
import io.stave.engine.lock.Interrupts;
import io.stave.engine.lock.Mutex;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs threads one at a time, in an order that a seed chooses, on a clock that jumps to the next timeout once all of
 * them wait. A thread can lose its turn before each lock and at each access to a file.
 *
 * <p>Only the thread whose turn it is touches this object. Handing over the turn publishes its writes.
 */
final class VirtualScheduler {

    /** Far ahead, so that no value has expired for a command that reads the system clock. */
    static final Instant START = Instant.parse("2200-01-01T00:00:00Z");

    private static final long NEVER = Long.MAX_VALUE;
    private static final long SWITCH_POINT_NANOS = 500;
    private static final long CLOCK_READ_NANOS = 30;
    private static final int MAX_STALL_BITS = 27;
    private static final long MAX_POINTS_PER_STEP = 30_000_000;
    private static final long MAX_STEP_NANOS = TimeUnit.MINUTES.toNanos(30);

    /** Background work that passes this many without touching a file or sleeping is a busy loop. */
    private static final long MAX_IDLE_POINTS = 100_000;

    /** In real time, how long a thread may keep its turn. */
    private static final long WATCHDOG_SECONDS = 120;

    /** Whether the store can start no thread. */
    boolean refusesThreads;

    int refusedThreads;

    private final double switchRate;
    private final double stallRate;
    private final int processors;
    private final long origin;
    private final List<Actor> actors = new ArrayList<>();
    private final Deque<Actor> unused = new ArrayDeque<>();
    private final List<Actor> ready = new ArrayList<>();
    private final CompletableFuture<@Nullable Void> ended = new CompletableFuture<>();
    private final List<Object> retained = new ArrayList<>();
    private final Set<String> threadNames = new HashSet<>();

    private SplittableRandom order = new SplittableRandom(0);
    private SplittableRandom ids = new SplittableRandom(0);
    private long now;
    private long clockShift;
    private long points;
    private long pointLimit = MAX_POINTS_PER_STEP;
    private long deadline = MAX_STEP_NANOS;
    private @Nullable Throwable failure;

    /**
     * @param switchRate the probability that a thread loses its turn where it can
     * @param stallRate the probability that it then does not run for up to 130 ms
     * @param origin the first reading of the monotonic clock, which is the age of the process
     */
    VirtualScheduler(double switchRate, double stallRate, int processors, long origin) {
        this.origin = origin;
        this.switchRate = switchRate;
        this.stallRate = stallRate;
        this.processors = processors;
    }

    /** Runs {@code main} and the threads that it starts, until all have ended. Returns the first failure, or null. */
    @Nullable
    Throwable run(Runnable main) {
        spawn(main);
        handOver(actors.get(0));
        for (long seen = -1; ; seen = points) {
            try {
                ended.get(WATCHDOG_SECONDS, TimeUnit.SECONDS);
                unused.forEach(this::handOver);
                return failure;
            } catch (TimeoutException e) {
                if (points == seen) {
                    return hang("a thread waits for something that the scheduler does not control");
                }
            } catch (ExecutionException e) {
                unused.forEach(this::handOver); // the hanging threads stay parked
                return failure == null ? e.getCause() : failure;
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        }
    }

    /** Begins a step with choices of its own, so that it hardly changes when the shrinker removes earlier steps. */
    void beginStep(long seed) {
        order = new SplittableRandom(seed);
        ids = order.split();
        pointLimit = points + MAX_POINTS_PER_STEP;
        deadline = now + MAX_STEP_NANOS;
    }

    long nanos() {
        return now;
    }

    /** Whether the caller is the thread of this name. */
    static boolean runsOn(String thread) {
        return Thread.currentThread().getName().equals(thread);
    }

    /** The number of points so far at which a thread could have lost its turn. */
    long points() {
        return points;
    }

    /** The names that threads have had at a switch point. */
    Set<String> threadNames() {
        return threadNames;
    }

    /** The time of day, in epoch milliseconds. */
    long millis() {
        return START.toEpochMilli() + TimeUnit.NANOSECONDS.toMillis(now) + clockShift;
    }

    void shiftClock(long millis) {
        clockShift += millis;
    }

    /** The first exception that has ended a thread or was reported, or null. */
    @Nullable
    Throwable failure() {
        return failure;
    }

    void fail(Throwable cause) {
        failure = failure == null ? cause : failure;
    }

    int nextInt(int bound) {
        return order.nextInt(bound);
    }

    /** Runs a task on a new thread, whose failure the caller must collect from the future. */
    CompletableFuture<?> start(Runnable task) {
        return CompletableFuture.runAsync(task, this::spawn);
    }

    void sleep(long nanos) {
        countPoint();
        block(now + nanos, null);
    }

    void await(BooleanSupplier condition) {
        block(NEVER, condition);
    }

    /** Takes time on a processor. */
    void spend(long nanos) {
        now += nanos;
        switchPoint();
    }

    /** A point at which the running thread may lose its turn. */
    void switchPoint() {
        countPoint();
        if (order.nextDouble() < switchRate) {
            boolean stalls = order.nextDouble() < stallRate;
            block(stalls ? now + order.nextLong(2L << order.nextInt(MAX_STALL_BITS)) : now, null);
        }
    }

    private void countPoint() {
        now += SWITCH_POINT_NANOS;
        points++;
        Actor self = (Actor) Thread.currentThread();
        threadNames.add(self.getName());
        if (++self.idlePoints == MAX_IDLE_POINTS && self.getName().startsWith("stave-")) {
            fail(new AssertionError("a busy loop in " + self.getName()));
        }
    }

    /** Records that the running thread has used a file. */
    void progressed() {
        ((Actor) Thread.currentThread()).idlePoints = 0;
    }

    private void spawn(Runnable task) {
        Actor actor = unused.poll();
        if (actor == null) {
            actor = new Actor(actors.size());
            actor.start();
        }
        actor.task = task;
        actor.wakeAt = now;
        actor.condition = null;
        actor.permit = false;
        actor.idlePoints = 0;
        actor.setName("client");
        actors.add(actor);
    }

    /** Gives up the turn until the time has come or the condition holds. */
    private void block(long wakeAt, @Nullable BooleanSupplier condition) {
        Actor self = (Actor) Thread.currentThread();
        self.wakeAt = wakeAt;
        self.condition = condition;
        Actor next = chooseNext();
        if (next != self) {
            handOver(next);
            self.awaitTurn();
        }
    }

    /** Returns null after a hang. */
    private @Nullable Actor chooseNext() {
        while (now <= deadline && points <= pointLimit) {
            ready.clear();
            long earliest = NEVER;
            for (Actor actor : actors) {
                if (actor.wakeAt <= now || (actor.condition != null && actor.condition.getAsBoolean())) {
                    ready.add(actor);
                }
                earliest = Math.min(earliest, actor.wakeAt);
            }
            if (!ready.isEmpty()) {
                return ready.get(ready.size() == 1 ? 0 : order.nextInt(ready.size()));
            }
            now = earliest;
        }
        ended.completeExceptionally(hang(points > pointLimit ? "livelock" : "a call or a thread never ends"));
        return null;
    }

    private void handOver(@Nullable Actor actor) {
        if (actor != null) {
            actor.turn = true;
            LockSupport.unpark(actor);
        }
    }

    private AssertionError hang(String what) {
        StringBuilder text = new StringBuilder(what);
        for (Actor actor : List.copyOf(actors)) {
            text.append("\n  ").append(actor.getName());
            Stream.of(actor.getStackTrace())
                    .filter(frame -> frame.getClassName().startsWith("io.stave."))
                    .filter(frame -> !frame.getClassName().matches(".*(VirtualScheduler|\\.lock\\.).*"))
                    .limit(8)
                    .forEach(frame -> text.append("\n    at ").append(frame));
        }
        return new AssertionError(text.toString());
    }

    private final class Actor extends ControlledThread {
        private final int id;
        volatile boolean turn;

        @Nullable
        Runnable task;

        long wakeAt;
        long idlePoints;

        @Nullable
        BooleanSupplier condition;

        boolean permit;

        @Nullable
        Mutex awaited;

        Actor(int id) {
            this.id = id;
            setDaemon(true);
        }

        @Override
        public void run() {
            for (awaitTurn(); task != null; awaitTurn()) {
                try {
                    task.run();
                } catch (Throwable e) {
                    fail(e);
                }
                Thread.interrupted();
                task = null;
                actors.remove(this);
                unused.push(this);
                if (actors.isEmpty()) {
                    ended.complete(null);
                } else {
                    handOver(chooseNext());
                }
            }
        }

        void awaitTurn() {
            boolean interrupted = false;
            while (!turn) {
                interrupted |= Thread.interrupted();
                LockSupport.park(this);
            }
            turn = false;
            Interrupts.restore(interrupted);
        }

        /** The engine stripes statistics by it. */
        @Override
        @SuppressWarnings("deprecation") // from Java 19 on
        public long getId() {
            return id + 1;
        }

        @Override
        protected long nanoTime() {
            now += CLOCK_READ_NANOS;
            return origin + now;
        }

        @Override
        protected Instant now() {
            return Instant.ofEpochMilli(millis());
        }

        @Override
        protected void park(long nanos) {
            countPoint();
            if (!permit && !isInterrupted()) {
                idlePoints = nanos > 0 ? 0 : idlePoints; // a worker parks for no time between two steps
                block(now + Math.min(nanos, NEVER - now), () -> permit);
            }
            permit = false;
        }

        @Override
        protected void unpark() {
            permit = true;
        }

        @Override
        protected void yieldProcessor() {
            VirtualScheduler.this.sleep(10 * SWITCH_POINT_NANOS);
        }

        @Override
        protected void awaitDone(Future<?> future) {
            countPoint();
            if (!future.isDone()) {
                block(NEVER, future::isDone);
            }
        }

        @Override
        protected void awaitAvailable(Mutex mutex) {
            if (mutex.isHeldByCurrentThread()) {
                return;
            }
            switchPoint();
            while (mutex.isFair() && !mutex.isLocked() && isAwaited(mutex)) {
                yieldProcessor();
            }
            if (mutex.isLocked()) {
                awaited = mutex;
                block(NEVER, () -> !mutex.isLocked());
                awaited = null;
            }
        }

        @Override
        protected boolean isAwaited(Mutex mutex) {
            return actors.stream().anyMatch(actor -> actor.awaited == mutex);
        }

        @Override
        protected void spawn(Runnable task) {
            if (refusesThreads) {
                refusedThreads++;
                throw new OutOfMemoryError(ErrorDrill.INJECTED);
            }
            VirtualScheduler.this.spawn(task);
        }

        @Override
        protected void retain(Object referent) {
            retained.add(referent);
        }

        @Override
        protected int processors() {
            return processors;
        }

        @Override
        protected long randomLong() {
            return ids.nextLong();
        }
    }
}
