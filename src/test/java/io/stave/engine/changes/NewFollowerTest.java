package io.stave.engine.changes;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Change;
import io.stave.Changes;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.Engine;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.QuietLog;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** A consumer that starts at 0 receives the live puts from before a silent drop, even if they are not synced yet. */
@ExtendWith(QuietLog.class)
class NewFollowerTest {

    private static final Options OPTIONS = Options.defaults().durability(Durability.OS);
    private static final byte[] KEPT = {1};

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Stave store = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE);

    @BeforeEach
    void putAndDrop() {
        store.dropPrefix(new byte[] {2}); // the first drop of a store syncs it
        store.put(KEPT, new byte[1]);
        store.dropPrefix(new byte[] {3});
    }

    @Test
    void unsyncedPutBeforeADropIsDelivered() {
        try (store;
                Changes.Cursor cursor = store.changes(new byte[0]).after(0)) {
            Change first = cursor.next(Duration.ZERO);
            store.sync();
            assertArrayEquals(KEPT, (first == null ? cursor.next(Duration.ZERO) : first).key());
        }
    }

    @Test
    void cursorOfAStoppedStoreStaysBeforeThePutThatItCannotDeliver() {
        String token;
        try (store;
                Changes.Cursor cursor = store.changes(new byte[0]).after(0)) {
            disk.failAt(1, Fault.EIO_LATE.on(Fault.Call.FORCE));
            assertThrows(StoreFailedException.class, store::sync);
            assertNull(cursor.next(Duration.ZERO));
            token = cursor.token();
        }
        try (Stave reopened = Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE);
                Changes.Cursor cursor = reopened.changes(new byte[0]).resume(token)) {
            assertArrayEquals(KEPT, cursor.next(Duration.ZERO).key());
        }
    }
}
