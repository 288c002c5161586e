package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.io.Fault;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A close waits for the futures of asynchronous writes and their callbacks, but not for ever. */
final class CallbackDrill {

    private static final int KEYS = 4;

    private final Simulation run;
    private final SideStore side;
    private final Stave store;

    private CallbackDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
        this.store = side.open();
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            CallbackDrill drill = new CallbackDrill(run, side);
            side.putAll(20);
            run.idle(Duration.ofSeconds(3));
            side.slowDownFsyncs(Duration.ofSeconds(1));
            run.ledger.make(
                    Check.GROUPS,
                    run.inTurn(
                            dice,
                            drill::awaitSlowCallbacks,
                            drill::abandonStuckCallback,
                            drill::closeThreeTimes,
                            drill::reportInFuture));
        }
    }

    private void sleep(int seconds) {
        run.scheduler.sleep(Duration.ofSeconds(seconds).toNanos());
    }

    private CompletableFuture<?> putThen(int key, Runnable callback) {
        return side.putAsync(key, 10, SYNC).thenRun(callback);
    }

    /** The timeout of ten seconds applies to each callback, not to their sum. */
    private void awaitSlowCallbacks() {
        List<CompletableFuture<?>> futures = IntStream.range(0, KEYS)
                .<CompletableFuture<?>>mapToObj(key -> putThen(key, () -> sleep(6)))
                .toList();
        side.reopen();
        assertTrue(futures.stream().allMatch(CompletableFuture::isDone), "the close has not waited");
        assertEquals(List.of(), run.warnings);
        side.check();
    }

    /** Later writes are applied all the same, and their futures complete when the callback returns. */
    private void abandonStuckCallback() {
        CompletableFuture<?> stuck = putThen(0, () -> sleep(30));
        CompletableFuture<?> later = putThen(1, () -> {});
        side.reopen();
        assertFalse(stuck.isDone() || later.isDone());
        run.assertWarned("closing without waiting for a future's callback");
        Stream.of(stuck, later).forEach(Simulation::join);
        side.check();
    }

    /** While one thread closes the store, a close in a callback returns at once. Any other waits. */
    private void closeThreeTimes() {
        CompletableFuture<?> callback = putThen(0, () -> {
            sleep(3);
            store.close();
        });
        CompletableFuture<?> first = run.scheduler.start(store::close);
        sleep(2);
        store.close();
        assertEquals(List.of(), side.process().held(), "a close returns before the store is closed");
        Stream.of(callback, first).forEach(Simulation::join);
        assertEquals(List.of(), run.warnings);
        side.reopen();
        side.check();
    }

    /** A future that fails has reported the failed fsync, so the close does not throw. */
    private void reportInFuture() {
        side.files.failAt(1, Fault.EIO.on(Fault.Call.FORCE));
        assertThrows(StoreFailedException.class, () -> Simulation.join(side.putAsync(0, 10, SYNC)));
        assertDoesNotThrow(store::close);
    }
}
