package io.stave;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.DynamicContainer.dynamicContainer;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import com.google.common.collect.testing.ConcurrentMapTestSuiteBuilder;
import com.google.common.collect.testing.ConcurrentNavigableMapTestSuiteBuilder;
import com.google.common.collect.testing.NavigableSetTestSuiteBuilder;
import com.google.common.collect.testing.TestStringMapGenerator;
import com.google.common.collect.testing.TestStringSortedMapGenerator;
import com.google.common.collect.testing.TestStringSortedSetGenerator;
import com.google.common.collect.testing.features.CollectionFeature;
import com.google.common.collect.testing.features.CollectionSize;
import com.google.common.collect.testing.features.MapFeature;
import com.google.common.collect.testing.features.SetFeature;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Random;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import junit.framework.TestCase;
import junit.framework.TestFailure;
import junit.framework.TestResult;
import junit.framework.TestSuite;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.DynamicNode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/** The map and set views, mostly by Guava's test suites. */
class TypedMapTest {

    private static final int MAPS_PER_STORE = 500;

    /** The newest first. A test may still use the second. */
    private static final Deque<Stave> STORES = new ArrayDeque<>();

    @TempDir
    static Path directory;

    private static int maps;

    @AfterAll
    static void close() {
        STORES.forEach(Stave::close);
    }

    @TestFactory
    Stream<DynamicNode> mapViewPassesGuavaConcurrentMapSuite() {
        return nodes(ConcurrentMapTestSuiteBuilder.using(new Maps())
                .named("map")
                .withFeatures(
                        MapFeature.GENERAL_PURPOSE,
                        CollectionFeature.KNOWN_ORDER,
                        CollectionFeature.SUPPORTS_ITERATOR_REMOVE,
                        CollectionSize.ANY)
                .createTestSuite());
    }

    @Test
    @Tag("long")
    void navigableMapPassesGuavaSuite() {
        assertPasses(ConcurrentNavigableMapTestSuiteBuilder.using(new TestStringSortedMapGenerator() {
                    @Override
                    protected SortedMap<String, String> create(Map.Entry<String, String>[] entries) {
                        SortedMap<String, String> map =
                                newSpace().typed(Codec.STRING, Codec.STRING).asNavigableMap();
                        Arrays.stream(entries).forEach(entry -> map.put(entry.getKey(), entry.getValue()));
                        return map;
                    }
                })
                .named("navigable map")
                .withFeatures(
                        MapFeature.GENERAL_PURPOSE,
                        CollectionFeature.KNOWN_ORDER,
                        CollectionFeature.SUPPORTS_ITERATOR_REMOVE,
                        CollectionSize.ANY)
                .createTestSuite());
    }

    @Test
    @Tag("long")
    void setPassesGuavaSuite() {
        assertPasses(NavigableSetTestSuiteBuilder.using(new TestStringSortedSetGenerator() {
                    @Override
                    protected SortedSet<String> create(String[] elements) {
                        SortedSet<String> set = newSpace().asSet(Codec.STRING);
                        set.addAll(Arrays.asList(elements));
                        return set;
                    }
                })
                .named("set")
                .withFeatures(SetFeature.GENERAL_PURPOSE, CollectionFeature.KNOWN_ORDER, CollectionSize.ANY)
                .createTestSuite());
    }

    /** Reports a suite as one test, since it has tens of thousands. */
    private static void assertPasses(TestSuite suite) {
        TestResult result = new TestResult();
        suite.run(result);
        assertTrue(result.runCount() > 1000);
        assertEquals(
                List.of(),
                Stream.concat(Collections.list(result.errors()).stream(), Collections.list(result.failures()).stream())
                        .limit(5)
                        .map(TestFailure::toString)
                        .toList());
    }

    private static KeySpace newSpace() {
        if (maps % MAPS_PER_STORE == 0) {
            STORES.push(Stave.openTemporary(directory, Options.defaults().durability(Durability.OS)));
        }
        if (STORES.size() > 2) {
            STORES.removeLast().close();
        }
        return STORES.element().space("map" + maps++);
    }

    @Test
    void boundsOfSubmapsAreCheckedAsByTheJdk() {
        NavigableMap<Integer, Integer> ours =
                newSpace().typed(Codec.INTEGER, Codec.INTEGER).asNavigableMap();
        IntStream.range(0, 6).forEach(key -> ours.put(key, key));
        Random random = new Random(1);
        for (int i = 0; i < 2000; i++) {
            NavigableMap<Integer, Integer> actual = ours;
            NavigableMap<Integer, Integer> expected = new ConcurrentSkipListMap<>(Map.copyOf(ours));
            while (expected != null && !expected.isEmpty()) {
                UnaryOperator<NavigableMap<Integer, Integer>> view = randomView(random);
                expected = viewOrNull(view, expected);
                actual = viewOrNull(view, actual);
                assertEquals(String.valueOf(expected), String.valueOf(actual));
            }
        }
    }

    private static UnaryOperator<NavigableMap<Integer, Integer>> randomView(Random random) {
        int key = random.nextInt(6);
        int other = random.nextInt(6);
        boolean inclusive = random.nextBoolean();
        boolean otherInclusive = random.nextBoolean();
        return switch (random.nextInt(4)) {
            case 0 -> NavigableMap::descendingMap;
            case 1 -> map -> map.headMap(key, inclusive);
            case 2 -> map -> map.tailMap(key, inclusive);
            default -> map -> map.subMap(key, inclusive, other, otherInclusive);
        };
    }

    private static <M> M viewOrNull(UnaryOperator<M> view, M map) {
        try {
            return view.apply(map);
        } catch (IllegalArgumentException e) {
            return null;
        }
    }

    @Test
    void submapHidesAndProtectsOtherKeys() {
        NavigableMap<Integer, Integer> map =
                newSpace().typed(Codec.INTEGER, Codec.INTEGER).asNavigableMap();
        map.putAll(Map.of(-1, 0, 1, 0));
        NavigableMap<Integer, Integer> positive = map.tailMap(0, true);
        assertThrows(IllegalArgumentException.class, () -> positive.put(-1, 1));
        assertNull(positive.get(-1));
        assertNull(positive.remove(-1));
        assertFalse(positive.remove(-1, 0));
        assertFalse(positive.keySet().remove(-1));
        positive.clear();
        assertEquals(Map.of(-1, 0), map);
    }

    @Test
    void concurrentPollsReturnEachEntryOnce() throws Exception {
        NavigableSet<Integer> set = newSpace().asSet(Codec.INTEGER);
        List<Integer> all = IntStream.range(0, 3000).boxed().toList();
        set.addAll(all);
        Callable<List<Integer>> drain = () ->
                Stream.generate(set::pollFirst).takeWhile(Objects::nonNull).toList();
        ExecutorService threads = Executors.newFixedThreadPool(4);
        List<Integer> polled = new ArrayList<>();
        try {
            for (Future<List<Integer>> each : threads.invokeAll(Collections.nCopies(4, drain))) {
                polled.addAll(each.get());
            }
        } finally {
            threads.shutdown();
        }
        assertEquals(all, polled.stream().sorted().toList());
    }

    @Test
    void entryThatCannotBeDecodedIsNotPolled() {
        KeySpace space = newSpace();
        space.typed(Codec.STRING, Codec.STRING).put("key", "not a long");
        assertThrows(
                IllegalArgumentException.class,
                space.typed(Codec.STRING, Codec.LONG).asNavigableMap()::pollFirstEntry);
        assertEquals(1, space.size());
    }

    @Test
    void valuesWithoutEqualsMatchByTheirEncoding() {
        Codec<StringBuilder> builders = Codec.mapped(StringBuilder::new, StringBuilder::toString, Codec.STRING);
        Map<String, StringBuilder> map =
                newSpace().typed(Codec.STRING, builders).asMap();
        map.put("key", new StringBuilder("old"));
        assertFalse(map.replace("key", new StringBuilder("other"), new StringBuilder("new")));
        assertTrue(map.replace("key", map.get("key"), new StringBuilder("new")));
        assertTrue(map.containsValue(new StringBuilder("new")));
        assertFalse(map.remove("key", 1));
        assertTrue(map.remove("key", map.get("key")));
    }

    private static Stream<DynamicNode> nodes(TestSuite suite) {
        return Collections.list(suite.tests()).stream()
                .map(test -> test instanceof TestSuite inner
                        ? dynamicContainer(inner.getName(), nodes(inner))
                        : dynamicTest(test.toString(), ((TestCase) test)::runBare));
    }

    /** Creates each map in its own key space. */
    private static final class Maps extends TestStringMapGenerator {
        @Override
        protected Map<String, String> create(Map.Entry<String, String>[] entries) {
            Map<String, String> map =
                    newSpace().typed(Codec.STRING, Codec.STRING).asMap();
            for (Map.Entry<String, String> entry : entries) {
                map.put(entry.getKey(), entry.getValue());
            }
            return map;
        }

        @Override
        public Iterable<Map.Entry<String, String>> order(List<Map.Entry<String, String>> entries) {
            return entries.stream().sorted(Map.Entry.comparingByKey()).toList();
        }
    }
}
