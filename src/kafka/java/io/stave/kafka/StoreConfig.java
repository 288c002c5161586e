package io.stave.kafka;

import io.stave.Durability;
import io.stave.Options;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.streams.StreamsConfig;

/** Turns the application's settings into the options of a store. */
final class StoreConfig {
    static final String CACHE_BYTES = "stave.cache.bytes";

    private static final Pattern BEFORE_4_3 = Pattern.compile("[0-3]\\..*|4\\.[0-2]");

    private StoreConfig() {}

    static Options options(String store, Map<String, Object> config) {
        check(config);
        // An iterator may stay open while every key is overwritten, as it may with RocksDB.
        Options defaults =
                withCache(Options.defaults().durability(Durability.OS).snapshotBytes(Long.MAX_VALUE), config);
        Object setter = config.get(StaveConfigSetter.CONFIG);
        if (setter == null) {
            return defaults;
        }
        Options options = instantiate(setter).configure(store, defaults, config);
        if (options == null) {
            throw new ConfigException(StaveConfigSetter.CONFIG, setter, "it returned null for store " + store);
        }
        return options.createIfMissing(true);
    }

    /** All stores of an application share one cache, so that its size does not depend on the assigned tasks. */
    private static Options withCache(Options options, Map<String, Object> config) {
        Object bytes = config.get(CACHE_BYTES);
        if (bytes == null) {
            return options;
        }
        try {
            return options.cacheBytes((Long) ConfigDef.parseType(CACHE_BYTES, bytes, ConfigDef.Type.LONG))
                    .cacheName("Kafka Streams " + config.get(StreamsConfig.APPLICATION_ID_CONFIG));
        } catch (IllegalArgumentException e) {
            throw new ConfigException(CACHE_BYTES, bytes, e.getMessage());
        }
    }

    static boolean transactional(Map<String, Object> config) {
        Object value = config.get(StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG);
        return Boolean.parseBoolean(String.valueOf(value).trim());
    }

    private static StaveConfigSetter instantiate(Object setter) {
        Class<?> type = (Class<?>) ConfigDef.parseType(StaveConfigSetter.CONFIG, setter, ConfigDef.Type.CLASS);
        if (!StaveConfigSetter.class.isAssignableFrom(type)) {
            throw new ConfigException(
                    StaveConfigSetter.CONFIG, setter, "it does not implement " + StaveConfigSetter.class.getName());
        }
        try {
            return type.asSubclass(StaveConfigSetter.class).getConstructor().newInstance();
        } catch (ReflectiveOperationException e) {
            ConfigException invalid = new ConfigException(
                    StaveConfigSetter.CONFIG, setter, "cannot call its public constructor without arguments: " + e);
            invalid.initCause(e);
            throw invalid;
        }
    }

    /** Rejects the settings with which Kafka would rely on behavior that these stores lack. */
    private static void check(Map<String, Object> config) {
        // No commit would come, so the buffer would grow without limit.
        if (transactional(config) && !KafkaRelease.HAS_TRANSACTIONS) {
            throw new ConfigException(
                    StreamsConfig.TRANSACTIONAL_STATE_STORES_CONFIG,
                    true,
                    "it needs Kafka Streams 4.4 or later; the class path has version " + KafkaRelease.version());
        }
        // Kafka would write Stave's offsets to the offset file, and after a switch back apply them to an empty RocksDB.
        Object from = config.get(StreamsConfig.UPGRADE_FROM_CONFIG);
        if (KafkaRelease.STORES_KEEP_OFFSETS
                && BEFORE_4_3.matcher(String.valueOf(from).trim()).matches()) {
            throw new ConfigException(
                    StreamsConfig.UPGRADE_FROM_CONFIG,
                    from,
                    "Stave's state stores keep their offsets without this setting. Remove it, or use RocksDB until the"
                            + " upgrade of Kafka Streams is finished");
        }
    }
}
