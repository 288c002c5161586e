package io.stave;

import static org.junit.jupiter.api.DynamicContainer.dynamicContainer;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import com.google.common.collect.testing.ConcurrentMapTestSuiteBuilder;
import com.google.common.collect.testing.TestStringMapGenerator;
import com.google.common.collect.testing.features.CollectionFeature;
import com.google.common.collect.testing.features.CollectionSize;
import com.google.common.collect.testing.features.MapFeature;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import junit.framework.TestCase;
import junit.framework.TestSuite;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicNode;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/** Runs Guava's {@code ConcurrentMap} test suite against the map view of a typed store. */
class TypedMapTest {

    private static Stave store;
    private static int maps;

    @BeforeAll
    static void open(@TempDir Path directory) {
        store = Stave.open(directory, Options.defaults().durability(Durability.OS));
    }

    @AfterAll
    static void close() {
        store.close();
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
            Map<String, String> map = store.space("map" + maps++)
                    .typed(Codec.STRING, Codec.STRING)
                    .asMap();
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
