package io.stave.engine.write;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.support.Background;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

class WriteGroupTest {

    private final WriteGroup group = new WriteGroup(new GroupRecords(), false);
    private final AtomicInteger led = new AtomicInteger();

    @Test
    void writeGroupUsesTheStrongestRequestedDurability() {
        group.require(Durability.OS);
        assertFalse(group.force());
        assertEquals(Long.MAX_VALUE, group.intervalNanos());
        for (int millis : new int[] {50, 20, 30}) {
            group.require(Durability.interval(Duration.ofMillis(millis)));
        }
        assertEquals(Duration.ofMillis(20).toNanos(), group.intervalNanos());
        assertFalse(group.force());
        group.require(Durability.SYNC);
        group.require(Durability.interval(Duration.ofHours(1)));
        group.require(Durability.OS);
        assertTrue(group.force(), "a later, less durable write does not cancel the fsync");
        assertEquals(Duration.ofMillis(20).toNanos(), group.intervalNanos());
    }

    private Background<RuntimeException> waiter(WriteRequest request) {
        return Background.run(() -> {
                    request.awaits(group);
                    return request.await(led::incrementAndGet, false);
                })
                .awaitParkedOn(WriteRequest.class);
    }

    private Background<RuntimeException> waiter() {
        return waiter(request());
    }

    private static WriteRequest request() {
        return WriteRequest.barrier(Durability.OS, () -> {});
    }

    private void end(RuntimeException failure) {
        group.waitingBefore(null).endAll(failure);
    }

    @Test
    void waitersBlockUntilTheGroupCompletes() throws Exception {
        List<Background<RuntimeException>> waiters = new ArrayList<>();
        for (int i = 0; i < 5; i++) {
            waiters.add(waiter());
            assertEquals(i + 1, group.waiting());
        }
        assertTrue(waiters.stream().noneMatch(Background::done));
        end(null);
        for (Background<RuntimeException> waiter : waiters) {
            assertNull(waiter.join());
        }
        assertEquals(0, led.get());
    }

    @Test
    void waitersOfAllFailedGroupsGetTheFailure() throws Exception {
        RuntimeException failure = new IllegalStateException("injected");
        Background<RuntimeException> first = waiter();
        WriteGroup behind = new WriteGroup(new GroupRecords(), false);
        WriteRequest other = request();
        Background<RuntimeException> second = Background.run(() -> {
                    other.awaits(behind);
                    return other.await(led::incrementAndGet, false);
                })
                .awaitParkedOn(WriteRequest.class);
        WriteGroup empty = new WriteGroup(new GroupRecords(), false);
        behind.waitingBefore(empty.waitingBefore(group.waitingBefore(null))).endAll(failure);
        assertSame(failure, first.join());
        assertSame(failure, second.join());
    }

    @Test
    void spinningWaiterEventuallyParks() throws Exception {
        WriteRequest request = request();
        Background<RuntimeException> waiter = Background.run(() -> {
                    request.awaits(group);
                    return request.await(led::incrementAndGet, true);
                })
                .awaitParkedOn(WriteRequest.class);
        assertFalse(waiter.done());
        end(null);
        assertNull(waiter.join());
    }

    @Test
    void waiterPromotedToLeaderCommitsExactlyOnce() throws Exception {
        Background<RuntimeException> other = waiter();
        WriteRequest request = request();
        Background<RuntimeException> chosen = waiter(request);
        request.makeLeader();
        Background.await(() -> led.get() == 1);
        chosen.awaitParkedOn(WriteRequest.class);
        assertFalse(other.done() || chosen.done());
        end(null);
        chosen.join();
        other.join();
        assertEquals(1, led.get());
    }

    @Test
    void spuriousWakeUpDoesNotEndTheWait() throws Exception {
        Background<RuntimeException> waiter = waiter();
        for (int i = 0; i < 100; i++) {
            LockSupport.unpark(waiter.thread());
        }
        waiter.awaitParkedOn(WriteRequest.class);
        assertFalse(waiter.done());
        end(null);
        waiter.join();
    }

    @Test
    void interruptDoesNotEndTheWaitAndIsPreserved() throws Exception {
        WriteRequest request = request();
        Background<Boolean> waiter = Background.run(() -> {
            request.awaits(group);
            assertNull(request.await(led::incrementAndGet, false));
            return Thread.currentThread().isInterrupted();
        });
        waiter.awaitParkedOn(WriteRequest.class);
        waiter.thread().interrupt();
        Background.await(() -> !waiter.thread().isInterrupted());
        waiter.awaitParkedOn(WriteRequest.class);
        assertFalse(waiter.done());
        end(null);
        assertTrue(waiter.join());
    }
}
