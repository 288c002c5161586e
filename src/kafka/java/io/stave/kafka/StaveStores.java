package io.stave.kafka;

import java.time.Duration;
import java.util.Objects;
import java.util.function.Supplier;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.DslStoreFormat;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.state.HeadersBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.StoreSupplier;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowStore;

/**
 * Suppliers of individual Stave stores, for {@code Materialized}, {@code StreamJoined} and the store builders of the
 * Processor API. They replace the {@code persistent} methods of {@link org.apache.kafka.streams.state.Stores}.
 *
 * <p>The format must match the store builder: {@link DslStoreFormat#TIMESTAMPED} for a timestamped builder and for
 * {@code Materialized}, {@link DslStoreFormat#HEADERS} for a builder with headers, and otherwise
 * {@link DslStoreFormat#PLAIN}.
 *
 * @since 0.6
 */
public final class StaveStores {

    /** Appears in the tags of Kafka's metrics, as in {@code stave-state-id}. */
    static final String METRICS_SCOPE = "stave";

    /** Kafka's caches expect a store to sort by time segment and then by key. These stores have a single segment. */
    private static final long SEGMENT_INTERVAL = Long.MAX_VALUE;

    private StaveStores() {}

    /**
     * {@return a supplier of key-value stores}
     *
     * @param name the name of the store
     * @param format what the store keeps with each value
     */
    public static KeyValueBytesStoreSupplier keyValueStore(String name, DslStoreFormat format) {
        Objects.requireNonNull(name, "name");
        Layout layout = Layout.keyValue(format);
        return switch (format) {
            case PLAIN -> new KeyValueSupplier(name, () -> new StaveKeyValueStore(name, layout));
            case TIMESTAMPED -> new KeyValueSupplier(name, () -> new StaveKeyValueStore.Timestamped(name, layout));
            case HEADERS -> new KeyValueHeadersSupplier(name, () -> new StaveKeyValueStore.WithHeaders(name, layout));
        };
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
        Objects.requireNonNull(name, "name");
        Layout layout = Layout.windows(format, millis(name, "retention", retention), retainDuplicates);
        long size = millis(name, "window size", windowSize);
        if (size > layout.retention()) {
            throw new IllegalArgumentException("retention of store " + name + " must be at least its window size "
                    + windowSize + ": " + retention);
        }
        return switch (format) {
            case PLAIN -> new WindowSupplier(name, layout, size, () -> new StaveWindowStore(name, layout, size));
            case TIMESTAMPED ->
                new WindowSupplier(name, layout, size, () -> new StaveWindowStore.Timestamped(name, layout, size));
            case HEADERS ->
                new WindowHeadersSupplier(
                        name, layout, size, () -> new StaveWindowStore.WithHeaders(name, layout, size));
        };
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
        Objects.requireNonNull(name, "name");
        Layout layout = Layout.sessions(format, millis(name, "retention", retention));
        return format == DslStoreFormat.HEADERS
                ? new SessionHeadersSupplier(name, layout, () -> new StaveSessionStore.WithHeaders(name, layout))
                : new SessionSupplier(name, layout, () -> new StaveSessionStore(name, layout));
    }

    private static long millis(String store, String what, Duration duration) {
        Objects.requireNonNull(duration, what);
        if (duration.isNegative() || duration.compareTo(Duration.ofMillis(Long.MAX_VALUE)) > 0) {
            throw new IllegalArgumentException(
                    what + " of store " + store + " must be from 0 to 2^63 - 1 milliseconds: " + duration);
        }
        return duration.toMillis();
    }

    private abstract static class NamedSupplier<S extends StateStore> implements StoreSupplier<S> {
        private final String name;
        private final Supplier<S> factory;

        NamedSupplier(String name, Supplier<S> factory) {
            this.name = name;
            this.factory = factory;
        }

        @Override
        public String name() {
            return name;
        }

        @Override
        public S get() {
            return factory.get();
        }

        @Override
        public String metricsScope() {
            return METRICS_SCOPE;
        }
    }

    private static class KeyValueSupplier extends NamedSupplier<KeyValueStore<Bytes, byte[]>>
            implements KeyValueBytesStoreSupplier {
        KeyValueSupplier(String name, Supplier<KeyValueStore<Bytes, byte[]>> factory) {
            super(name, factory);
        }
    }

    private static class WindowSupplier extends NamedSupplier<WindowStore<Bytes, byte[]>>
            implements WindowBytesStoreSupplier {
        private final Layout layout;
        private final long windowSize;

        WindowSupplier(String name, Layout layout, long windowSize, Supplier<WindowStore<Bytes, byte[]>> factory) {
            super(name, factory);
            this.layout = layout;
            this.windowSize = windowSize;
        }

        @Override
        public long segmentIntervalMs() {
            return SEGMENT_INTERVAL;
        }

        @Override
        public long windowSize() {
            return windowSize;
        }

        @Override
        public boolean retainDuplicates() {
            return layout.duplicates();
        }

        @Override
        public long retentionPeriod() {
            return layout.retention();
        }
    }

    private static class SessionSupplier extends NamedSupplier<SessionStore<Bytes, byte[]>>
            implements SessionBytesStoreSupplier {
        private final Layout layout;

        SessionSupplier(String name, Layout layout, Supplier<SessionStore<Bytes, byte[]>> factory) {
            super(name, factory);
            this.layout = layout;
        }

        @Override
        public long segmentIntervalMs() {
            return SEGMENT_INTERVAL;
        }

        @Override
        public long retentionPeriod() {
            return layout.retention();
        }
    }

    private static final class KeyValueHeadersSupplier extends KeyValueSupplier implements HeadersBytesStoreSupplier {
        KeyValueHeadersSupplier(String name, Supplier<KeyValueStore<Bytes, byte[]>> factory) {
            super(name, factory);
        }
    }

    private static final class WindowHeadersSupplier extends WindowSupplier implements HeadersBytesStoreSupplier {
        WindowHeadersSupplier(String name, Layout layout, long size, Supplier<WindowStore<Bytes, byte[]>> factory) {
            super(name, layout, size, factory);
        }
    }

    private static final class SessionHeadersSupplier extends SessionSupplier implements HeadersBytesStoreSupplier {
        SessionHeadersSupplier(String name, Layout layout, Supplier<SessionStore<Bytes, byte[]>> factory) {
            super(name, layout, factory);
        }
    }
}
