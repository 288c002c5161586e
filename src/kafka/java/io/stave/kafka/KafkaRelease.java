package io.stave.kafka;

import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.Properties;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.streams.errors.StreamsException;
import org.apache.kafka.streams.processor.StateStore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The capabilities of the Kafka Streams on the class path. They are probed, because vendors have their own version
 * numbers and shaded jars have none. The adapter is compiled against the newest release, so code that uses a later
 * addition must check here first.
 */
final class KafkaRelease {
    private static final Logger LOG = LoggerFactory.getLogger(KafkaRelease.class);
    private static final String SUPPORTED = "Stave's state stores support Kafka Streams 3.9 to 4.4";

    /** From 4.2 on, a restore skips the part of a changelog that is beyond the store's retention. */
    static final boolean HAS_RETENTION = has("state.internals.WithRetentionPeriod");

    /** From 4.3 on, there are {@code DslStoreFormat} and stores with headers. */
    static final boolean HAS_FORMATS = has("DslStoreFormat");

    /** From 4.3 on, stores keep their changelog offsets. Before, Kafka keeps them in the {@link OffsetFile}. */
    static final boolean STORES_KEEP_OFFSETS = storesHave("committedOffset");

    /** From 4.4 on, Kafka can commit a store after each of its own transactions. */
    static final boolean HAS_TRANSACTIONS = storesHave("approximateNumUncommittedBytes");

    /** Before 4.4, the wrapper that adds timestamps to a plain store casts its query results to RocksDB's iterator. */
    static final boolean CASTS_TO_ROCKS_DB = !HAS_TRANSACTIONS;

    private static final boolean BEFORE_3_9 = !has("errors.ProcessingExceptionHandler");

    static {
        if (isNewer(version())) {
            LOG.warn("{}. It may work, but has not been tested", mismatch());
        }
    }

    private KafkaRelease() {}

    static void requireSupported() {
        if (BEFORE_3_9) {
            throw new StreamsException(mismatch());
        }
    }

    /** Returns the exception for a class or member that this release lacks. */
    static StreamsException incompatible(Throwable cause) {
        return new StreamsException(mismatch() + ", in which they failed with " + cause, cause);
    }

    /** Blames Kafka's release unless the error names a class of another library. A missing field names no class. */
    static StreamsException linkFailure(LinkageError error) {
        String missing = String.valueOf(error.getMessage()).replace('/', '.');
        if (error instanceof NoSuchFieldError || missing.contains("org.apache.kafka.")) {
            return incompatible(error);
        }
        return new StreamsException(
                "Stave's state stores failed with " + error
                        + ". They need io.stave:stave in the same version as the adapter, and its dependencies",
                error);
    }

    private static String mismatch() {
        return SUPPORTED + "; the class path has version " + version();
    }

    static String version() {
        Properties properties = new Properties();
        try (InputStream in = StateStore.class.getResourceAsStream("/kafka/kafka-streams-version.properties")) {
            if (in != null) {
                properties.load(in);
            }
        } catch (IOException e) {
            LOG.debug("Cannot read the version of Kafka Streams", e);
        }
        return properties.getProperty("version", "unknown").trim();
    }

    /** Confluent's builds, such as 8.0.0-ccs, have a major version that is four higher than Apache's. */
    static boolean isNewer(String version) {
        Matcher number =
                Pattern.compile("(\\d{1,4})\\.(\\d{1,4})\\..*?(-ccs|-ce)?").matcher(version);
        if (!number.matches()) {
            return false;
        }
        int major = Integer.parseInt(number.group(1)) - (number.group(3) == null ? 0 : 4);
        return major > 4 || (major == 4 && Integer.parseInt(number.group(2)) > 4);
    }

    private static boolean has(String type) {
        try {
            Class.forName("org.apache.kafka.streams." + type, false, StateStore.class.getClassLoader());
            return true;
        } catch (ClassNotFoundException e) {
            return false;
        }
    }

    private static boolean storesHave(String method) {
        return Arrays.stream(StateStore.class.getMethods())
                .anyMatch(found -> found.getName().equals(method));
    }
}
