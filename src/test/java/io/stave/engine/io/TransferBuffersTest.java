package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.support.Background;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TransferBuffersTest {

    /** How many more allocations succeed. */
    private final AtomicInteger available = new AtomicInteger(100);

    private final TransferBuffers pool = new TransferBuffers(2, TransferBuffers.LENGTH, length -> {
        if (available.getAndDecrement() <= 0) {
            throw new OutOfMemoryError("Cannot reserve direct buffer memory");
        }
        return ByteBuffer.allocateDirect(length);
    });

    @Test
    void releasedBufferIsReusedAndCleared() {
        ByteBuffer first = pool.acquire();
        pool.release(first.limit(10).position(3));
        assertSame(first, pool.acquire());
        assertEquals(TransferBuffers.LENGTH, first.remaining());
        assertNotSame(first, pool.acquire());
    }

    @Test
    void exhaustedBufferPoolFallsBackToHeapWithoutWaiting() {
        ByteBuffer first = pool.acquire();
        assertTrue(pool.acquire().isDirect());
        ByteBuffer overflow = pool.acquire();
        assertFalse(overflow.isDirect());
        assertEquals(TransferBuffers.OVERFLOW_LENGTH, overflow.capacity());
        pool.release(first);
        pool.release(overflow);
        assertSame(first, pool.acquire());
        assertEquals(98, available.get());
    }

    @Test
    void acquireWaitsForABufferIfDirectMemoryIsExhausted() throws Exception {
        available.set(1);
        ByteBuffer only = pool.acquire();
        Background<ByteBuffer> waiter = Background.run(() -> {
            Thread.currentThread().interrupt();
            ByteBuffer buffer = pool.acquire();
            assertTrue(Thread.interrupted());
            return buffer;
        });
        waiter.awaitWaiting();
        pool.release(only);
        assertSame(only, waiter.join());
    }

    @Test
    void concurrentThreadsNeverShareOrLoseABuffer() throws Exception {
        Set<ByteBuffer> inUse = Collections.synchronizedSet(Collections.newSetFromMap(new IdentityHashMap<>()));
        List<Background<Boolean>> threads = Stream.generate(() -> Background.run(() -> {
                    for (int i = 0; i < 20_000; i++) {
                        ByteBuffer buffer = pool.acquire();
                        assertTrue(inUse.add(buffer));
                        inUse.remove(buffer);
                        pool.release(buffer);
                    }
                    return true;
                }))
                .limit(3)
                .toList();
        for (Background<Boolean> thread : threads) {
            assertTrue(thread.join());
        }
        assertTrue(pool.acquire().isDirect() && pool.acquire().isDirect());
        assertFalse(pool.acquire().isDirect());
    }

    @Test
    void failedAllocationsDoNotShrinkThePool() {
        available.set(0);
        assertThrows(OutOfMemoryError.class, pool::acquire);
        assertThrows(OutOfMemoryError.class, pool::acquire);
        available.set(2);
        assertTrue(pool.acquire().isDirect());
        assertTrue(pool.acquire().isDirect());
    }
}
