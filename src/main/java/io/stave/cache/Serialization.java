package io.stave.cache;

import io.stave.Codec;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.ObjectInputFilter;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.ObjectStreamClass;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import org.jspecify.annotations.Nullable;

/**
 * Turns the keys and values of a cache into bytes. The first byte says how; strings and numbers have short forms.
 *
 * <p>Java's serialization serves for the rest. Reading makes only objects of classes that the
 * {@linkplain CacheOptions#classes options} allow, and writing refuses others, so that a class that was forgotten is
 * found at the first put.
 */
final class Serialization {

    /** Values, without what runs code or asks a network when it is read, as {@link java.net.URL} does. */
    private static final String ALLOWED =
            "java.lang.*;java.util.*;java.util.concurrent.*;java.util.concurrent.atomic.*;"
                    + "java.time.*;java.time.chrono.*;java.math.*;java.net.URI;";

    private static final byte NULL = 0;
    private static final byte OBJECT = 1;
    private static final byte STRING = 2;
    private static final byte LONG = 3;
    private static final byte INTEGER = 4;
    private static final byte BY_CODEC = 5;

    private final ObjectInputFilter filter;
    private final @Nullable Codec<Object> codec;
    private final @Nullable ClassLoader loader;

    /** The class loader is that of the application, or null for the one of the thread. */
    Serialization(CacheOptions options, @Nullable ClassLoader loader) {
        String own = options.classes();
        this.filter = ObjectInputFilter.Config.createFilter(
                (own.isEmpty() || own.endsWith(";") ? own : own + ";") + ALLOWED + "!*");
        this.codec = options.codec();
        this.loader = loader;
    }

    byte[] encode(@Nullable Object value) {
        return value != null && codec != null ? tagged(BY_CODEC, codec.encode(value)) : encode(value, false, true);
    }

    /**
     * The bytes of a key: the same for all keys that are equal.
     *
     * @param isRead whether it will be decoded, and so must be of an allowed class
     */
    byte[] encodeKey(Object key, boolean isRead) {
        return encode(key, true, isRead);
    }

    private byte[] encode(@Nullable Object value, boolean isKey, boolean isRead) {
        if (value == null) {
            return new byte[] {NULL};
        } else if (value instanceof Long number) {
            return tagged(LONG, Codec.LONG.encode(number));
        } else if (value instanceof Integer number) {
            return tagged(INTEGER, Codec.INTEGER.encode(number));
        } else if (value instanceof String text) {
            try {
                return tagged(STRING, Codec.STRING.encode(text));
            } catch (IllegalArgumentException e) {
                // Half a surrogate pair, which Java's own form can hold.
            }
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.write(OBJECT);
        try (ObjectOutputStream out = new Writer(bytes, isKey, isRead)) {
            out.writeObject(value);
        } catch (IOException e) {
            throw new IllegalArgumentException("a " + value.getClass().getName() + " cannot be serialized: " + e, e);
        }
        return bytes.toByteArray();
    }

    private static byte[] tagged(byte tag, byte[] bytes) {
        byte[] tagged = new byte[1 + bytes.length];
        tagged[0] = tag;
        System.arraycopy(bytes, 0, tagged, 1, bytes.length);
        return tagged;
    }

    /**
     * Reads what {@link #encode} wrote.
     *
     * @throws IllegalArgumentException if that was with other classes, or another codec, than there are now
     */
    @Nullable
    Object decode(byte[] bytes) {
        byte[] rest = Arrays.copyOfRange(bytes, 1, bytes.length);
        switch (bytes[0]) {
            case NULL:
                return null;
            case LONG:
                return Codec.LONG.decode(rest);
            case INTEGER:
                return Codec.INTEGER.decode(rest);
            case STRING:
                return Codec.STRING.decode(rest);
            case BY_CODEC:
                if (codec == null) {
                    throw new IllegalArgumentException("this value was written with a codec, and now there is none");
                }
                return codec.decode(rest);
            default:
                try (ObjectInputStream in = new Reader(new ByteArrayInputStream(rest))) {
                    return in.readObject();
                } catch (IOException | ClassNotFoundException | ClassCastException e) {
                    throw new IllegalArgumentException("the classes have changed since this was written: " + e, e);
                }
        }
    }

    private final class Reader extends ObjectInputStream {
        Reader(InputStream in) throws IOException {
            super(in);
            setObjectInputFilter(filter);
        }

        @Override
        protected Class<?> resolveClass(ObjectStreamClass description) throws IOException, ClassNotFoundException {
            ClassLoader from = loader == null ? Thread.currentThread().getContextClassLoader() : loader;
            try {
                return Class.forName(description.getName(), false, from);
            } catch (ClassNotFoundException e) {
                return super.resolveClass(description); // the name of a primitive type
            }
        }
    }

    /**
     * Refuses what could not be read again. Of keys it makes one form for all that are equal: lists are of one class,
     * sets and maps in one order, and what occurs twice is written once, whether it is one object or two.
     */
    private final class Writer extends ObjectOutputStream {
        private final Map<Object, Object> written = new HashMap<>();
        private final boolean isRead;

        Writer(OutputStream out, boolean isKey, boolean isRead) throws IOException {
            super(out);
            this.isRead = isRead;
            boolean unused = enableReplaceObject(isKey);
        }

        @Override
        protected void annotateClass(Class<?> type) {
            if (isRead && filter.checkInput(new Asked(type)) == ObjectInputFilter.Status.REJECTED) {
                throw new IllegalArgumentException("the cache reads no " + type.getName()
                        + ", and so keeps none: allow it with CacheOptions.classes, or choose a codec");
            }
        }

        @Override
        protected void annotateProxyClass(Class<?> type) {
            annotateClass(type);
        }

        @Override
        protected Object replaceObject(Object object) {
            return written.computeIfAbsent(object, this::normal);
        }

        private Object normal(Object object) {
            if (object instanceof List<?> list) {
                return new ArrayList<>(list);
            } else if (object instanceof Set<?> set && !(object instanceof SortedSet)) {
                return new LinkedHashSet<>(sorted(set));
            } else if (object instanceof Map<?, ?> map && !(object instanceof SortedMap)) {
                Map<@Nullable Object, @Nullable Object> ordered = new LinkedHashMap<>();
                sorted(map.keySet()).forEach(key -> ordered.put(key, map.get(key)));
                return ordered;
            }
            return object;
        }

        private List<@Nullable Object> sorted(Collection<?> elements) {
            List<@Nullable Object> sorted = new ArrayList<>(elements);
            sorted.sort((one, other) -> Arrays.compare(encode(one, true, isRead), encode(other, true, isRead)));
            return sorted;
        }
    }

    /** Asks the filter about a class as if it were read. */
    private record Asked(Class<?> serialClass) implements ObjectInputFilter.FilterInfo {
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
