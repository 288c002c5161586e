package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.engine.support.Background;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Three more callers arrive during the first fsync. */
class SharedSyncTest {

    private final SharedSync shared = new SharedSync(this::sync);
    private final AtomicInteger syncs = new AtomicInteger();
    private final List<Background<?>> waiters = new ArrayList<>();
    private boolean firstFails;

    private void sync() throws IOException {
        if (syncs.incrementAndGet() == 1) {
            for (int i = 0; i < 3; i++) {
                waiters.add(Background.start(shared::force).awaitWaitingIn(SharedSync.class));
            }
            if (firstFails) {
                throw new ForceFailedException("store", new IOException("EIO"));
            }
        }
    }

    @Test
    void waitersShareTheNextFsync() throws Exception {
        shared.force();
        for (Background<?> waiter : waiters) {
            waiter.join();
        }
        assertEquals(2, syncs.get());
    }

    @Test
    void failureReachesOverlappingAndLaterCalls() {
        firstFails = true;
        assertThrows(ForceFailedException.class, shared::force);
        waiters.forEach(waiter -> assertThrows(ForceFailedException.class, waiter::join));
        assertThrows(ForceFailedException.class, shared::force);
    }
}
