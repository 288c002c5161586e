package io.stave.kafka;

import java.time.Duration;
import java.util.Objects;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.processor.StateStore;
import org.apache.kafka.streams.state.HeadersBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueBytesStoreSupplier;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionBytesStoreSupplier;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.StoreSupplier;
import org.apache.kafka.streams.state.WindowBytesStoreSupplier;
import org.apache.kafka.streams.state.WindowStore;

/** Validates the parameters of stores, and creates their suppliers. The note on {@link StoreVariants} applies. */
final class Suppliers {

    /** Appears in the tags of Kafka's metrics, as in {@code stave-state-id}. */
    static final String METRICS_SCOPE = "stave";

    /** Kafka's caches expect a store to sort by time segment and then by key. These stores have a single segment. */
    private static final long SEGMENT_INTERVAL = Long.MAX_VALUE;

    private Suppliers() {}

    static KeyValueBytesStoreSupplier keyValue(String name, Format format) {
        Layout layout = Layout.keyValue(format);
        if (format == Format.HEADERS) {
            return new KeyValueHeadersSupplier(name, layout);
        }
        return new KeyValueSupplier(name, layout);
    }

    static WindowBytesStoreSupplier window(
            String name, Duration retention, Duration windowSize, boolean retainDuplicates, Format format) {
        Layout layout = Layout.windows(format, millis(name, "retention", retention), retainDuplicates);
        long size = millis(name, "window size", windowSize);
        if (size > layout.retention()) {
            throw new IllegalArgumentException("retention of store " + name + " must be at least its window size "
                    + windowSize + ": " + retention);
        }
        if (format == Format.HEADERS) {
            return new WindowHeadersSupplier(name, layout, size);
        }
        return new WindowSupplier(name, layout, size);
    }

    static SessionBytesStoreSupplier session(String name, Duration retention, Format format) {
        Layout layout = Layout.sessions(format, millis(name, "retention", retention));
        if (format == Format.HEADERS) {
            return new SessionHeadersSupplier(name, layout);
        }
        return new SessionSupplier(name, layout);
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
        final Layout layout;
        private final String name;

        NamedSupplier(String name, Layout layout) {
            KafkaRelease.requireSupported();
            this.name = Objects.requireNonNull(name, "name");
            this.layout = layout;
        }

        @Override
        public String name() {
            return name;
        }

        @Override
        public String metricsScope() {
            return METRICS_SCOPE;
        }
    }

    private static class KeyValueSupplier extends NamedSupplier<KeyValueStore<Bytes, byte[]>>
            implements KeyValueBytesStoreSupplier {
        KeyValueSupplier(String name, Layout layout) {
            super(name, layout);
        }

        @Override
        public KeyValueStore<Bytes, byte[]> get() {
            return StoreVariants.keyValue(name(), layout);
        }
    }

    private static class WindowSupplier extends NamedSupplier<WindowStore<Bytes, byte[]>>
            implements WindowBytesStoreSupplier {
        private final long windowSize;

        WindowSupplier(String name, Layout layout, long windowSize) {
            super(name, layout);
            this.windowSize = windowSize;
        }

        @Override
        public WindowStore<Bytes, byte[]> get() {
            return StoreVariants.window(name(), layout, windowSize);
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
        private volatile boolean suppliedToDsl;

        SessionSupplier(String name, Layout layout) {
            super(name, layout);
        }

        /** A standby has no processors, so this call is its only sign that the store belongs to an aggregation. */
        @Override
        public String name() {
            if (!suppliedToDsl && KafkaInternals.isCalledByDsl("name")) {
                suppliedToDsl = true;
            }
            return super.name();
        }

        @Override
        public SessionStore<Bytes, byte[]> get() {
            SessionStore<Bytes, byte[]> store = StoreVariants.session(super.name(), layout);
            ((StaveSessionStore) store).suppliedToDsl = suppliedToDsl;
            return store;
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
        KeyValueHeadersSupplier(String name, Layout layout) {
            super(name, layout);
        }
    }

    private static final class WindowHeadersSupplier extends WindowSupplier implements HeadersBytesStoreSupplier {
        WindowHeadersSupplier(String name, Layout layout, long size) {
            super(name, layout, size);
        }
    }

    private static final class SessionHeadersSupplier extends SessionSupplier implements HeadersBytesStoreSupplier {
        SessionHeadersSupplier(String name, Layout layout) {
            super(name, layout);
        }
    }
}
