package io.stave.engine.common;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.support.Background;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestThreads;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(QuietLog.class)
class WorkerTest {

    private final BackgroundErrorHandler health = new BackgroundErrorHandler();
    private final AtomicInteger duties = new AtomicInteger();
    private final AtomicLong pause = new AtomicLong(Worker.UNTIL_WOKEN);
    private final TestThreads threads = new TestThreads();
    private Worker worker = worker(false);

    private Worker worker(boolean inline) {
        return (inline ? INLINE : threads.settings).worker("stave-test", health, () -> {
            duties.incrementAndGet();
            return pause.get();
        });
    }

    @AfterEach
    void close() {
        worker.close();
    }

    private static <T> T get(CompletableFuture<T> future) throws Exception {
        return future.get(10, TimeUnit.MINUTES);
    }

    @Test
    void workerRunsTasksInOrderOnANamedThread() throws Exception {
        List<Integer> order = Collections.synchronizedList(new ArrayList<>());
        CompletableFuture<String> last = new CompletableFuture<>();
        for (int i = 0; i < 1000; i++) {
            int number = i;
            worker.execute(() -> order.add(number));
        }
        worker.execute(() -> last.complete(Thread.currentThread().getName()));
        assertEquals("stave-test", get(last));
        assertEquals(java.util.stream.IntStream.range(0, 1000).boxed().toList(), order);
    }

    @Test
    void workerStartsItsThreadLazily() {
        assertEquals(List.of(), threads.alive());
    }

    @Test
    void workerLosesNoConcurrentlySubmittedTask() throws Exception {
        AtomicInteger ran = new AtomicInteger();
        List<Background<Boolean>> givers = new ArrayList<>();
        for (int t = 0; t < 4; t++) {
            givers.add(Background.start(() -> {
                for (int i = 0; i < 500; i++) {
                    // Wait for each task, so that the worker keeps going idle.
                    CompletableFuture<Integer> done = new CompletableFuture<>();
                    worker.execute(() -> done.complete(ran.incrementAndGet()));
                    get(done);
                }
            }));
        }
        for (Background<Boolean> giver : givers) {
            giver.join();
        }
        assertEquals(2000, ran.get());
    }

    @Test
    void closeRunsQueuedTasks() throws Exception {
        CountDownLatch go = new CountDownLatch(1);
        AtomicInteger ran = new AtomicInteger();
        worker.execute(() -> await(go));
        for (int i = 0; i < 100; i++) {
            worker.execute(ran::incrementAndGet);
        }
        Background<Boolean> closer = Background.start(worker::close).awaitWaiting();
        go.countDown();
        closer.join();
        assertEquals(100, ran.get());
    }

    private static void await(CountDownLatch latch) {
        try {
            assertTrue(latch.await(10, TimeUnit.MINUTES));
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void workerCanBeClosedFromItsOwnThread() throws Exception {
        CompletableFuture<Thread> closed = new CompletableFuture<>();
        worker.execute(() -> {
            worker.close();
            closed.complete(Thread.currentThread());
        });
        Thread thread = get(closed);
        Background.await(() -> !thread.isAlive());
        assertFalse(health.failed());
    }

    @Test
    void workerCanBeClosedTwiceAndBeforeItsFirstTask() {
        worker.close();
        worker.close();
    }

    @Test
    void interruptedCloseStillWaitsAndPreservesTheInterrupt() throws Exception {
        CountDownLatch go = new CountDownLatch(1);
        AtomicInteger ran = new AtomicInteger();
        worker.execute(() -> await(go));
        worker.execute(ran::incrementAndGet);
        Background<Boolean> closer = Background.run(() -> {
            Thread.currentThread().interrupt();
            worker.close();
            assertEquals(1, ran.get());
            return Thread.currentThread().isInterrupted();
        });
        closer.awaitWaiting();
        go.countDown();
        assertTrue(closer.join());
    }

    /** An interrupted callback rightly restores the flag, but the store's thread must keep running (I13). */
    @Test
    void workerSurvivesTaskThatSetsTheInterruptFlag() throws Exception {
        CompletableFuture<Thread> first = new CompletableFuture<>();
        worker.execute(() -> {
            Thread.currentThread().interrupt();
            first.complete(Thread.currentThread());
        });
        Thread thread = get(first);
        for (int i = 0; i < 3; i++) {
            CompletableFuture<Boolean> next = new CompletableFuture<>();
            int before = duties.get();
            worker.execute(() -> next.complete(Thread.currentThread().isInterrupted()));
            assertFalse(get(next), "the interrupt flag does not leak into the next task");
            Background.await(() -> duties.get() > before);
        }
        assertNotSame(Thread.currentThread(), thread);
    }

    @Test
    void workerSurvivesAnInterruptFromAnotherThread() throws Exception {
        CompletableFuture<Thread> first = new CompletableFuture<>();
        worker.execute(() -> first.complete(Thread.currentThread()));
        Thread thread = get(first);
        for (int i = 0; i < 200; i++) {
            thread.interrupt();
            CompletableFuture<Thread> next = new CompletableFuture<>();
            worker.execute(() -> next.complete(Thread.currentThread()));
            thread = get(next);
        }
    }

    @Test
    void failingTaskStopsTheStoreButNotTheWorker() throws Exception {
        for (Throwable failure : List.of(new IllegalStateException("injected"), new OutOfMemoryError("of a test"))) {
            worker.execute(() -> sneakyThrow(failure));
            CompletableFuture<Boolean> next = new CompletableFuture<>();
            worker.execute(() -> next.complete(true));
            assertTrue(get(next));
        }
        assertTrue(health.failed());
    }

    @SuppressWarnings("unchecked")
    private static <E extends Throwable> void sneakyThrow(Throwable failure) throws E {
        throw (E) failure;
    }

    @Test
    void workerDetectsWhetherCallerIsItsOwnThread() throws Exception {
        assertFalse(worker.isCurrentThread());
        CompletableFuture<Boolean> own = new CompletableFuture<>();
        worker.execute(() -> own.complete(worker.isCurrentThread()));
        assertTrue(get(own));
    }

    @Test
    void workerRunsRecurringTaskWhenWoken() {
        for (int i = 0; i < 200; i++) {
            int before = duties.get();
            worker.wake();
            Background.await(() -> duties.get() > before);
        }
    }

    @Test
    void workerRerunsRecurringTaskAfterItsDelay() {
        pause.set(1);
        worker.wake();
        Background.await(() -> duties.get() > 20);
        pause.set(Worker.UNTIL_WOKEN);
    }

    @Test
    void inlineWorkerRunsTasksOnTheCaller() {
        Worker inline = worker(true);
        List<Thread> threads = new ArrayList<>();
        inline.execute(() -> threads.add(Thread.currentThread()));
        assertEquals(List.of(Thread.currentThread()), threads);
        int before = duties.get();
        inline.wake();
        assertNotEquals(before, duties.get());
        inline.close();
    }

    @Test
    void idleThreadsExitAndWorkResumes() throws Exception {
        worker.wake();
        Background.await(() -> threads.alive().isEmpty());
        worker.wake();
        Background.await(() -> duties.get() >= 2);
    }

    @Test
    void timerSurvivesInterrupts() {
        pause.set(TimeUnit.MILLISECONDS.toNanos(30));
        worker.wake();
        Background.await(() -> {
            threads.alive().forEach(Thread::interrupt);
            return duties.get() > 5;
        });
    }

    @Test
    void blockedDutiesDoNotHoldUpOtherTimers() {
        CountDownLatch allDue = new CountDownLatch(20);
        List<Worker> workers = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            AtomicInteger runs = new AtomicInteger();
            workers.add(threads.settings.worker("stave-test", health, () -> {
                if (runs.incrementAndGet() == 2) {
                    allDue.countDown();
                    await(allDue);
                }
                return TimeUnit.MILLISECONDS.toNanos(30);
            }));
        }
        workers.forEach(Worker::wake);
        await(allDue);
        workers.forEach(Worker::close);
    }

    @Test
    void sharedThreadsUseTheWorkersClassLoaderAndInheritNothing() throws Exception {
        ThreadLocal<String> tenant = new InheritableThreadLocal<>();
        ClassLoader application = new ClassLoader() {};
        CompletableFuture<List<Object>> seen = new CompletableFuture<>();
        Background.start(() -> {
                    tenant.set("inherited");
                    Thread.currentThread().setContextClassLoader(application);
                    try (Worker shared =
                            EngineSettings.DEFAULT.worker("stave-test", health, () -> Worker.UNTIL_WOKEN)) {
                        shared.execute(() -> seen.complete(Arrays.asList(
                                tenant.get(),
                                Thread.currentThread().getContextClassLoader(),
                                Thread.currentThread().isDaemon())));
                    }
                })
                .join();
        assertEquals(Arrays.asList(null, application, true), get(seen));
    }

    @Test
    void threadDropsTheClassLoaderWhenItLeavesAWorker() {
        ClassLoader application = new ClassLoader() {};
        try (Worker other = worker(false)) {
            other.execute(() -> Thread.currentThread().setContextClassLoader(application));
        }
        assertTrue(threads.alive().stream().noneMatch(thread -> thread.getContextClassLoader() == application));
    }

    /** On a busy machine, creating threads takes longer than a tick. */
    @Test
    void timerHoldsNoLockWhileItCreatesAThread() throws Exception {
        CompletableFuture<Boolean> locked = new CompletableFuture<>();
        Scheduler[] scheduler = new Scheduler[1];
        scheduler[0] = new Scheduler(body -> {
            if (Thread.currentThread().getName().equals("stave-timer")) {
                locked.complete(scheduler[0].mutex.isHeldByCurrentThread());
            }
            return new Thread(body);
        });
        try (Worker timed = scheduler[0].worker("stave-test", health, () -> 1)) {
            timed.runHere(true);
            assertFalse(get(locked));
        }
    }
}
