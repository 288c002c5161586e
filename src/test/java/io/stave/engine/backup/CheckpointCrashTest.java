package io.stave.engine.backup;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CorruptionException;
import io.stave.TestDepth;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.CrashStates;
import io.stave.engine.io.Replay;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.CheckpointMarkers;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Crashes the checkpoint target at every file operation. Either the old or the new checkpoint must remain, and the next
 * attempt must succeed.
 */
@Tag("proof")
class CheckpointCrashTest extends CheckpointStores {

    private static final int RANDOM = 4;

    /** Stride between the crash states that are tried. */
    private static final int STEP = TestDepth.of(13, 1, 1);

    /** One in this many tried states is followed by another checkpoint. */
    private static final int AGAIN = 5;

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void firstCheckpointIsAtomic(boolean verify) throws IOException {
        write(0, 8);
        for (boolean links : new boolean[] {true, false}) {
            SimulatedDirectory target = target(links).keepHistory();
            StoreInternals.checkpointAsync(
                            store, target, CheckpointOptions.defaults().verify(verify))
                    .join();
            Map<String, String> content = content(store);
            int states = 0;
            for (Replay replay = target.replay(); ; replay.step()) {
                for (CrashState state : CrashStates.of(replay.unsynced(), RANDOM, replay.point())) {
                    if (states++ % STEP != 0) {
                        continue;
                    }
                    SimulatedDirectory after = replay.afterCrash(state);
                    String crashCase = replay.point() + " " + state;
                    if (after.list().contains(ManifestFile.NAME)) {
                        assertEquals(content, content(after), crashCase);
                    } else if (segments(after) > 0) {
                        assertThrows(CorruptionException.class, () -> open(copyOf(after)), crashCase);
                    }
                    if (states / STEP % AGAIN == 0) {
                        checkpoint(after);
                        assertEquals(content, content(after), crashCase);
                    }
                }
                if (!replay.hasNext()) {
                    break;
                }
            }
            assertTrue(states > 300, states + " states");
        }
    }

    @Tag("long")
    @Test
    void previousCheckpointSurvivesUntilNextIsComplete() throws IOException {
        write(0, 8);
        for (boolean links : new boolean[] {true, false}) {
            SimulatedDirectory first = target(links);
            checkpoint(first);
            Map<String, String> before = content(store);
            write(0, 6);
            store.merge();
            write(20, 4);
            SimulatedDirectory target = copyOf(first);
            if (!links) {
                target.refuseLinks();
            }
            target.keepHistory();
            checkpoint(target);
            Map<String, String> now = content(store);
            int states = 0;
            int[] found = new int[2];
            for (Replay replay = target.replay(); ; replay.step()) {
                for (CrashState state : CrashStates.of(replay.unsynced(), RANDOM, replay.point())) {
                    if (states++ % STEP != 0) {
                        continue;
                    }
                    SimulatedDirectory after = replay.afterCrash(state);
                    String crashCase = replay.point() + " " + state;
                    Map<String, String> content = content(after);
                    assertTrue(content.equals(before) || content.equals(now), crashCase);
                    found[content.equals(before) ? 0 : 1]++;
                    assertSurvivesLossOfManifest(copyOf(after), List.of(before, now), crashCase);
                    if ((found[0] + found[1]) % AGAIN == 0) {
                        checkpoint(after);
                        assertEquals(now, content(after), crashCase);
                    }
                }
                if (!replay.hasNext()) {
                    break;
                }
            }
            assertTrue(found[0] > 100 / STEP && found[1] > 10 / STEP, found[0] + " before, " + found[1] + " after");
        }
    }

    private static void assertSurvivesLossOfManifest(
            SimulatedDirectory crashed, List<Map<String, String>> expected, String crashCase) throws IOException {
        crashed.delete(ManifestFile.NAME);
        assertFalse(CheckpointMarkers.isReplaceable(crashed), crashCase);
        if (crashed.exists(StoreFiles.CHECKPOINT_UPDATE)) {
            copyMarkerToManifest(crashed);
            assertTrue(expected.contains(content(crashed)), crashCase);
        }
    }

    private static SimulatedDirectory target(boolean links) {
        SimulatedDirectory target = new SimulatedDirectory();
        if (!links) {
            target.refuseLinks();
        }
        return target;
    }
}
