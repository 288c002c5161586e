package io.stave.engine;

import io.stave.Batch;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.support.Background;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** The child JVM of {@link FullHeapTest}. */
final class FullHeapProgram {

    /** Longer than the period of each job, and than the life of an idle thread. */
    private static final long IDLE_NANOS = 2_200_000_000L;

    private static final long BUSY_NANOS = 500_000_000;
    private static final long PAUSE_NANOS = 20_000_000;
    static final int WRITERS = 4;
    private static final AtomicInteger WRITES = new AtomicInteger();

    private static volatile Object @Nullable [] ballast;
    private static volatile @Nullable Throwable uncaught;
    private static volatile boolean ending;

    private FullHeapProgram() {}

    public static void main(String[] arguments) throws Exception {
        System.setProperty("stave.test.waitSeconds", "60");
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> uncaught = e);
        Thread.currentThread().setUncaughtExceptionHandler((thread, e) -> e.printStackTrace());
        Path path = Path.of(arguments[1], "store");
        Stave store = Stave.open(path, Options.defaults().segmentLength(4096));
        Background.await(() -> Files.exists(path.resolve("STATS")));
        switch (arguments[0]) {
            case "idle" -> idle(store);
            case "writing" -> writing(store);
            default -> closing(store);
        }
        Background.start(() -> unlessStopped(store::close)).join();
        unlessStopped(() -> Stave.open(path).close());
        if (uncaught != null) {
            throw new AssertionError("a thread has died", uncaught);
        }
    }

    /** An idle store has no reason to stop. */
    private static void idle(Stave store) throws Exception {
        keepHeapFull(IDLE_NANOS);
        Background.start(() -> {
                    store.applyAsync(batch(0)).join();
                    store.merge();
                })
                .join();
    }

    private static void writing(Stave store) throws Exception {
        List<Background<Boolean>> writers = new ArrayList<>();
        for (int i = 0; i < WRITERS; i++) {
            int writer = i;
            writers.add(Background.start(() -> write(store, writer)));
        }
        Background.await(() -> WRITES.get() > 500);

        keepHeapFull(BUSY_NANOS);
        ending = true;
        for (Background<Boolean> writer : writers) {
            writer.join();
        }
        Background.start(() -> unlessStopped(store::merge)).join();
    }

    private static void write(Stave store, int writer) {
        while (!ending) {
            try {
                if (writer % 2 == 0) {
                    store.apply(batch(writer));
                } else {
                    CompletableFuture<?> future = store.applyAsync(batch(writer));
                    while (!future.isDone()) {
                        LockSupport.parkNanos(PAUSE_NANOS / 100);
                    }
                }
            } catch (VirtualMachineError | LinkageError | StoreFailedException e) {
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
    }

    private static void closing(Stave store) {
        store.apply(batch(0));
        fillHeap();
        try {
            store.close();
        } catch (VirtualMachineError | LinkageError | StoreFailedException e) {
            // The caller repeats the close.
        } finally {
            ballast = null;
        }
    }

    private static Batch batch(int writer) {
        byte[] value = {(byte) WRITES.incrementAndGet()};
        return new Batch().put(new byte[] {(byte) writer, 0}, value).put(new byte[] {(byte) writer, 1}, value);
    }

    /** Also accepts a class or lambda whose first use has run out of memory, which the JVM never retries. */
    private static void unlessStopped(Runnable call) {
        try {
            call.run();
        } catch (StoreFailedException | LinkageError e) {
            e.printStackTrace();
        }
    }

    private static void keepHeapFull(long nanos) {
        fillHeap();
        for (long start = System.nanoTime(); System.nanoTime() - start < nanos; ) {
            LockSupport.parkNanos(BUSY_NANOS / 2);
            fillHeap(); // takes what other threads have freed
        }
        ballast = null;
    }

    private static void fillHeap() {
        for (int length = 4096; length > 0; length /= 64) {
            try {
                while (true) {
                    Object[] more = new Object[length];
                    more[0] = ballast;
                    ballast = more;
                }
            } catch (OutOfMemoryError e) {
                // Shorter arrays may still fit.
            }
        }
    }
}
