package io.stave.engine.lock;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.support.Background;
import java.util.List;
import org.junit.jupiter.api.Test;

class MutexTest {

    private final Mutex mutex = new Mutex();
    private boolean ready;

    @Test
    void signalWakesAllWaitersWithTheirHoldsAndInterruptsIntact() throws Exception {
        List<Background<Boolean>> waiters = List.of(waiter(), waiter());

        mutex.lock();
        try {
            ready = true;
            mutex.signalAll();
        } finally {
            mutex.unlock();
        }

        for (Background<Boolean> waiter : waiters) {
            assertTrue(waiter.join());
        }
    }

    private Background<Boolean> waiter() {
        return Background.run(() -> {
                    mutex.lock();
                    mutex.lock();
                    try {
                        Thread.currentThread().interrupt();
                        while (!ready) {
                            mutex.await();
                        }
                        return Thread.interrupted() && mutex.getHoldCount() == 2;
                    } finally {
                        mutex.unlock();
                        mutex.unlock();
                    }
                })
                .awaitParkedOn(Mutex.class);
    }

    @Test
    void timedWaitReturnsWithoutASignal() {
        mutex.lock();
        try {
            mutex.await(1);
            assertEquals(1, mutex.getHoldCount());
        } finally {
            mutex.unlock();
        }
    }
}
