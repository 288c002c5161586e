package io.stave.engine.segments;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.model.SimulatedProcess;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(QuietLog.class)
class SegmentHintTest {
    private static final int KEYS = 40;
    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).durability(Durability.OS).mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();

    @BeforeEach
    void createStore() throws IOException {
        try (Stave store = open()) {
            for (int i = 0; i < KEYS; i++) {
                store.put(key(i), new byte[500]);
            }
        }
    }

    @Test
    void snapshotsReuseTheIndexesAndBlocksOfTheStore() throws IOException {
        GateDirectory directory = new GateDirectory(disk);
        try (Stave store = Engine.open(directory, OPTIONS, INLINE)) {
            assertEquals(KEYS, count(store.range(null, null).keys()));
            List<String> accessed = new ArrayList<>();
            directory.rule((operation, name, position, length) -> accessed.add(name));
            for (int i = 0; i < 2; i++) {
                try (Snapshot snapshot = store.snapshot()) {
                    assertEquals(KEYS, count(snapshot.range(null, null).keys()));
                }
            }
            assertEquals(List.of(), hints(accessed));
        }
        assertEquals(List.of(), disk.leaks());
    }

    @Test
    void hintOfAMergedSegmentIsClosedWithItsLastSnapshot() throws IOException {
        try (Stave store = open()) {
            assertEquals(KEYS, count(store.range(null, null).keys()));
            try (Snapshot snapshot = store.snapshot()) {
                for (int i = 0; i < KEYS; i++) {
                    store.delete(key(i));
                }
                store.merge();
                assertEquals(KEYS, count(snapshot.range(null, null).keys()));
                assertNotEquals(List.of(), hints(disk.leaks()));
            }
            assertEquals(List.of(), hints(disk.leaks()));
        }
    }

    @Test
    void scanOfAReadOnlyStoreContinuesAcrossAFullRefresh() throws IOException {
        saveImage();
        try (Stave writer = open();
                ReadOnlyStave reader = ReadOnlyEngine.open(new SimulatedProcess(disk), OPTIONS, INLINE)) {
            Range.Cursor<byte[]> keys = reader.range(null, null).keys();
            assertArrayEquals(key(0), keys.next());
            writer.delete(key(1));
            writer.merge();
            assertTrue(reader.refresh());
            assertEquals(KEYS - 2, count(keys));
            assertEquals(KEYS - 1, count(reader.range(null, null).keys()));
        }
        assertEquals(List.of(), hints(disk.leaks()));
    }

    @Test
    void filterOfAnotherSecretHidesNoKeyAndIsRebuilt() throws IOException {
        saveImage(); // so that the open reads no hint
        byte[] intact = disk.content(HintFile.name(1));
        useForeignHint();
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            assertTrue(store.contains(key(0)));
            assertEquals(KEYS, store.stats().keys());
            assertEquals(0, store.recoveryReport().segmentsFromHints());
            assertArrayEquals(intact, disk.content(HintFile.name(1)));
        }
    }

    @Test
    void filterOfAnotherSecretResurrectsNoKey() throws IOException {
        try (Stave store = open()) {
            store.delete(key(0));
        }
        try (Stave store = open()) {
            useForeignHint();
            store.merge(store.stats().segments().stream()
                    .map(SegmentStats::id)
                    .filter(id -> id != 1)
                    .toList());
        }
        try (Stave store = open()) {
            assertFalse(store.contains(key(0)));
        }
    }

    private void saveImage() throws IOException {
        try (Stave store = open()) {
            StoreInternals.saveImage(store);
        }
    }

    private void useForeignHint() throws IOException {
        new HintBuilder(disk, new KeyHash(1, 2))
                .build(ManifestFile.read(disk).segments().get(0));
    }

    private Stave open() throws IOException {
        return Engine.open(new SimulatedProcess(disk), OPTIONS, INLINE);
    }

    private static List<String> hints(List<String> names) {
        return names.stream().filter(name -> name.contains(HintFile.SUFFIX)).toList();
    }

    private static byte[] key(int i) {
        return new byte[] {(byte) i};
    }

    private static int count(Range.Cursor<byte[]> keys) {
        try (keys) {
            int count = 0;
            for (; keys.hasNext(); keys.next()) {
                count++;
            }
            return count;
        }
    }
}
