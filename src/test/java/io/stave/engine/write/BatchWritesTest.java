package io.stave.engine.write;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.Options;
import io.stave.StoreFullException;
import io.stave.engine.StoreCloser;
import io.stave.engine.StoreComponents;
import io.stave.engine.StoreOpener;
import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BatchWritesTest {

    /** The lengths make the batch share a group, have its own on the heap, and be copied off-heap. */
    @ParameterizedTest
    @ValueSource(ints = {10, 300_000, 600_000})
    void requestThatFailedPartwayCanBeRetried(int length) throws IOException {
        SimulatedDirectory disk = new SimulatedDirectory();
        StoreComponents store = StoreOpener.open(disk, Options.defaults(), INLINE.withLargeBytes(400_000));
        try {
            AtomicBoolean full = new AtomicBoolean(true);
            Batch batch = new Batch().delete(new byte[] {1}).put(new byte[] {2}, new byte[length]);
            WriteRequest request =
                    WriteRequest.of(new BatchWrites(batch, store.storage, 0, Durability.SYNC, () -> true, value -> {
                        if (full.getAndSet(false)) {
                            throw new StoreFullException("simulated", length, 0);
                        }
                        return null;
                    }));

            assertThrows(StoreFullException.class, () -> store.writes.queue.write(request));
            assertFalse(request.mayBeWritten());
            store.writes.queue.write(request);

            assertEquals(1, store.stats().operations().puts());
            assertEquals(1, store.stats().operations().deletes());
        } finally {
            new StoreCloser(store).close();
        }
        assertEquals(List.of(), disk.leaks());
    }
}
