package io.stave.engine.common;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.StoreClosedException;
import io.stave.engine.common.SharedHeap.Lease;
import io.stave.engine.lock.Mutex;
import io.stave.engine.support.Background;
import org.junit.jupiter.api.Test;

class SharedHeapTest {

    private final SharedHeap heap = new SharedHeap(100, Long.MAX_VALUE);

    private Background<Lease> waiter(long bytes, boolean urgent) {
        return Background.run(() -> heap.acquire(bytes, () -> urgent)).awaitParkedOn(Mutex.class);
    }

    @Test
    void leaseWaitsUntilItFits() throws Exception {
        Lease first = heap.acquire(60);
        heap.acquire(40).close();
        Background<Lease> second = waiter(41, false);
        assertFalse(second.done());
        assertTrue(first.isContended());
        assertFalse(first.isAwaited());
        first.close();
        assertFalse(second.join().isContended());
    }

    @Test
    void urgentWaiterHurriesTheHolderAndGoesFirst() throws Exception {
        Lease holder = heap.acquire(1000);
        Background<Lease> routine = waiter(100, false);
        Background<Lease> urgent = waiter(100, true);
        Background.await(holder::isAwaited);
        holder.close();
        Lease next = urgent.join();
        assertFalse(routine.done());
        next.close();
        routine.join();
    }

    @Test
    void cancelledWaiterLeavesTheQueue() {
        Lease holder = heap.acquire(100);
        assertThrows(
                StoreClosedException.class,
                () -> heap.acquire(1, () -> {
                    throw new StoreClosedException();
                }));
        assertFalse(holder.isContended());
    }

    @Test
    void stalledHolderDoesNotBlockOthers() throws Exception {
        SharedHeap impatient = new SharedHeap(100, 1_000_000);
        Lease stalled = impatient.acquire(100);
        Background.run(() -> impatient.acquire(100)).join().close();
        stalled.close();
    }
}
