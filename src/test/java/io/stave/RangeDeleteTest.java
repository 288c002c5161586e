package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests range and prefix deletes. */
class RangeDeleteTest {

    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static List<String> keys(StaveReader store) {
        try (Range.Cursor<byte[]> keys = store.range(null, null).keys()) {
            return keys.stream().map(key -> new String(key, UTF_8)).toList();
        }
    }

    private static void put(Stave store, String... keys) {
        Batch puts = new Batch();
        for (String key : keys) {
            puts.put(bytes(key), bytes("value"));
        }
        store.apply(puts);
    }

    @Test
    void rangeDeleteRemovesOnlyKeysWithinTheBounds() {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            put(store, "a", "b", "b/1", "b/2", "c", "d");

            assertEquals(2, store.deletePrefix(bytes("b/")));
            assertEquals(List.of("a", "b", "c", "d"), keys(store));
            assertEquals(0, store.deletePrefix(bytes("b/")));
            assertEquals(0, store.deleteRange(bytes("c"), bytes("b")));
            assertEquals(2, store.deleteRange(bytes("b"), bytes("d")));
            assertEquals(List.of("a", "d"), keys(store));
            assertEquals(1, store.deleteRange(bytes("b"), null));
            assertEquals(1, store.deleteRange(null, null));
            assertEquals(List.of(), keys(store));

            KeySpace space = store.space("space");
            for (String key : List.of("", "a", "b", "bb", "c")) {
                space.put(bytes(key), bytes("value"));
            }
            put(store, "a", "space", "space\u0001");
            assertEquals(2, space.deletePrefix(bytes("b")));
            assertEquals(1, space.deleteRange(bytes("b"), null));
            assertEquals(1, space.deleteRange(null, bytes("a")));
            assertEquals(1, space.deleteRange(null, null));
            assertEquals(List.of("a", "space", "space\u0001"), keys(store));
        }
    }

    /** The deletes span several batches, and only the last one is fsynced. */
    @Test
    void largeRangeDeleteIsDurableAfterOneFsync() {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            Batch puts = new Batch();
            for (int i = 0; i < 10_000; i++) {
                puts.put(bytes("many/" + i), bytes("value"));
            }
            store.apply(puts.put(bytes("other"), bytes("value")));
            long forces = store.stats().commits().forces();

            assertEquals(10_000, store.deletePrefix(bytes("many/")));

            assertEquals(1, store.stats().commits().forces() - forces);
            try (Stave recovered = Engine.open(disk.afterCrash(CrashState.syncedOnly()), OPTIONS, INLINE)) {
                assertEquals(List.of("other"), keys(recovered));
            }
        }
    }

    /** Checking whether a value has expired reads its record. */
    @Test
    void rangeDeleteAlsoRemovesCorruptValues() throws IOException {
        try (Stave store = Engine.open(disk, OPTIONS, INLINE)) {
            put(store, "a");
            store.put(bytes("b"), bytes("damaged"), WriteOptions.defaults().timeToLive(Duration.ofDays(1)));
            put(store, "c");
        }
        SimulatedDirectory closed = disk.afterCrash(CrashState.everything());
        String segment = closed.list().stream()
                .filter(name -> name.endsWith(".seg"))
                .findFirst()
                .orElseThrow();
        byte[] content = closed.content(segment);
        int at = new String(content, ISO_8859_1).indexOf("damaged");
        content[at]++;
        closed.damage(segment, content);
        try (Stave store = Engine.open(closed, OPTIONS, INLINE)) {
            assertThrows(CorruptionException.class, () -> store.get(bytes("b")));

            assertEquals(3, store.deleteRange(null, null));

            assertEquals(List.of(), keys(store));
            put(store, "b");
            assertArrayEquals(bytes("value"), store.get(bytes("b")));
        }
    }
}
