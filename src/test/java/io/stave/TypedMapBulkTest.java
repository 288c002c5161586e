package io.stave;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Silence;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** The bulk methods of a typed map: lost updates, cost, durability and foreign elements. */
class TypedMapBulkTest {

    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Stave store = Engine.open(disk, OPTIONS, INLINE);
    private final Map<String, String> map = mapOf(store);

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static Map<String, String> mapOf(Stave store) {
        return store.typed(Codec.STRING, Codec.STRING).asMap();
    }

    private static Map<String, String> entries(int count) {
        Map<String, String> entries = new HashMap<>();
        for (int i = 0; i < count; i++) {
            entries.put("key " + i, "value " + i % 2);
        }
        return entries;
    }

    @Test
    void bulkRemoveKeepsValueOverwrittenAfterItWasTested() {
        AtomicBoolean race = new AtomicBoolean();
        Codec<String> racing = Codec.of(Codec.STRING::encode, bytes -> {
            if (race.getAndSet(false)) {
                map.put("a", "new");
            }
            return Codec.STRING.decode(bytes);
        });
        Map<String, String> raced = store.typed(Codec.STRING, racing).asMap();
        for (Runnable removal : List.<Runnable>of(
                () -> raced.values().removeIf("old"::equals),
                () -> raced.values().remove("old"),
                () -> raced.values().removeAll(Set.of("old")),
                () -> raced.values().retainAll(Set.of("new")),
                () -> raced.entrySet().removeIf(entry -> entry.getValue().equals("old")),
                () -> raced.entrySet().removeAll(Set.of(Map.entry("a", "old"))),
                () -> raced.entrySet().retainAll(Set.of(Map.entry("a", "new"))),
                () -> raced.replaceAll((key, value) -> value))) {
            map.put("a", "old");
            race.set(true);
            removal.run();
            assertEquals("new", map.get("a"));
        }
    }

    @Test
    void bulkMethodsAreDurableAfterOneFsync() {
        Map<String, String> all = entries(4000);
        all.put("long", "x".repeat(100_000));
        Map<String, String> expected = new HashMap<>();
        for (Consumer<Map<String, String>> change : List.<Consumer<Map<String, String>>>of(
                each -> each.putAll(all),
                each -> each.keySet().removeAll(entries(100).keySet()),
                each -> each.entrySet().removeAll(entries(200).entrySet()),
                each -> each.keySet().retainAll(entries(400).keySet()),
                each -> each.values().removeAll(Set.of("value 0")),
                each -> each.replaceAll((key, value) -> key))) {
            long forces = store.stats().commits().forces();
            change.accept(map);
            change.accept(expected);
            assertEquals(1, store.stats().commits().forces() - forces);
            try (Stave recovered = Engine.open(disk.afterCrash(CrashState.syncedOnly()), OPTIONS, INLINE)) {
                assertEquals(expected, mapOf(recovered));
            }
        }
    }

    @Test
    void bulkMethodsDoNotFsyncWithOsDurability() {
        try (Stave fast = Engine.open(new SimulatedDirectory(), OPTIONS.durability(Durability.OS), INLINE)) {
            long forces = fast.stats().commits().forces();
            mapOf(fast).putAll(entries(10));
            assertTrue(mapOf(fast).keySet().removeAll(entries(10).keySet()));
            assertEquals(forces, fast.stats().commits().forces());
        }
    }

    @Test
    void removeAllLooksUpItsArgumentsInsteadOfScanningTheMap() {
        map.putAll(entries(1000));
        long gets = store.stats().operations().gets();
        assertTrue(map.keySet().removeAll(Set.of("key 1")));
        assertTrue(map.entrySet().removeAll(Set.of(Map.entry("key 2", "value 0"))));
        assertTrue(store.stats().operations().gets() - gets < 10);
    }

    @Test
    void bulkMethodsIgnoreNullWronglyTypedAndInvalidKeys() {
        map.putAll(Map.of("a", "1", "b", "2"));
        List<Object> foreign = Arrays.asList(null, 7, "", "\ud800", "k".repeat(70_000), Map.entry(7, 7), "a");
        assertFalse(map.keySet().containsAll(foreign));
        assertFalse(map.entrySet().removeAll(foreign));
        assertFalse(map.values().removeAll(foreign));
        assertTrue(map.keySet().removeAll(foreign));
        assertEquals(Map.of("b", "2"), map);
    }

    @Test
    void putAllKeepsEntriesWrittenBeforeANullValueFailsIt() {
        Map<String, String> entries = new TreeMap<>(Map.of("a", "1", "c", "3"));
        entries.put("b", null);
        assertThrows(NullPointerException.class, () -> map.putAll(entries));
        assertEquals(Map.of("a", "1"), map);
    }

    @Test
    void removeIfPredicateSeesEarlierRemovals() {
        map.putAll(entries(20));
        map.keySet().removeIf(key -> map.size() > 5);
        assertEquals(5, map.size());
    }
}
