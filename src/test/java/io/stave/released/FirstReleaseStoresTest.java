package io.stave.released;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.BlobUpload;
import io.stave.Options;
import io.stave.PendingUpload;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.engine.repair.Repair;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the stores of release 0.1, which predate the {@link SampleStore}. {@code v1-clean} was closed cleanly;
 * {@code v1-killed} was left by a killed process. The archives must never change.
 */
class FirstReleaseStoresTest {

    @TempDir
    Path directory;

    @ParameterizedTest
    @ValueSource(strings = {"v1-clean", "v1-killed"})
    void storeWrittenByAnEarlierReleaseIsReadableAndWritable(String name) throws IOException {
        unpack(name);
        Map<String, byte[]> expected = released();

        try (ReadOnlyStave reader = Stave.openReadOnly(directory)) {
            // A reader sees only what is known to be synced, so the last write of a killed process appears only after
            // the next open for writing.
            Map<String, byte[]> forced = new TreeMap<>(expected);
            if (reader.get(bytes("last")) == null && name.equals("v1-killed")) {
                forced.remove("last");
            }
            assertHolds(forced, reader);
        }
        // With the default lifetime, the stored upload would have expired a week after the files were made.
        Options keepUploads = Options.defaults().uploadLifetime(ChronoUnit.MILLENNIA.getDuration());
        try (Stave store = Stave.open(directory, keepUploads)) {
            assertHolds(expected, store);
            finishUpload(store, expected);
            assertHolds(expected, store);
            replaceEveryThird(store, expected);
            assertTrue(store.merge().bytesReclaimed() > 0);
            assertHolds(expected, store);
        }
        try (ReadOnlyStave reader = Stave.openReadOnly(directory)) {
            assertHolds(expected, reader);
        }
        try (Stave store = Stave.open(directory)) {
            assertHolds(expected, store);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"v1-clean", "v1-killed"})
    void manifestOfAnEarlierReleaseCanBeRebuilt(String name) throws IOException {
        unpack(name);
        Files.delete(directory.resolve("MANIFEST"));
        assertEquals(List.of(), Repair.run(directory, plan -> {}).damages());
        Map<String, byte[]> expected = released();
        try (Stave store =
                Stave.open(directory, Options.defaults().uploadLifetime(ChronoUnit.MILLENNIA.getDuration()))) {
            finishUpload(store, expected);
            assertHolds(expected, store);
        }
    }

    /** Returns the contents of both stores. */
    private static Map<String, byte[]> released() {
        Map<String, byte[]> values = new TreeMap<>();
        for (int i = 0; i < 2_100; i++) {
            if (i % 7 != 0 || i >= 2_000) {
                byte[] value = new byte[i % 97 == 0 ? 9_000 : i % 300];
                int generation = i % 3 == 0 && i < 2_000 ? 1 : 0;
                new Random(31L * i + generation).nextBytes(value);
                values.put("key-" + i, value);
            }
        }
        values.put("last", bytes("written"));
        return values;
    }

    private static void assertHolds(Map<String, byte[]> expected, StaveReader store) {
        expected.forEach((key, value) -> assertArrayEquals(value, store.get(bytes(key)), key));
        for (int i = 0; i < 2_110; i++) {
            if (!expected.containsKey("key-" + i)) {
                assertNull(store.get(bytes("key-" + i)), "deleted or expired: key-" + i);
            }
        }
        if (store instanceof Stave writable) {
            Set<String> keys = new TreeSet<>();
            try (Snapshot snapshot = writable.snapshot();
                    Snapshot.Cursor<byte[]> cursor = snapshot.keysInDiskOrder()) {
                cursor.forEachRemaining(key -> keys.add(new String(key, UTF_8)));
            }
            assertEquals(expected.keySet(), keys);
        }
    }

    private static void finishUpload(Stave store, Map<String, byte[]> expected) {
        PendingUpload pending = store.uploads().get(0);
        assertArrayEquals(bytes("upload"), pending.key());
        try (BlobUpload upload = store.resumeUpload(pending.id())) {
            assertEquals(Set.of(0), upload.chunks());
            upload.write(1, ByteBuffer.wrap(bytes("the rest")));
            long unused = upload.commit();
        }
        byte[] whole = new byte[4_096 + 8];
        System.arraycopy(bytes("the rest"), 0, whole, 4_096, 8);
        expected.put("upload", whole);
    }

    /** Leaves garbage in every segment, so that a merge rewrites the released version's files. */
    private static void replaceEveryThird(Stave store, Map<String, byte[]> expected) {
        Batch batch = new Batch();
        for (int i = 1; i < 2_000; i += 3) {
            if (expected.replace("key-" + i, bytes("new " + i)) != null) {
                batch.put(bytes("key-" + i), bytes("new " + i));
            }
        }
        assertTrue(store.apply(batch).applied());
    }

    private void unpack(String name) throws IOException {
        Archives.unpack(name + ".zip", directory);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
