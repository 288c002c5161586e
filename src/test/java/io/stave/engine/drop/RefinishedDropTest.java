package io.stave.engine.drop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Stave;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.WritableFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** After a repair, a drop whose tombstones may be lost is finished again, although it had ended. */
class RefinishedDropTest extends RepairedStores {

    private static final String LOST = "a00005";

    /** The drop, the tombstone of {@link #LOST} and the end are in three segments, and the last may be unsealed. */
    private SimulatedDirectory finishedDrop(boolean killed) {
        try (Stave store = open()) {
            fill(store, "a", 400, 1);
        }
        try (Stave store = open(disk, OPTIONS.keepChanges(Duration.ofDays(1)))) {
            store.dropPrefix(bytes("a"));
        }
        try (Stave store = open()) {
            purge(store);
            assertEquals(0, store.stats().unfinishedDrops());
            store.put(bytes("kept"), new byte[1]);
            if (killed) {
                return disk.afterCrash(CrashState.everything());
            }
        }
        return disk;
    }

    private static long damageTombstone(SimulatedDirectory store) throws IOException {
        List<ListedSegment> segments = new ArrayList<>(ManifestFile.read(store).segments());
        segments.removeIf(segment -> !segment.isSealed());
        long newest = 0;
        for (ListedSegment segment : segments) {
            newest = offsetOf(store, segment.id(), LOST) < 0 ? newest : segment.id();
        }
        flip(store, newest, offsetOf(store, newest, LOST));
        return newest;
    }

    private static void assertStaysDropped(SimulatedDirectory store, String... left) {
        try (Stave opened = open(store, OPTIONS)) {
            assertEquals(List.of(left), keys(opened));
            opened.merge();
            assertEquals(0, opened.stats().unfinishedDrops());
        }
        assertEquals(List.of(left), keysAfterOpen(store));
    }

    @ParameterizedTest(name = "end unsealed: {0}, MANIFEST lost: {1}")
    @CsvSource({"false,false", "true,false", "false,true", "true,true"})
    void keyOfALostTombstoneStaysDropped(boolean killed, boolean manifestLost) throws IOException {
        SimulatedDirectory store = finishedDrop(killed);
        loseHint(store, damageTombstone(store));
        assertTrue((manifestLost ? rebuild(store) : repair(store)).changesSegments());
        assertStaysDropped(store, "kept");
    }

    @Test
    void droppedValueDoesNotReplaceALostNewerOne() throws IOException {
        try (Stave store = open()) {
            fill(store, "a", 8, 1);
            store.dropPrefix(bytes("a"));
        }
        try (Stave store = open()) {
            store.put(bytes(LOST), new byte[2]);
            purge(store);
        }
        loseHint(disk, damageTombstone(disk));
        repair(disk);
        assertStaysDropped(disk);
    }

    @Test
    void dropsAreNotFinishedAgainIfTheHintNamesTheLoss() throws IOException {
        try (Stave store = open()) {
            store.dropPrefix(bytes("z"));
            fill(store, "a", 6, 1);
            store.dropPrefix(bytes("a"));
            purge(store);
        }
        damageTombstone(disk);
        repair(disk);
        assertEquals(List.of(), ManifestFile.read(disk).unfinishedDrops());
        assertStaysDropped(disk);
    }

    @Test
    void dropInAMergedSegmentHidesThePutsOfOthers() throws IOException {
        Map<String, byte[]> inputs = new HashMap<>();
        try (Stave store = open()) {
            fill(store, "a", 200, 100);
        }
        try (Stave store = open()) {
            store.dropPrefix(bytes("a"));
            store.put(bytes("kept"), new byte[1]);
        }
        for (String name : disk.list()) {
            if (SegmentNames.parse(name).isPresent() || name.endsWith(HintFile.SUFFIX)) {
                inputs.put(name, disk.content(name));
            }
        }
        try (Stave store = open()) {
            store.merge();
        }
        // As in a copy of the running store, which has the inputs of the merge but not its output.
        for (ListedSegment output : ManifestFile.read(disk).segments()) {
            flip(disk, output.id(), output.length() - 1);
            loseHint(disk, output.id());
        }
        for (Map.Entry<String, byte[]> input : inputs.entrySet()) {
            try (WritableFile file = disk.create(input.getKey())) {
                file.write(ByteBuffer.wrap(input.getValue()), 0);
                file.force();
            }
        }
        assertEquals(
                List.of(),
                repair(disk).unconfirmed().stream()
                        .filter(put -> put.key()[0] == 'a')
                        .toList());
        assertStaysDropped(disk, "kept");
    }
}
