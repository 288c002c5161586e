package io.stave.engine.common;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.support.Background;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ParallelTest {

    private static final List<Integer> PARTS = IntStream.range(0, 100).boxed().toList();

    @Test
    void eachParallelTaskRunsOnceWithAnyThreadCount() throws IOException {
        for (int threads : new int[] {0, 1, 2, 7, 1000}) {
            Set<Integer> done = ConcurrentHashMap.newKeySet();
            AtomicInteger runs = new AtomicInteger();
            Parallel.forEach("parallel", PARTS, threads, part -> {
                done.add(part);
                runs.incrementAndGet();
            });
            assertEquals(PARTS.size(), done.size());
            assertEquals(PARTS.size(), runs.get());
        }
        Parallel.forEach("parallel", List.of(), 3, part -> {
            throw new IOException("there is none");
        });
    }

    @Test
    void callingThreadAlsoRunsTasks() throws IOException {
        Set<Thread> threads = ConcurrentHashMap.newKeySet();
        Thread caller = Thread.currentThread();
        CyclicBarrier all = new CyclicBarrier(3);
        Parallel.forEach("parallel", List.of(1, 2, 3), 3, part -> {
            threads.add(Thread.currentThread());
            Thread thread = Thread.currentThread();
            assertTrue(thread == caller || (thread.getName().equals("parallel") && thread.isDaemon()));
            try {
                all.await(10, TimeUnit.MINUTES);
            } catch (Exception e) {
                throw new IOException(e);
            }
        });
        assertTrue(threads.contains(Thread.currentThread()));
        assertEquals(3, threads.size());
    }

    @Test
    void singleThreadRunsTasksInOrder() throws IOException {
        StringBuilder order = new StringBuilder();
        Parallel.forEach("parallel", List.of("a", "b", "c"), 1, order::append);
        assertEquals("abc", order.toString());
    }

    @Test
    void noParallelTaskStartsAfterOneHasFailed() {
        AtomicInteger runs = new AtomicInteger();
        IOException failure = new IOException("no");
        assertSame(
                failure,
                assertThrows(
                        IOException.class,
                        () -> Parallel.forEach("parallel", PARTS, 1, part -> {
                            if (runs.incrementAndGet() == 3) {
                                throw failure;
                            }
                        })));
        assertEquals(3, runs.get());
    }

    @Test
    void parallelRunAwaitsRunningTasksThenThrowsFirstFailure() {
        CyclicBarrier all = new CyclicBarrier(3);
        AtomicInteger ended = new AtomicInteger();
        IllegalStateException e = assertThrows(
                IllegalStateException.class,
                () -> Parallel.forEach("parallel", List.of(1, 2, 3), 3, part -> {
                    try {
                        all.await(10, TimeUnit.MINUTES);
                    } catch (Exception broken) {
                        throw new IOException(broken);
                    }
                    ended.incrementAndGet();
                    throw new IllegalStateException("part " + part);
                }));
        assertEquals(3, ended.get());
        assertEquals(2, e.getSuppressed().length);
    }

    /**
     * The caller must not proceed while parts are running: they may be writing to memory that is about to be unmapped.
     */
    @Test
    void parallelRunAwaitsRunningTasksAfterOutOfMemory() {
        Thread caller = Thread.currentThread();
        CyclicBarrier all = new CyclicBarrier(2);
        AtomicInteger ended = new AtomicInteger();
        OutOfMemoryError[] failures = {new OutOfMemoryError("one"), new OutOfMemoryError("another")};
        OutOfMemoryError e = assertThrows(
                OutOfMemoryError.class,
                () -> Parallel.forEach("parallel", List.of(0, 1), 2, part -> {
                    try {
                        all.await(10, TimeUnit.MINUTES);
                    } catch (Exception broken) {
                        throw new IOException(broken);
                    }
                    if (Thread.currentThread() != caller) {
                        Background.await(() -> caller.getState() == Thread.State.WAITING);
                        ended.incrementAndGet();
                    }
                    throw failures[part];
                }));
        assertEquals(1, ended.get());
        assertEquals(1, e.getSuppressed().length);
    }

    @Test
    void errorInParallelTaskIsRethrownUnwrapped() {
        assertThrows(
                StackOverflowError.class,
                () -> Parallel.forEach("parallel", List.of(1, 2), 2, part -> {
                    throw new StackOverflowError();
                }));
    }
}
