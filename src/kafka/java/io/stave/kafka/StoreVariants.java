package io.stave.kafka;

import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.state.HeadersBytesStore;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.TimestampedBytesStore;
import org.apache.kafka.streams.state.WindowStore;

/**
 * Creates stores with the marker interfaces by which Kafka recognizes their format and retention.
 *
 * <p>Older releases lack some of the interfaces, so the JVM must load a variant only when it is instantiated. That
 * holds as long as each is returned directly as an interface: the verifier loads a class to assign it to a class.
 */
final class StoreVariants {

    private StoreVariants() {}

    static KeyValueStore<Bytes, byte[]> keyValue(String name, Layout layout) {
        if (layout.format() == Format.HEADERS) {
            return new HeadersKeyValues(name, layout);
        }
        if (layout.format() == Format.TIMESTAMPED) {
            return new TimestampedKeyValues(name, layout);
        }
        return new StaveKeyValueStore(name, layout);
    }

    static WindowStore<Bytes, byte[]> window(String name, Layout layout, long size) {
        if (layout.format() == Format.HEADERS) {
            return new HeadersWindows(name, layout, size);
        }
        if (layout.format() == Format.TIMESTAMPED) {
            if (KafkaRelease.HAS_RETENTION) {
                return new TimestampedRetainedWindows(name, layout, size);
            }
            return new TimestampedWindows(name, layout, size);
        }
        if (KafkaRelease.HAS_RETENTION) {
            return new RetainedWindows(name, layout, size);
        }
        return new StaveWindowStore(name, layout, size);
    }

    static SessionStore<Bytes, byte[]> session(String name, Layout layout) {
        if (layout.format() == Format.HEADERS) {
            return new HeadersSessions(name, layout);
        }
        if (KafkaRelease.HAS_RETENTION) {
            return new RetainedSessions(name, layout);
        }
        return new StaveSessionStore(name, layout);
    }

    private static final class TimestampedKeyValues extends StaveKeyValueStore implements TimestampedBytesStore {
        TimestampedKeyValues(String name, Layout layout) {
            super(name, layout);
        }
    }

    private static final class HeadersKeyValues extends StaveKeyValueStore implements HeadersBytesStore {
        HeadersKeyValues(String name, Layout layout) {
            super(name, layout);
        }
    }

    private static final class TimestampedWindows extends StaveWindowStore implements TimestampedBytesStore {
        TimestampedWindows(String name, Layout layout, long size) {
            super(name, layout, size);
        }
    }

    private static final class RetainedWindows extends StaveWindowStore implements KafkaInternals.HasRetention {
        RetainedWindows(String name, Layout layout, long size) {
            super(name, layout, size);
        }
    }

    private static final class TimestampedRetainedWindows extends StaveWindowStore
            implements TimestampedBytesStore, KafkaInternals.HasRetention {
        TimestampedRetainedWindows(String name, Layout layout, long size) {
            super(name, layout, size);
        }
    }

    private static final class HeadersWindows extends StaveWindowStore
            implements TimestampedBytesStore, HeadersBytesStore, KafkaInternals.HasRetention {
        HeadersWindows(String name, Layout layout, long size) {
            super(name, layout, size);
        }
    }

    private static final class RetainedSessions extends StaveSessionStore implements KafkaInternals.HasRetention {
        RetainedSessions(String name, Layout layout) {
            super(name, layout);
        }
    }

    private static final class HeadersSessions extends StaveSessionStore
            implements HeadersBytesStore, KafkaInternals.HasRetention {
        HeadersSessions(String name, Layout layout) {
            super(name, layout);
        }
    }
}
