package io.stave;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.support.Background;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** On real files. The simulation checks the directory's size after every file operation. */
class DiskLimitTest {

    private static final long LIMIT = 8 << 20;
    private static final byte[] VALUE = new byte[1000];
    private static final Options UNLIMITED =
            Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());
    private static final Options LIMITED = UNLIMITED.maxDiskBytes(LIMIT);

    @TempDir
    Path directory;

    @TempDir
    Path elsewhere;

    @Test
    void putsUseMostOfTheLimitAndDeletesFreeItAgain() throws IOException {
        int keys;
        try (Stave store = Stave.open(directory, LIMITED)) {
            keys = fill(store);
            // A seal that was still running may return some space.
            Background.await(() -> store.stats().segments().stream()
                            .filter(segment -> segment.state() == SegmentStats.State.ACTIVE && segment.liveBytes() > 0)
                            .count()
                    <= 1);
            keys += fill(store);
            assertTrue(keys * VALUE.length > LIMIT * 3 / 4, keys + " keys");
            StoreFullException full = assertThrows(StoreFullException.class, () -> store.put(key(-1), new byte[9000]));
            assertTrue(full.getMessage().contains("Options.maxDiskBytes is " + LIMIT), full.getMessage());
            assertFalse(store.health().diskHeadroom());
        }
        assertBelow(LIMIT);
        assertFalse(Files.exists(directory.resolve("RESERVE")));
        try (Stave store = Stave.open(directory, LIMITED)) {
            deleteEverySecondKey(store, keys);
            assertTrue(fill(store) > keys / 3);
        }
        assertBelow(LIMIT);
    }

    @Test
    void storeAboveItsLimitOpensAndShrinks() throws IOException {
        int keys = (int) (LIMIT * 3 / 2 / VALUE.length);
        try (Stave store = Stave.open(directory, UNLIMITED)) {
            for (int i = 0; i < keys; i++) {
                store.put(key(i), VALUE);
            }
        }
        try (Stave store = Stave.open(directory, LIMITED)) {
            assertThrows(StoreFullException.class, () -> store.put(key(-1), VALUE));
            deleteEverySecondKey(store, keys);
            assertEquals(keys / 2, store.stats().keys());
            assertTrue(fill(store) > 0);
        }
        assertBelow(LIMIT);
    }

    /** A merge of dead segments copies nothing, but needs room for a MANIFEST. */
    @ParameterizedTest
    @ValueSource(ints = {4, 5, 6})
    void storeJustBelowANewLimitCanMerge(int blocksAboveItsFiles) throws IOException {
        Options options = UNLIMITED.segmentLength(64 << 10).mergePolicy(MergePolicy.manual());
        try (Stave store = Stave.open(directory, options)) {
            for (int i = 0; i < LIMIT * 3 / 2 / VALUE.length; i++) {
                store.put(key(0), VALUE);
            }
        }
        long blocks = blocksAboveItsFiles;
        for (Path file : list(directory)) {
            blocks += (Files.size(file) + 4095) / 4096;
        }
        try (Stave store = Stave.open(directory, options.maxDiskBytes(blocks * 4096))) {
            assertTrue(store.merge().bytesReclaimed() > LIMIT);
        }
    }

    @Test
    void checkpointIsLinkedAndDoesNotKeepTheStoreFull() throws IOException {
        Path checkpoint = elsewhere.resolve("checkpoint");
        try (Stave store = Stave.open(directory, LIMITED)) {
            int keys = fill(store);
            store.checkpoint(checkpoint);
            Path segment = list(checkpoint).stream()
                    .filter(file -> file.toString().endsWith(".seg"))
                    .findFirst()
                    .orElseThrow();
            assertTrue(Files.isSameFile(segment, directory.resolve(segment.getFileName())));
            deleteEverySecondKey(store, keys);
            assertTrue(fill(store) > keys / 3);
        }
    }

    @Test
    void blobsCount() throws IOException {
        byte[] blob = new byte[(int) LIMIT / 2];
        try (Stave store = Stave.open(directory, LIMITED.blobThreshold(1 << 16))) {
            store.put(key(0), new ByteArrayInputStream(blob));
            assertThrows(StoreFullException.class, () -> store.put(key(1), new ByteArrayInputStream(blob)));
            assertArrayEquals(blob, store.get(key(0)));
            for (int i = 0; i < 5; i++) {
                store.delete(key(0));
                store.put(key(0), blob);
            }
            assertTrue(fill(store) > 1000);
        }
        assertBelow(LIMIT);
    }

    @Test
    void refusalNamesTheSnapshotThatHoldsTheSpace() {
        try (Stave store = Stave.open(directory, LIMITED)) {
            int keys = fill(store);
            Snapshot snapshot = store.snapshot();
            StoreFullException full = assertThrows(StoreFullException.class, () -> deleteEverySecondKey(store, keys));
            assertTrue(full.getMessage().contains("If a snapshot or a transaction is open"), full.getMessage());
            snapshot.close();
            deleteEverySecondKey(store, keys);
        }
    }

    /** Adds keys from 0 on until a put is refused, and returns how many. */
    private static int fill(Stave store) {
        int added = 0;
        try {
            for (int i = 0; i < 2 * LIMIT / VALUE.length; i++) {
                if (store.get(key(i)) == null) {
                    store.put(key(i), VALUE);
                    added++;
                }
            }
        } catch (StoreFullException e) {
            return added;
        }
        throw new AssertionError("no put was refused");
    }

    private static void deleteEverySecondKey(Stave store, int keys) {
        for (int i = 0; i < keys; i += 2) {
            try {
                store.delete(key(i));
            } catch (StoreFullException e) {
                store.merge();
                store.delete(key(i));
            }
        }
        store.merge();
    }

    private void assertBelow(long limit) throws IOException {
        long length = 0;
        for (Path file : list(directory)) {
            length += Files.size(file);
        }
        assertTrue(length <= limit, length + " bytes");
    }

    private static List<Path> list(Path parent) throws IOException {
        try (Stream<Path> files = Files.list(parent)) {
            return files.sorted().toList();
        }
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(4).putInt(number).array();
    }
}
