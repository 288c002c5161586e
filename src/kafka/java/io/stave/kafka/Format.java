package io.stave.kafka;

import org.jspecify.annotations.Nullable;

/**
 * What Kafka puts in front of each value. The names are those of {@code DslStoreFormat}, which Kafka has only from 4.3
 * on, and are stored in the checkpoint. Each format extends the previous one.
 *
 * <pre>
 * PLAIN                                                          value
 * TIMESTAMPED                                    timestamp (8) | value
 * HEADERS       length (varint) | headers | timestamp (8) | value       a session has no timestamp
 * </pre>
 */
enum Format {
    PLAIN,
    TIMESTAMPED,
    HEADERS;

    static Format of(boolean timestamped) {
        return timestamped ? TIMESTAMPED : PLAIN;
    }

    /** Converts a {@code DslStoreFormat}, as an {@code Object}, so that verifying a caller does not load that class. */
    static Format of(@Nullable Object kafkas, Format ifNull) {
        return kafkas == null ? ifNull : valueOf(((Enum<?>) kafkas).name());
    }
}
