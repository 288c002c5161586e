package io.stave.released;

import static io.stave.released.SampleStore.LAST;
import static io.stave.released.SampleStore.WRITTEN;
import static io.stave.released.SampleStore.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Codec;
import io.stave.DurableQueue;
import io.stave.Entry;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.TypedEntry;
import io.stave.TypedReader;
import io.stave.engine.repair.Repair;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.support.QuietLog;
import io.stave.released.SampleStore.Write;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the {@link SampleStore} of every release, as left by a clean close and by a killed process. */
@ParameterizedClass(name = "{0} {1}")
@MethodSource("archives")
@ExtendWith(QuietLog.class)
class ReleasedStoresTest {

    /** Some keys have expired by now, and others have not. */
    private static final Instant NOW = WRITTEN.plus(Duration.ofDays(2));

    private final SampleStore sample;
    private final String end;

    @TempDir
    Path directory;

    ReleasedStoresTest(String release, String end) {
        this.sample = new SampleStore(release);
        this.end = end;
    }

    static Stream<Arguments> archives() throws IOException {
        return Archives.releases().stream()
                .flatMap(release -> Stream.of(Arguments.of(release, "closed"), Arguments.of(release, "killed")));
    }

    @BeforeEach
    void unpack() throws IOException {
        Archives.unpack(sample.release() + "/store-" + end + ".zip", directory);
    }

    @Test
    void storeIsReadableWritableAndMergeable() throws IOException {
        List<Path> segments = files(".seg");
        assertTrue(anyIsCompressedWithDictionary(segments));
        assertFalse(files(".blob").isEmpty());
        assertEquals(sample.since("0.8.0") && end.equals("closed"), Files.exists(directory.resolve("SUMMARY")));
        SortedMap<String, Write> expected = SampleStore.contents(NOW);
        assertTrue(expected.size() < SampleStore.contents(WRITTEN).size(), "some keys have expired");
        try (ReadOnlyStave reader = Stave.openReadOnly(directory, SampleStore.options(WRITTEN))) {
            assertHolds(SampleStore.contents(WRITTEN), reader);
        }

        try (Stave store = Stave.open(directory, SampleStore.options(NOW))) {
            assertHolds(expected, store);
            assertArrayEquals(bytes(sample.release()), store.get(bytes(LAST)));
            RecoveryReport recovery = store.recoveryReport();
            assertEquals(end.equals("closed"), recovery.clean());
            assertEquals(List.of(), recovery.hintsRejected());
            assertEquals(sample.since("0.5.0"), recovery.keydirRestored(), "the keydir image was used");
            assertNull(recovery.keydirRejected());

            for (int i = 0; i < SampleStore.KEYS; i += 3) {
                Write write = new Write(SampleStore.key(i), bytes("new " + i), null);
                store.put(bytes(write.key()), write.value());
                expected.put(write.key(), write);
            }
            assertTrue(store.merge().bytesReclaimed() > 0);
            assertHolds(expected, store);
        }

        assertEquals(List.of(), segments.stream().filter(Files::exists).toList(), "segments that were not merged");
        try (Stave store = Stave.open(directory, SampleStore.options(NOW))) {
            assertHolds(expected, store);
        }
    }

    /** The sample of a release without queues has an empty one. */
    @Test
    void queueContinuesAfterItsElements() {
        List<String> expected = new ArrayList<>(sample.since("0.10.0") ? SampleStore.QUEUED : List.of());
        expected.add("added");
        try (Stave store = Stave.open(directory, SampleStore.options(NOW))) {
            DurableQueue<String> queue = SampleStore.queue(store);
            queue.add("added");
            assertEquals(
                    expected,
                    Stream.generate(queue::poll).takeWhile(Objects::nonNull).toList());
        }
    }

    @Test
    void lostManifestCanBeRebuilt() throws IOException {
        assertEquals(sample.since("0.5.0"), Files.exists(directory.resolve("MERGED")));
        Files.delete(directory.resolve("MANIFEST"));

        RepairPlan plan = Repair.run(directory, ignored -> {});

        assertEquals(List.of(), plan.damages());
        // A repair warns if MERGED is missing, unusable or out of date.
        List<String> warnings = plan.rebuild().warnings();
        assertEquals(sample.since("0.5.0"), warnings.isEmpty(), warnings::toString);
        try (Stave store = Stave.open(directory, SampleStore.options(NOW))) {
            assertHolds(SampleStore.contents(NOW), store);
        }
    }

    private void assertHolds(SortedMap<String, Write> expected, StaveReader store) {
        expected.forEach((key, write) -> {
            Entry entry = store.getEntry(bytes(key));
            assertNotNull(entry, key);
            assertArrayEquals(write.value(), entry.value(), key);
            assertEquals(write.expiry(), entry.expiry(), key);
        });
        for (int i = 0; i < SampleStore.KEYS; i++) {
            String key = SampleStore.key(i);
            assertEquals(expected.containsKey(key), store.contains(bytes(key)), key);
        }
        List<String> scanned = new ArrayList<>();
        try (Range.Cursor<byte[]> keys = store.prefix(bytes(SampleStore.PREFIX)).keys()) {
            keys.forEach(key -> scanned.add(new String(key, UTF_8)));
        }
        assertEquals(List.copyOf(expected.keySet()), scanned);
        SampleTuples.of(sample).forEach(tuples -> assertHolds(tuples, store));
        if (sample.since("0.8.0")) {
            TypedReader<Integer, String> numbers = store.space("dropped").typed(Codec.INTEGER, Codec.STRING);
            assertEquals(
                    IntStream.range(SampleStore.FIRST_NUMBER, SampleStore.END_OF_NUMBERS)
                            .boxed()
                            .toList(),
                    numbers.range(null, null).first(1000).stream()
                            .map(TypedEntry::key)
                            .toList());
            assertEquals(
                    SampleStore.END_OF_NUMBERS - SampleStore.FIRST_NUMBER,
                    numbers.range(null, null).count());
        }
    }

    /** Lookups test the encoding of the keys; the scan tests their decoding and order. */
    private static <K> void assertHolds(SampleTuples<K> tuples, StaveReader store) {
        TypedReader<K, Integer> typed = store.space(tuples.space()).typed(tuples.codec(), Codec.INTEGER);
        tuples.keys().forEach(key -> assertEquals(tuples.keys().indexOf(key), typed.get(key), key::toString));
        assertEquals(
                tuples.keys(),
                typed.range(null, null).first(100).stream().map(TypedEntry::key).toList());
    }

    private List<Path> files(String suffix) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().endsWith(suffix)).toList();
        }
    }

    /** Decodes the bytes as FORMAT.md describes them, independently of the code under test. */
    private static boolean anyIsCompressedWithDictionary(List<Path> segments) throws IOException {
        int firstRecord = 64;
        byte dictionaryKind = 6;
        for (Path segment : segments) {
            ByteBuffer file = ByteBuffer.wrap(Files.readAllBytes(segment)).order(ByteOrder.LITTLE_ENDIAN);
            int valueLength = file.getInt(firstRecord + 4);
            if (file.get(firstRecord + 18) == dictionaryKind && valueLength > 0) {
                return true;
            }
        }
        return false;
    }
}
