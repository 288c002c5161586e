package io.stave.engine.blob;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Batch;
import io.stave.Options;
import io.stave.Stave;
import io.stave.TransactionConflictException;
import io.stave.TransactionHandle;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.GateDirectory;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests that a write whose condition has already failed creates no blob. */
class KnownConflictTest {

    private static final byte[] KEY = {1};
    private static final byte[] OTHER = {2};
    private static final byte[] LARGE = new byte[100_000];

    private final GateDirectory directory = new GateDirectory(new SimulatedDirectory());
    private final Stave store =
            Engine.open(directory, Options.defaults().blobThreshold(65_536), INLINE.withLargeBytes(65_536));
    private final AtomicInteger attempts = new AtomicInteger();

    @AfterEach
    void close() {
        store.close();
    }

    private int blobsCreated() {
        return directory.count(GateDirectory.FileOp.CREATE, name -> name.endsWith(".blob"));
    }

    private void overtakeThreeTimes() {
        if (attempts.incrementAndGet() <= 3) {
            CompletableFuture.runAsync(() -> store.put(KEY, OTHER), task -> new Thread(task).start())
                    .join();
        }
    }

    @Test
    void transactionWritesItsBlobOnce() {
        store.runInTransaction(tx -> {
            tx.get(KEY);
            overtakeThreeTimes();
            tx.put(OTHER, LARGE);
        });
        assertEquals(4, attempts.get());
        assertEquals(1, blobsCreated());
    }

    @Test
    void updateWritesItsBlobOnce() {
        store.update(KEY, value -> {
            overtakeThreeTimes();
            return LARGE;
        });
        assertEquals(4, attempts.get());
        assertEquals(1, blobsCreated());
    }

    @Test
    void outdatedHandleWritesNoBlob() {
        try (TransactionHandle handle = store.begin()) {
            handle.get(KEY);
            handle.put(OTHER, LARGE);
            store.put(KEY, OTHER);
            assertThrows(TransactionConflictException.class, handle::commit);
        }
        assertEquals(0, blobsCreated());
    }

    @Test
    void failedConditionsWriteNoBlob() {
        long version = store.put(KEY, OTHER);
        assertEquals(Stave.NO_VERSION, store.compareAndSet(KEY, version + 1, LARGE));
        Batch batch = new Batch().require(KEY, version).put(KEY, LARGE).require(OTHER, version);
        assertEquals(1, store.apply(batch).failedCondition());
        assertEquals(0, blobsCreated());
    }
}
