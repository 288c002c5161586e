package io.stave.cache;

import io.stave.Codec;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.NotSerializableException;
import java.io.ObjectInputFilter;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.ObjectStreamClass;
import java.io.OutputStream;
import java.io.Serializable;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Converts the keys and values of a cache to bytes and back. The first byte identifies the encoding: strings and
 * integers have compact ones, and everything else uses the configured codec or Java serialization.
 *
 * <p>Only {@linkplain CacheOptions#classes allowed classes} are deserialized from the store. Writing rejects other
 * classes too, so that a missing pattern shows at the first put.
 */
final class Serialization {

    /** Data classes only. {@code java.net.URL} is missing because deserializing it can query DNS. */
    private static final String ALLOWED_BY_DEFAULT = "java.lang.*;java.math.*;java.time.**;java.text.*;java.sql.*;"
            + "java.util.*;java.util.concurrent.**;java.util.regex.*;java.io.*;java.nio.**;java.net.URI;java.net.Inet*;"
            + "sun.util.calendar.*;sun.util.BuddhistCalendar;"
            + "org.springframework.cache.interceptor.SimpleKey;org.springframework.cache.support.NullValue;";

    private static final byte NULL = 0;
    private static final byte OBJECT = 1;
    private static final byte STRING = 2;
    private static final byte LONG = 3;
    private static final byte INTEGER = 4;
    private static final byte BY_CODEC = 5;

    private final ObjectInputFilter filter;
    private final @Nullable Codec<Object> codec;
    private final @Nullable ClassLoader loader;

    /** A null loader stands for the context class loader of the reading thread. */
    Serialization(CacheOptions options, @Nullable ClassLoader loader) {
        String configured = Arrays.stream(options.classes().split("[;,]", -1))
                .map(String::strip)
                .collect(Collectors.joining(";"));
        this.filter = ObjectInputFilter.Config.createFilter(configured + ";" + ALLOWED_BY_DEFAULT + "!*");
        this.codec = options.codec();
        this.loader = loader;
    }

    byte[] encode(@Nullable Object value) {
        if (value == null) {
            return new byte[] {NULL};
        } else if (codec != null) {
            return tagged(BY_CODEC, codec.encode(value));
        }
        byte[] compact = compact(value);
        if (compact != null) {
            return compact;
        }
        Graph graph = new Graph(value, false);
        requireAllowed(graph.classes());
        return graph.bytes();
    }

    /** Returns the compact encoding, or null if the object has none. */
    static byte @Nullable [] compact(Object object) {
        if (object instanceof Long number) {
            return tagged(LONG, Codec.LONG.encode(number));
        } else if (object instanceof Integer number) {
            return tagged(INTEGER, Codec.INTEGER.encode(number));
        } else if (object instanceof String text) {
            try {
                return tagged(STRING, Codec.STRING.encode(text));
            } catch (IllegalArgumentException e) {
                return null; // UTF-8 cannot hold an unpaired surrogate
            }
        }
        return null;
    }

    private static byte[] tagged(byte tag, byte[] bytes) {
        byte[] tagged = new byte[1 + bytes.length];
        tagged[0] = tag;
        System.arraycopy(bytes, 0, tagged, 1, bytes.length);
        return tagged;
    }

    void requireAllowed(Collection<Class<?>> classes) {
        for (Class<?> type : classes) {
            if (filter.checkInput(new ClassQuery(type)) == ObjectInputFilter.Status.REJECTED) {
                throw new IllegalArgumentException(type.getName()
                        + " is not allowed in this cache: add it to CacheOptions.classes, or use a codec for values");
            }
        }
    }

    /** Bytes that this version of the application cannot decode, usually because its classes or codec changed. */
    static final class UnreadableException extends Exception {
        private static final long serialVersionUID = 1L;

        UnreadableException(Throwable cause) {
            super(cause);
        }
    }

    @Nullable
    Object decode(byte[] bytes) throws UnreadableException {
        return decode(bytes, Map.of(), filter, null);
    }

    /**
     * Decodes a stored key, which may also contain enums and the {@code trusted} classes. A key whose classes have
     * changed is unreadable: deserialization skips or defaults fields, which would turn it into another key.
     */
    Object decodeKey(byte[] bytes, Map<String, Class<?>> trusted) throws UnreadableException {
        ObjectInputFilter allowed = query -> {
            Class<?> type = query.serialClass() == null ? Object.class : elementType(query.serialClass());
            return Enum.class.isAssignableFrom(type) || trusted.containsKey(type.getName())
                    ? ObjectInputFilter.Status.ALLOWED
                    : filter.checkInput(query);
        };
        KeyShape shape = new KeyShape();
        Object key = decode(bytes, trusted, allowed, shape);
        if (key == null) {
            throw new UnreadableException(new IOException("a stored key is null"));
        } else if (bytes[0] == OBJECT && !shape.matches(key)) {
            throw new UnreadableException(new IOException("the classes of a stored key have changed"));
        }
        return key;
    }

    /**
     * Deserializes a graph without filtering, since it never left this JVM. Adds any further classes that this needs to
     * the graph.
     */
    @Nullable
    Object copy(Graph graph) throws UnreadableException {
        Map<String, Class<?>> known = new HashMap<>();
        graph.classes().forEach(type -> known.put(type.getName(), type));
        ObjectInputFilter collector = query -> {
            if (query.serialClass() != null) {
                graph.classes().add(query.serialClass());
            }
            return ObjectInputFilter.Status.ALLOWED;
        };
        return decode(graph.bytes(), known, collector, null);
    }

    static Class<?> elementType(Class<?> type) {
        return type.isArray() ? elementType(type.getComponentType()) : type;
    }

    private @Nullable Object decode(
            byte[] bytes, Map<String, Class<?>> known, ObjectInputFilter allowed, @Nullable KeyShape shape)
            throws UnreadableException {
        try {
            byte[] body = Arrays.copyOfRange(bytes, 1, bytes.length);
            return switch (bytes[0]) {
                case NULL -> null;
                case LONG -> Codec.LONG.decode(body);
                case INTEGER -> Codec.INTEGER.decode(body);
                case STRING -> Codec.STRING.decode(body);
                case BY_CODEC ->
                    Objects.requireNonNull(
                            Objects.requireNonNull(codec, "no codec").decode(body));
                case OBJECT -> deserialize(body, known, allowed, shape);
                default -> throw new IOException("unknown encoding " + bytes[0]);
            };
        } catch (Exception | LinkageError | AssertionError e) {
            // Codecs and readObject methods are application code, and may throw anything on stale bytes.
            throw new UnreadableException(e);
        }
    }

    private @Nullable Object deserialize(
            byte[] bytes, Map<String, Class<?>> known, ObjectInputFilter allowed, @Nullable KeyShape shape)
            throws IOException, ClassNotFoundException {
        try (ObjectInputStream in = new ObjectInputStream(new ByteArrayInputStream(bytes)) {
            @Override
            protected Class<?> resolveClass(ObjectStreamClass description) throws IOException, ClassNotFoundException {
                Class<?> type = find(description);
                if (shape != null) {
                    shape.add(description, type);
                }
                return type;
            }

            private Class<?> find(ObjectStreamClass description) throws IOException, ClassNotFoundException {
                Class<?> type = known.get(description.getName());
                ClassLoader from = loader == null ? Thread.currentThread().getContextClassLoader() : loader;
                try {
                    return type != null ? type : Class.forName(description.getName(), false, from);
                } catch (ClassNotFoundException e) {
                    return super.resolveClass(description); // also resolves primitive types
                }
            }
        }) {
            in.setObjectInputFilter(allowed);
            return in.readObject();
        }
    }

    /** A serialized object graph and the classes in it. */
    static final class Graph {
        private final Set<Class<?>> classes = new LinkedHashSet<>();
        private final Set<Class<?>> instantiated = new HashSet<>();
        private final byte[] bytes;

        /** In a key, collection views that are not serializable are replaced with equal copies. */
        Graph(Object root, boolean isKey) {
            ByteArrayOutputStream buffer = new ByteArrayOutputStream();
            buffer.write(OBJECT);
            try (ObjectOutputStream out = new Writer(buffer, isKey)) {
                out.writeObject(root);
            } catch (IOException e) {
                String reason =
                        e instanceof NotSerializableException ? e.getMessage() + " is not Serializable" : e.toString();
                throw new IllegalArgumentException(
                        "cannot serialize a cache " + (isKey ? "key" : "value") + " of "
                                + root.getClass().getTypeName() + ": " + reason,
                        e);
            }
            this.bytes = buffer.toByteArray();
        }

        byte[] bytes() {
            return bytes;
        }

        Set<Class<?>> classes() {
            return classes;
        }

        /** Whether a key contains an enum or a {@code Class}, whose hash codes differ between JVM runs. */
        boolean hasIdentityHashes() {
            // A class that is described in the stream without an instance is there as a Class object.
            return classes.stream()
                    .anyMatch(type -> type.isEnum() || instantiated.stream().noneMatch(type::isAssignableFrom));
        }

        private final class Writer extends ObjectOutputStream {
            Writer(OutputStream out, boolean isKey) throws IOException {
                super(out);
                boolean unused = enableReplaceObject(isKey);
            }

            // Must not throw: after a failure the stream serializes the exception, which would hide the cause.
            @Override
            protected void annotateClass(Class<?> type) {
                classes.add(type);
            }

            @Override
            protected void annotateProxyClass(Class<?> type) {
                classes.add(type);
            }

            @Override
            protected Object replaceObject(Object object) {
                KeyDigest.requireNaturalOrder(object);
                Object copy = object instanceof Serializable ? null : KeyDigest.plainCopy(object);
                Object written = copy == null ? object : copy;
                instantiated.add(written.getClass());
                return written;
            }
        }
    }

    /** A filter query for a single class. */
    private record ClassQuery(Class<?> serialClass) implements ObjectInputFilter.FilterInfo {
        @Override
        public long arrayLength() {
            return -1;
        }

        @Override
        public long depth() {
            return 1;
        }

        @Override
        public long references() {
            return 1;
        }

        @Override
        public long streamBytes() {
            return 1;
        }
    }
}
