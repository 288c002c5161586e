package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.Engine;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests heap exhaustion just after a merge commits, when the open store's live segments no longer match the MANIFEST
 * (I6, I7).
 */
class MergeMemoryTest extends MergeStores {

    @Test
    void outOfMemoryAfterMergeCommitStopsStoreSafely() {
        SimulatedDirectory directory = new SimulatedDirectory();
        GateDirectory gated = new GateDirectory(directory);
        Stave store = Engine.open(gated, OPTIONS, INLINE);
        store.put(key("gone"), Keys.value(1, 1500));
        store.put(key("dead"), Keys.value(2, 1500));
        store.put(key("dead"), Keys.value(3, 3000));
        assertEquals(List.of(1L, 2L), ids(store));
        boolean[] committed = new boolean[1];
        GateDirectory.Rule exhausted = gated.rule((act, name, position, length) -> {
            committed[0] |= act == FileOp.RENAME && name.equals(ManifestFile.TEMPORARY_NAME);
            if (committed[0] && act == FileOp.OPEN) {
                throw new OutOfMemoryError("no room for a window");
            }
        });
        assertThrows(StoreFailedException.class, () -> store.merge(List.of(1L)));
        assertTrue(committed[0]);
        gated.remove(exhausted);
        assertNotNull(store.get(key("gone")));
        // Otherwise the key could be deleted and merged away while an untracked copy remains.
        assertThrows(StoreFailedException.class, () -> store.delete(key("gone")));
        assertThrows(StoreFailedException.class, store::merge);
        try (Stave recovered = open(directory.crash(CrashState.syncedOnly()))) {
            assertNotNull(recovered.get(key("gone")));
            assertTrue(recovered.delete(key("gone")) > 0);
            recovered.merge();
            assertNull(recovered.get(key("gone")));
        }
    }
}
