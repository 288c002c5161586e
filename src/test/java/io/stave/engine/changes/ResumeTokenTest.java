package io.stave.engine.changes;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.History;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.QuietLog;
import io.stave.engine.support.TestClock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a token resumes exactly at its cursor's position, and only in the history that issued it (I14). */
@ExtendWith(QuietLog.class)
class ResumeTokenTest {

    private static final byte[] ALL = {};

    private final TestClock clock = new TestClock(1L << 40);
    private final Options options = Options.defaults()
            .segmentLength(4096)
            .mergePolicy(MergePolicy.manual())
            .clock(clock);

    private SimulatedDirectory disk = new SimulatedDirectory();
    private Stave store = Engine.open(disk, options, INLINE);

    @AfterEach
    void close() {
        store.close();
    }

    private void put(String... keys) {
        for (String key : keys) {
            store.put(key.getBytes(), new byte[300]);
        }
    }

    /** Returns a copy of the directory after a clean close or a crash, and reopens the store on another copy. */
    private SimulatedDirectory restart(boolean clean) {
        if (clean) {
            store.close();
        }
        SimulatedDirectory copy = disk.afterCrash(CrashState.syncedOnly());
        open(disk.afterCrash(CrashState.syncedOnly()));
        return copy;
    }

    private void open(SimulatedDirectory next) {
        store.close();
        clock.advance(1); // gives this open its own epoch id
        disk = next;
        store = Engine.open(disk, options, INLINE);
    }

    private String tokenAfter(int changes) {
        try (Changes.Cursor cursor = store.changes(ALL).after(0)) {
            for (int i = 0; i < changes; i++) {
                cursor.next(Duration.ZERO);
            }
            return cursor.token();
        }
    }

    private static List<String> resume(StaveReader from, String token) {
        List<String> keys = new ArrayList<>();
        try (Changes.Cursor changes = from.changes(ALL).resume(token)) {
            for (Change c = changes.next(Duration.ZERO); c != null; c = changes.next(Duration.ZERO)) {
                keys.add((c.deleted() ? "-" : "") + new String(c.key()));
            }
        }
        return keys;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void resumeTokenStaysValidAcrossMergeAndRestarts(boolean clean) {
        put("gone", "a", "b", "c");
        store.delete("gone".getBytes());
        store.merge();
        String token = tokenAfter(2);
        restart(clean);
        put("d");
        restart(clean);
        assertEquals(List.of("c", "d"), resume(store, token));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void olderCopyOfStoreRejectsNewerResumeToken(boolean clean) {
        put("a");
        String shared = tokenAfter(1);
        SimulatedDirectory older = restart(clean);
        put("undone");
        String undone = tokenAfter(2);
        open(older);
        assertThrows(ChangesLostException.class, () -> resume(store, undone));
        put("x", "y");
        assertThrows(ChangesLostException.class, () -> resume(store, undone));
        assertEquals(List.of("x", "y"), resume(store, shared));
        try (ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), options, INLINE)) {
            StoreInternals.periodicSync(store).mark();
            reader.refresh();
            assertThrows(ChangesLostException.class, () -> resume(reader, undone));
            assertEquals(List.of("x", "y"), resume(reader, shared));
        }
    }

    @Test
    void copyOfRunningStoreRejectsResumeTokenIssuedLater() {
        put("a");
        String shared = tokenAfter(1);
        SimulatedDirectory older = disk.afterCrash(CrashState.everything());
        put("undone");
        String undone = tokenAfter(2);
        open(older);
        put("x");
        assertThrows(ChangesLostException.class, () -> resume(store, undone));
        assertEquals(List.of("x"), resume(store, shared));
    }

    @Test
    void resumeTokenIsRejectedIfCrashLostItsWrite() {
        put("a");
        tokenAfter(1);
        long unsynced = store.put("b".getBytes(), ALL, WriteOptions.defaults().durability(Durability.OS));
        String token = store.changes(ALL).after(unsynced).token();
        restart(false);
        assertThrows(ChangesLostException.class, () -> resume(store, token));
    }

    @Test
    void resumeTokenOfAnIdleStoreSurvivesCrashes() {
        put("a");
        tokenAfter(1);
        restart(false);
        String token = store.changes(ALL).after(store.snapshot().version()).token();
        restart(false);
        put("b");
        assertEquals(List.of("b"), resume(store, token));
    }

    @Test
    void resumeTokenSurvivesManyRestartsWithoutWrites() {
        put("a");
        String token = tokenAfter(1);
        for (int i = 0; i <= History.MAX_EPOCHS; i++) {
            restart(true);
        }
        assertEquals(List.of(), resume(store, token));
    }

    /** The delete may be dropped at any time, so the put must not be shown. */
    @Test
    void initialSyncOmitsPutsOfKeysDeletedBeforeItBegan() {
        put("deleted", "a");
        store.delete("deleted".getBytes());
        StoreChanges.Store changes = StoreInternals.changes(store);
        ResumeToken start =
                new ResumeToken(changes.id(), changes.source().history().idAt(3), 3, 0, 0, 3);
        assertEquals(List.of("a", "-deleted"), resume(store, start.encode()));
    }

    @Test
    void resumeTokenOfAnotherStoreIsRejected() {
        String token = tokenAfter(0);
        open(new SimulatedDirectory());
        assertThrows(ChangesLostException.class, () -> resume(store, token));
    }

    @Test
    void tamperedResumeTokenIsRejected() {
        String token = tokenAfter(0);
        String unusedBits = token.substring(0, token.length() - 1) + (char) (token.charAt(token.length() - 1) + 1);
        assertThrows(IllegalArgumentException.class, () -> resume(store, unusedBits));
        Random random = new Random(1);
        for (int i = 0; i < 2000; i++) {
            char[] text = token.toCharArray();
            int at = random.nextInt(text.length);
            text[at] = (char) ((text[at] + 1 + random.nextInt(255)) % 256);
            assertThrows(IllegalArgumentException.class, () -> resume(store, new String(text)));
            assertThrows(IllegalArgumentException.class, () -> resume(store, token.substring(0, at)));
        }
    }
}
