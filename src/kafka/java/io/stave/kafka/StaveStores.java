package io.stave.kafka;

import java.time.Duration;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;

/**
 * Suppliers of individual Stave stores, for {@code Materialized}, {@code StreamJoined} and the store builders of the
 * Processor API. The {@code persistent} methods replace those of {@link org.apache.kafka.streams.state.Stores} with the
 * same names, and work with all supported releases of Kafka Streams.
 *
 * <p>The methods that take a {@link DslStoreFormat} need Kafka Streams 4.3 or later. The format must match the store
 * builder: {@link DslStoreFormat#TIMESTAMPED} for a timestamped builder and for {@code Materialized},
 * {@link DslStoreFormat#HEADERS} for a builder with headers, and otherwise {@link DslStoreFormat#PLAIN}.
 *
 * @since 0.6
 */
public final class StaveStores {

    private StaveStores() {}

    /**
     * {@return a supplier of plain key-value stores}
     *
     * @param name the name of the store
     * @since 0.7
     */
    public static KeyValueBytesStoreSupplier persistentKeyValueStore(String name) {
        return Suppliers.keyValue(name, Format.PLAIN);
    }

    /**
     * {@return a supplier of key-value stores that keep a timestamp with each value, as tables do}
     *
     * @param name the name of the store
     * @since 0.7
     */
    public static KeyValueBytesStoreSupplier persistentTimestampedKeyValueStore(String name) {
        return Suppliers.keyValue(name, Format.TIMESTAMPED);
    }

    /**
     * {@return a supplier of plain window stores, as stream joins use}
     *
     * @param name the name of the store
     * @param retention how long a window is kept after its start, in stream time
     * @param windowSize the size of the windows
     * @param retainDuplicates whether a put adds a value to its window instead of replacing it
     * @throws IllegalArgumentException if a duration is negative or too long, or the windows outlast the retention
     * @since 0.7
     */
    public static WindowBytesStoreSupplier persistentWindowStore(
            String name, Duration retention, Duration windowSize, boolean retainDuplicates) {
        return Suppliers.window(name, retention, windowSize, retainDuplicates, Format.PLAIN);
    }

    /**
     * {@return a supplier of window stores that keep a timestamp with each value, as aggregations do}
     *
     * @param name the name of the store
     * @param retention how long a window is kept after its start, in stream time
     * @param windowSize the size of the windows
     * @param retainDuplicates whether a put adds a value to its window instead of replacing it
     * @throws IllegalArgumentException if a duration is negative or too long, or the windows outlast the retention
     * @since 0.7
     */
    public static WindowBytesStoreSupplier persistentTimestampedWindowStore(
            String name, Duration retention, Duration windowSize, boolean retainDuplicates) {
        return Suppliers.window(name, retention, windowSize, retainDuplicates, Format.TIMESTAMPED);
    }

    /**
     * {@return a supplier of session stores} If an aggregation emits on window close, its sessions are kept until they
     * have been emitted, whatever the retention.
     *
     * @param name the name of the store
     * @param retention how long a session is kept after its end, in stream time
     * @throws IllegalArgumentException if the retention is negative or too long
     * @since 0.7
     */
    public static SessionBytesStoreSupplier persistentSessionStore(String name, Duration retention) {
        return Suppliers.session(name, retention, Format.PLAIN);
    }

    /**
     * {@return a supplier of key-value stores}
     *
     * @param name the name of the store
     * @param format what the store keeps with each value
     */
    public static KeyValueBytesStoreSupplier keyValueStore(String name, DslStoreFormat format) {
        return Suppliers.keyValue(name, format(format));
    }

    /**
     * {@return a supplier of window stores}
     *
     * @param name the name of the store
     * @param retention how long a window is kept after its start, in stream time; at least its size plus the grace
     *     period
     * @param windowSize the size of the windows
     * @param retainDuplicates whether a put adds a value to its window instead of replacing it, as joins require
     * @param format what the store keeps with each value
     * @throws IllegalArgumentException if a duration is negative or too long, or the windows outlast the retention
     */
    public static WindowBytesStoreSupplier windowStore(
            String name, Duration retention, Duration windowSize, boolean retainDuplicates, DslStoreFormat format) {
        return Suppliers.window(name, retention, windowSize, retainDuplicates, format(format));
    }

    /**
     * {@return a supplier of session stores}
     *
     * @param name the name of the store
     * @param retention how long a session is kept after its end, in stream time; at least the inactivity gap plus the
     *     grace period
     * @param format what the store keeps with each value. A session's timestamp is its end, so
     *     {@link DslStoreFormat#TIMESTAMPED} is the same as {@link DslStoreFormat#PLAIN}
     * @throws IllegalArgumentException if the retention is negative or too long
     */
    public static SessionBytesStoreSupplier sessionStore(String name, Duration retention, DslStoreFormat format) {
        return Suppliers.session(name, retention, format(format));
    }

    private static Format format(DslStoreFormat format) {
        return Format.valueOf(format.name());
    }
}
