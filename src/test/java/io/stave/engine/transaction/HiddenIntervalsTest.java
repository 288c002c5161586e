package io.stave.engine.transaction;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;

import io.stave.Isolation;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.internal.Bounds;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The intervals that a {@link WriteBuffer} remembers take memory, so only writes may cause them. */
class HiddenIntervalsTest {

    private final Stave store = Engine.open(new SimulatedDirectory(), Options.defaults(), INLINE);

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] key(int key) {
        return new byte[] {(byte) key};
    }

    /** Where a cursor that starts at this key would begin to read the store. */
    private static byte[] start(TransactionAttempt tx, int from) {
        return tx.writes().unhidden(Bounds.between(key(from), null)).from();
    }

    @Test
    void readsThatPassNoOwnWriteAreNotRemembered() {
        store.put(key(25), key(0));
        OpenTransaction handle = OpenTransaction.begin(store, Isolation.SNAPSHOT);
        TransactionAttempt tx = handle.attempt();
        tx.write(key(1), key(0), WriteOptions.defaults());

        assertNull(tx.range(key(10), key(19)).first());
        assertArrayEquals(key(25), tx.range(key(20), key(29)).first().key());
        assertEquals(0, tx.range(key(30), key(39)).descending().count());
        assertEquals(0, tx.deleteRange(key(40), key(49)));

        for (int from = 10; from <= 40; from += 10) {
            assertArrayEquals(key(from), start(tx, from));
        }
        handle.rollback();
    }

    @Test
    void loopOfFirstAndDeleteDoesNotPassItsDeletesAgain() {
        for (int key = 1; key <= 5; key++) {
            store.put(key(key), key(0));
        }
        OpenTransaction handle = OpenTransaction.begin(store, Isolation.SNAPSHOT);
        TransactionAttempt tx = handle.attempt();
        for (int i = 0; i < 4; i++) {
            tx.write(tx.range(key(0), null).first().key(), null, WriteOptions.defaults());
        }
        assertArrayEquals(key(4), start(tx, 0));
        handle.rollback();
    }
}
