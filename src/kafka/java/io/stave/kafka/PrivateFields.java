package io.stave.kafka;

import java.lang.reflect.Field;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads Kafka's private fields for a workaround that a store can run without. Warns once if one is missing. */
final class PrivateFields {
    private static final Logger LOG = LoggerFactory.getLogger(PrivateFields.class);

    private final String consequence;
    private final AtomicBoolean warned = new AtomicBoolean();

    /** {@code consequence} tells the user what can happen without the workaround. */
    PrivateFields(String consequence) {
        this.consequence = consequence;
    }

    /** Follows a path of fields. Returns null if one of them is null or cannot be read. */
    <T> @Nullable T read(Class<T> type, @Nullable Object root, String... path) {
        try {
            Object value = root;
            for (int i = 0; i < path.length && value != null; i++) {
                value = field(value.getClass(), path[i]).get(value);
            }
            return type.cast(value);
        } catch (ReflectiveOperationException | RuntimeException e) {
            if (!warned.getAndSet(true)) {
                LOG.warn(
                        "Cannot read {} in Kafka Streams {} ({}). {}",
                        String.join(".", path),
                        KafkaRelease.version(),
                        e.toString(),
                        consequence);
            }
            return null;
        }
    }

    private static Field field(Class<?> type, String name) throws NoSuchFieldException {
        try {
            Field field = type.getDeclaredField(name);
            field.setAccessible(true);
            return field;
        } catch (NoSuchFieldException e) {
            if (type.getSuperclass() == null) {
                throw e;
            }
            return field(type.getSuperclass(), name);
        }
    }
}
