package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.DurableQueue.Lease;
import io.stave.engine.Engine;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class QueueTransactionsTest extends QueueFixture {

    private static final byte[] KEY = {1};

    @Test
    void elementsAreOrderedByCommitAndRolledBackOnesNeverAppear() {
        try (TransactionHandle early = store.begin();
                TransactionHandle discarded = store.begin()) {
            queue.add(early, "b");
            queue.add(discarded, "x");
            queue.add(early, "c");
            add("a");
            early.commit();
        }
        assertThrows(
                ArithmeticException.class,
                () -> store.runInTransaction(tx -> {
                    queue.add(tx, "y");
                    throw new ArithmeticException();
                }));
        assertEquals(List.of("a", "b", "c"), drain());
    }

    @Test
    void retriedFunctionAddsAndCompletesOnce() {
        add("a");
        Lease<String> a = lease();
        AtomicInteger attempts = new AtomicInteger();
        store.runInTransaction(tx -> {
            tx.get(KEY);
            a.complete(tx);
            a.complete(tx);
            queue.add(tx, "attempt " + attempts.incrementAndGet());
            if (attempts.get() == 1) {
                store.put(KEY, KEY);
            }
        });
        assertFalse(a.release());
        assertEquals(1, queue.size());
        assertEquals(List.of("attempt 2"), drain());
    }

    @Test
    void conflictLeavesTheLeaseUnchanged() {
        add("a");
        Lease<String> a = lease();
        try (TransactionHandle tx = store.begin()) {
            tx.get(KEY);
            a.complete(tx);
            queue.add(tx, "x");
            store.put(KEY, KEY);
            assertThrows(TransactionConflictException.class, tx::commit);
        }
        assertNull(queue.peek());
        assertTrue(a.complete());
    }

    @Test
    void lostLeaseFailsTheWholeCommit() {
        add("a", "b");
        Lease<String> kept = lease();
        Lease<String> lost = queue.lease(INSTANT, Duration.ZERO);
        TransactionHandle tx = store.begin();
        kept.complete(tx);
        lost.complete(tx);
        tx.put(KEY, KEY);
        Lease<String> next = queue.lease(FOREVER, FOREVER);

        assertThrows(LeaseLostException.class, tx::commit);
        assertFalse(tx.isOpen());
        assertNull(store.get(KEY));
        store.runInTransaction(again -> {
            assertThrows(LeaseLostException.class, () -> lost.complete(again));
            kept.complete(again);
            next.complete(again);
        });
        assertEquals(0, queue.size());
        assertThrows(LeaseLostException.class, () -> store.runInTransaction(next::complete));
    }

    @Test
    void elementIsNotDeliveredAgainWhileItsCompletionCommits() throws Exception {
        add("a");
        Lease<String> a = queue.lease(INSTANT, Duration.ZERO);
        GateDirectory.Gate fsync = gates.hold(GateDirectory.FileOp.FORCE, GateDirectory::segment);
        Background<Boolean> commit = Background.start(() -> store.runInTransaction(a::complete));
        fsync.awaitArrivals(1);
        try {
            assertNull(lease());
            assertFalse(a.release());
        } finally {
            gates.open(fsync);
        }
        commit.join();
        assertNull(lease());
    }

    @Test
    void handleCompletesAnElementThatIsNewerThanItsSnapshot() {
        try (TransactionHandle tx = store.begin()) {
            add("a");
            lease().complete(tx);
            tx.commit();
        }
        assertEquals(0, queue.size());
    }

    @Test
    void addedArrayIsCopied() {
        DurableQueue<byte[]> bytes = space().queue(Codec.BYTES);
        byte[] element = {1};
        store.runInTransaction(tx -> {
            bytes.add(tx, element);
            element[0]++;
        });
        assertArrayEquals(new byte[] {1}, bytes.poll());
    }

    @Test
    void endedTransactionAndThatOfAnotherStoreAreRefused() {
        Transaction ended = store.transaction(tx -> tx);
        assertThrows(IllegalStateException.class, () -> queue.add(ended, "a"));
        try (Stave other = Engine.open(new SimulatedDirectory(), Options.defaults(), EngineSettings.DEFAULT);
                TransactionHandle tx = other.begin()) {
            assertThrows(IllegalArgumentException.class, () -> queue.add(tx, "a"));
        }
    }

    @Test
    void consumersPassOverAPendingWriteAndReturnToIt() {
        QueueBacklog backlog = new QueueBacklog(1, 1, id -> false);
        QueueBacklog.Run slow = backlog.reserve(2, true);
        backlog.publish(backlog.reserve(1, false));
        assertEquals(3, backlog.first().from++);
        assertNull(backlog.first());
        backlog.publish(backlog.reserve(1, false));
        backlog.publish(slow);
        assertEquals(1, backlog.first().from++);
        assertEquals(2, backlog.first().from++);
        assertEquals(4, backlog.first().from++);
        assertNull(backlog.first());
    }

    /** Transactions that depend on each other share an fsync, and their threads then return in any order. */
    @Test
    void commitIsDeliveredBeforeALaterOneWhoseThreadReturnsFirst() {
        Set<Long> stored = new HashSet<>();
        QueueBacklog backlog = new QueueBacklog(1, 1, stored::contains);
        backlog.reserve(1, true);
        QueueBacklog.Run later = backlog.reserve(1, true);
        stored.addAll(List.of(1L, 2L));
        backlog.publish(later);
        assertEquals(1, backlog.first().from);
    }
}
