package io.stave;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Level;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Threads;
import org.openjdk.jmh.annotations.Warmup;

/**
 * Measures overwriting a random key out of one million at each durability level, with background merges running as
 * needed.
 */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Fork(1)
@Warmup(iterations = 3, time = 1)
@Measurement(iterations = 5, time = 2)
public class PutBenchmark {

    @Param("1000000")
    int count;

    @Param({"100", "1024"})
    int valueBytes;

    @Param({"OS", "INTERVAL", "SYNC"})
    String durability;

    /** The number of threads that follow the change feed. */
    @Param("0")
    int followers;

    private FilledStore store;
    private byte[] value;

    /** Per-thread state. */
    @State(Scope.Thread)
    public static class ThreadState {
        final byte[] key = new byte[FilledStore.KEY_BYTES];
    }

    @Setup(Level.Trial)
    public void fill() {
        value = FilledStore.value(valueBytes);
        store = new FilledStore(
                count,
                valueBytes,
                switch (durability) {
                    case "OS" -> Durability.OS;
                    case "INTERVAL" -> Durability.interval(Duration.ofMillis(10));
                    default -> Durability.SYNC;
                });
        for (int i = 0; i < followers; i++) {
            Thread follower = new Thread(this::follow);
            follower.setDaemon(true);
            follower.start();
        }
    }

    private void follow() {
        long present = store.stave.stats().lastVersion();
        try (Changes.Cursor changes = store.stave.changes(new byte[0]).after(present)) {
            while (true) {
                Change unused = changes.next(Duration.ofMinutes(1));
            }
        } catch (StoreClosedException e) {
            // The trial is over.
        }
    }

    @TearDown(Level.Trial)
    public void close() throws IOException {
        store.close();
    }

    @Benchmark
    public long put(ThreadState mine) {
        return store.stave.put(store.present(mine.key), value);
    }

    @Benchmark
    @Threads(16)
    public long putBySixteen(ThreadState mine) {
        return put(mine);
    }

    /** Does not wait for the result; the store's backpressure limits the rate. */
    @Benchmark
    public CompletableFuture<Long> putAsync(ThreadState mine) {
        return store.stave.putAsync(store.present(mine.key), value);
    }

    /** Leaves the key count unchanged. */
    @Benchmark
    public long deleteAndPut(ThreadState mine) {
        store.stave.delete(store.present(mine.key));
        return store.stave.put(mine.key, value);
    }
}
