package io.stave.engine.changes;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.engine.Engine;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Tests that a cursor resumes without missing a delete after a crash at any file operation of a delete, merge or close.
 */
@ExtendWith(QuietLog.class)
class ChangesCrashTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());

    /** What was acknowledged before the crash. */
    private static final class Acknowledged {
        private long version;
        private boolean deleted;
    }

    private static void runWorkload(SimulatedDirectory disk, Acknowledged acknowledged) {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            for (int i = 0; i < 8; i++) {
                acknowledged.version = store.put(("key" + i).getBytes(), new byte[900]);
            }
            changesAfter(store, acknowledged.version);
            store.delete("key1".getBytes());
            acknowledged.deleted = true;
            store.merge();
            store.put("key2".getBytes(), new byte[900]);
            store.merge();
        }
        try (Stave again = Engine.open(disk, OPTIONS, INLINE)) {
            again.merge();
        }
    }

    private static List<String> changesAfter(Stave store, long version) {
        List<String> keys = new ArrayList<>();
        try (Changes.Cursor changes = store.changes(new byte[0]).after(version)) {
            for (Change c = changes.next(Duration.ZERO); c != null; c = changes.next(Duration.ZERO)) {
                keys.add((c.deleted() ? "-" : "") + new String(c.key()));
            }
        }
        return keys;
    }

    @Test
    void changeFeedMissesNoDeleteAfterCrashAtAnyOperation() {
        int crashes = 0;
        for (int operation = 1; ; operation++) {
            SimulatedDirectory disk = new SimulatedDirectory();
            disk.dieAt(operation);
            Acknowledged acknowledged = new Acknowledged();
            try {
                runWorkload(disk, acknowledged);
            } catch (StaveException e) {
                // The disk is dead.
            }
            if (!disk.isDead()) {
                break;
            }
            if (acknowledged.deleted) {
                crashes++;
                String where = "operation " + operation;
                states().forEach(state -> checkOutcome(disk.afterCrash(state), acknowledged, where + ", " + state));
            }
        }
        assertTrue(crashes > 50, "the crashes came too early: " + crashes);
    }

    private static Stream<CrashState> states() {
        return Stream.concat(
                Stream.of(CrashState.syncedOnly(), CrashState.everything(), CrashState.namesOnly()),
                IntStream.range(0, 4).mapToObj(CrashState::random));
    }

    private static void checkOutcome(SimulatedDirectory disk, Acknowledged acknowledged, String where) {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            List<String> keys = changesAfter(store, acknowledged.version);
            assertEquals("-key1", keys.isEmpty() ? "nothing" : keys.get(0), where);
        }
    }

    @Test
    void followerOfTheLastWriteMustStartAgainAfterARepair() throws IOException {
        Options keeping = Options.defaults().keepChanges(Duration.ofDays(1));
        SimulatedDirectory files = new SimulatedDirectory();
        String token;
        try (Stave store = Engine.open(new SimulatedProcess(files), keeping, INLINE);
                Changes.Cursor cursor = store.changes(new byte[0]).after(store.put(new byte[] {1}, new byte[500]))) {
            token = cursor.token();
        }
        files.flip(SegmentNames.segment(1), 300);
        assertEquals(
                1, SimulatedRepair.run(files, new SimulatedDirectory()).losses().keys());
        try (Stave store = Engine.open(files, keeping, INLINE)) {
            assertThrows(
                    ChangesLostException.class, () -> store.changes(new byte[0]).resume(token));
        }
    }
}
