package io.stave.engine.drop;

import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Durability;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Around a drop, a read-only store has every write up to its version, and followers can start there (I14). */
class ReaderVersionTest extends DropStores {

    private static final Options UNSYNCED = OPTIONS.durability(Durability.OS);

    private static ReadOnlyStave reader(SimulatedDirectory directory) {
        return ReadOnlyEngine.open(new SimulatedProcess(directory), OPTIONS, SETTINGS);
    }

    /** Returns the version of a put that no reader sees yet, although the MANIFEST knows of a later drop. */
    private static long putBeforeUnsyncedDrop(Stave store) {
        store.dropPrefix(bytes("x")); // changes the format
        store.put(bytes("a"), new byte[1]);
        StoreInternals.periodicSync(store).mark();
        long version = store.put(bytes("b"), new byte[1]);
        store.dropPrefix(bytes("a"));
        StoreInternals.installManifest(store);
        return version;
    }

    private static void assertLacksThePut(ReadOnlyStave reader, long put) {
        assertTrue(!reader.contains(bytes("b")) && reader.version() < put, "version " + reader.version());
        try (Changes.Cursor follower = reader.changes(new byte[0]).after(reader.version())) {
            assertNull(follower.next(Duration.ZERO));
        }
    }

    @Test
    void versionDoesNotPassWritesThatAreNotSyncedYet() {
        try (Stave store = open(disk, UNSYNCED);
                ReadOnlyStave refreshed = reader(disk)) {
            long put = putBeforeUnsyncedDrop(store);

            refreshed.refresh();
            assertLacksThePut(refreshed, put);
            try (ReadOnlyStave opened = reader(disk)) {
                assertLacksThePut(opened, put);
            }
            try (ReadOnlyStave afterPowerCut = reader(disk.afterCrash(CrashState.syncedOnly()))) {
                assertLacksThePut(afterPowerCut, put);
            }
        }
    }

    @Test
    void followerThatStartsBeforeAnUnsyncedDropGetsAnErrorOnceItIsVisible() {
        try (Stave store = open(disk, UNSYNCED);
                ReadOnlyStave reader = reader(disk)) {
            putBeforeUnsyncedDrop(store);
            reader.refresh();
            try (Changes.Cursor follower = reader.changes(new byte[0]).after(reader.version())) {
                StoreInternals.periodicSync(store).mark();
                reader.refresh();

                assertNotNull(reader.get(bytes("b")));
                assertThrows(ChangesLostException.class, () -> follower.next(Duration.ZERO));
            }
        }
    }

    @Test
    void versionReachesADropThatAMergeHasRemoved() {
        try (Stave store = open(disk, OPTIONS.keepChanges(Duration.ofDays(1)))) {
            store.put(bytes("a"), new byte[1]);
            store.dropPrefix(bytes("b"));
            store.put(bytes("a"), new byte[2]);
            long drop = store.dropPrefix(bytes("c"));
            store.merge();
            store.merge();

            try (ReadOnlyStave reader = reader(disk)) {
                assertTrue(reader.version() >= drop, reader.version() + " is before " + drop);
            }
        }
    }
}
