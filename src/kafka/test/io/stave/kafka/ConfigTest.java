package io.stave.kafka;

import static io.stave.kafka.TestTask.bytes;
import static io.stave.kafka.TestTask.key;
import static io.stave.kafka.TestTask.values;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.Durability;
import io.stave.Options;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.state.WindowStore;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** The settings that stores use or refuse. */
class ConfigTest {
    @TempDir
    Path directory;

    /** Also sets the options that would break a store. */
    public static final class Setter implements StaveConfigSetter {
        @Override
        public Options configure(String storeName, Options options, Map<String, Object> config) {
            if (storeName.equals("null")) {
                return null;
            }
            return storeName.equals(config.get("tuned.store"))
                    ? options.durability(Durability.SYNC)
                            .compression(Compression.ZSTD)
                            .clock(InstantSource.system())
                            .createIfMissing(false)
                    : options;
        }
    }

    @Test
    void setterAdjustsEachStoreButNotItsClock() {
        for (Object setter : List.of(Setter.class, Setter.class.getName())) {
            Map<String, Object> settings = Map.of(StaveConfigSetter.CONFIG, setter, "tuned.store", "tuned");
            try (TestTask task = new TestTask(directory, settings)) {
                for (String name : List.of("tuned", "default")) {
                    WindowStore<Bytes, byte[]> store = task.windows(name, 100);
                    Storage storage = ((AbstractStore) store).storage();
                    long before = storage.stats().commits().forces();
                    for (int i = 0; i < 5; i++) {
                        store.put(key("a"), bytes("a"), 0);
                    }
                    assertEquals(name.equals("tuned"), storage.stats().commits().forces() >= before + 5);
                    assertEquals(List.of("a"), values(store.all()));
                }
            }
        }
    }

    @Test
    void storesOfAnApplicationShareOneCache() {
        Map<String, Object> settings =
                Map.of(StoreConfig.CACHE_BYTES, "1048576", StreamsConfig.APPLICATION_ID_CONFIG, "shop");
        Options first = StoreConfig.options("first", settings);
        assertEquals("Kafka Streams shop", first.cacheName());
        assertEquals(first, StoreConfig.options("second", settings));
        try (TestTask task = new TestTask(directory, Map.of(StoreConfig.CACHE_BYTES, 1 << 20))) {
            assertEquals(
                    1 << 20,
                    ((AbstractStore) task.windows("first", 100))
                            .storage()
                            .stats()
                            .cache()
                            .limit());
        }
    }

    static Stream<Arguments> invalidSettings() {
        return Stream.of(
                Arguments.of(StreamsConfig.UPGRADE_FROM_CONFIG, "4.2"),
                Arguments.of(StoreConfig.CACHE_BYTES, "1 GB"),
                Arguments.of(StoreConfig.CACHE_BYTES, 512),
                Arguments.of(StaveConfigSetter.CONFIG, "no.such.Setter"),
                Arguments.of(StaveConfigSetter.CONFIG, String.class),
                Arguments.of(StaveConfigSetter.CONFIG, StaveConfigSetter.class),
                Arguments.of(StaveConfigSetter.CONFIG, Setter.class));
    }

    @ParameterizedTest
    @MethodSource("invalidSettings")
    void invalidSettingIsRefusedByName(String setting, Object value) {
        Map<String, Object> settings = new HashMap<>(TestTask.EXACTLY_ONCE);
        settings.put(setting, value);
        try (TestTask task = new TestTask(directory, settings)) {
            Exception refused = assertThrows(ConfigException.class, () -> task.keyValues("null"));
            assertTrue(refused.getMessage().contains(setting), refused.getMessage());
        }
    }
}
