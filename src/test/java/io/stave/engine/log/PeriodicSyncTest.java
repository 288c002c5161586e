package io.stave.engine.log;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Durability;
import io.stave.Options;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.lock.Platform;
import org.junit.jupiter.api.Test;

class PeriodicSyncTest {

    /**
     * The sync thread must not wait for the leader, which may be stalled: an interval could elapse meanwhile and leave
     * its writes unsynced.
     */
    @Test
    void syncMarkerIsAppendedWithTheNextWriteUnderLoad() {
        Options options = Options.defaults().durability(Durability.OS);
        try (Stave store = Engine.open(new SimulatedDirectory(), options, INLINE)) {
            store.put(new byte[1], new byte[100]);
            Stats.Commits before = store.stats().commits();
            PeriodicSync sync = StoreInternals.periodicSync(store);
            sync.checks = PeriodicSync.MAX_CHECKS;
            sync.nextCheck = Platform.nanoTime();
            assertEquals(0, sync.markWhenIdle());
            Stats.Commits after = store.stats().commits();
            assertEquals(before.forces() + 1, after.forces());
            assertEquals(before.bytesWritten(), after.bytesWritten());
            store.put(new byte[1], new byte[100]);
            assertEquals(
                    before.bytesWritten() + 20 + 121, store.stats().commits().bytesWritten(), "a marker and a record");
        }
    }
}
