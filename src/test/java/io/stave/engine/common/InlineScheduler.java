package io.stave.engine.common;

import io.stave.engine.lock.LockOrder;
import java.nio.file.Path;
import java.util.Set;
import java.util.function.LongSupplier;

/**
 * Runs a store's background work on the calling thread, for tests that step through it. A task runs at once, and a duty
 * when it is woken. No timer fires.
 */
public final class InlineScheduler extends Scheduler {

    public static final InlineScheduler INSTANCE = new InlineScheduler();

    /** These workers write to the store, so they cannot run inside a write. Tests call their duties. */
    private static final Set<String> NEVER_WOKEN = Set.of("stave-merge", "stave-drop");

    private InlineScheduler() {
        super(task -> {
            throw new AssertionError("an inline store has asked for a thread");
        });
    }

    @Override
    Worker worker(String name, BackgroundErrorHandler errorHandler, LongSupplier duty) {
        return new Worker(name, errorHandler, this, duty) {
            @Override
            public boolean submit(Runnable task) {
                runHereUnranked(task);
                return true;
            }

            @Override
            public boolean wake() {
                if (!NEVER_WOKEN.contains(name)) {
                    runHereUnranked(() -> {
                        while (duty.getAsLong() == 0) {}
                    });
                }
                return true;
            }
        };
    }

    /** The caller's locks do not count, since it plays another thread. */
    private static void runHereUnranked(Runnable work) {
        int[] held = LockOrder.suspend();
        try {
            work.run();
        } finally {
            LockOrder.resume(held);
        }
    }

    @Override
    public boolean tryRun(String name, Runnable task) {
        try {
            task.run();
            return true;
        } catch (OutOfMemoryError | InternalError e) {
            return false;
        }
    }

    @Override
    public BackgroundLoad load(Path store) {
        return new SteppedLoad(store);
    }

    @Override
    public int parallelism() {
        return 1;
    }
}
