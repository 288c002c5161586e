package io.stave.engine.common;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.StoreClosedException;
import io.stave.engine.support.Background;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The pause before a load delays neither a caller that needs the keydir nor a close. */
class BackgroundLoadTest {

    private final BackgroundLoad load = new BackgroundLoad(Path.of("store"), Scheduler.SHARED);
    private Background<Boolean> waiter;

    @BeforeEach
    void startPaused() {
        load.start(
                () -> {
                    load.pause(TimeUnit.DAYS.toNanos(1));
                    load.checkCancelled();
                },
                () -> {},
                Throwable::printStackTrace);
        waiter = Background.run(() -> {
                    load.await();
                    return load.isComplete();
                })
                .awaitWaiting();
        assertFalse(load.isComplete());
    }

    @Test
    void urgentCallerEndsThePause() throws Exception {
        load.hurry();
        assertTrue(waiter.join());
    }

    @Test
    void cancellationEndsThePause() {
        load.cancel();
        assertThrows(StoreClosedException.class, load::await);
        Background.await(waiter::done);
    }
}
