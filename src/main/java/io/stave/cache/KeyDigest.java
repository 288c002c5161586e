package io.stave.cache;

import java.lang.reflect.Array;
import java.lang.reflect.Field;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.YearMonth;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Hashes a key whose {@code equals} is specified: JDK value types, enums, and lists, sets, maps and Spring's
 * {@code SimpleKey} made of those. Such keys are equal exactly when their SHA-256 digests are, in any JVM.
 *
 * <p>Any other part of a key is <i>opaque</i>: only its own {@code equals} can compare it. That includes records,
 * because reflection cannot tell a generated {@code equals} from a declared one.
 */
final class KeyDigest {
    private static final String SIMPLE_KEY = "org.springframework.cache.interceptor.SimpleKey";

    /** Final classes whose instances are equal exactly when their strings are. */
    private static final Set<Class<?>> COMPARED_AS_TEXT = Set.of(
            String.class,
            Boolean.class,
            Character.class,
            Byte.class,
            Short.class,
            Integer.class,
            Long.class,
            UUID.class,
            Instant.class,
            Duration.class,
            LocalDate.class,
            LocalTime.class,
            LocalDateTime.class,
            OffsetDateTime.class,
            YearMonth.class);

    /** The arguments of a {@code SimpleKey}, which has no accessor. If they are inaccessible, the key is opaque. */
    private static final ClassValue<Optional<Field>> SIMPLE_KEY_ARGUMENTS = new ClassValue<>() {
        @Override
        protected Optional<Field> computeValue(Class<?> type) {
            try {
                Class<?> declaring = type.getMethod("equals", Object.class).getDeclaringClass();
                return declaring.getName().equals(SIMPLE_KEY)
                        ? Optional.of(declaring.getDeclaredField("params")).filter(Field::trySetAccessible)
                        : Optional.empty();
            } catch (ReflectiveOperationException e) {
                return Optional.empty();
            }
        }
    };

    private final Set<Class<?>> opaque = new LinkedHashSet<>();
    private final byte[] digest;

    KeyDigest(Object key) {
        MessageDigest out = sha256();
        writeDeep(out, key); // an array that is the whole key matches by content, as it does in a SimpleKey
        this.digest = out.digest();
    }

    /** The digest, which identifies the key only if it has no opaque parts. */
    byte[] bytes() {
        return digest;
    }

    Set<Class<?>> opaqueClasses() {
        return opaque;
    }

    static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK provides SHA-256", e);
        }
    }

    /**
     * Copies a list, set or map into the standard class. Returns null for other objects, and for collections that
     * define equality differently from their interface, such as {@code IdentityHashMap}.
     */
    static @Nullable Object plainCopy(Object object) {
        Object copy;
        if (object instanceof List<?> list) {
            copy = new ArrayList<>(list);
        } else if (object instanceof Set<?> set) {
            copy = new LinkedHashSet<>(set);
        } else if (object instanceof Map<?, ?> map) {
            copy = new LinkedHashMap<>(map);
        } else {
            return null;
        }
        return object.equals(copy) && object.hashCode() == copy.hashCode() ? copy : null;
    }

    /**
     * Rejects a sorted collection with a custom comparator, whose {@code equals} is inconsistent with its hash code.
     */
    static void requireNaturalOrder(Object part) {
        Comparator<?> order = part instanceof SortedSet<?> set
                ? set.comparator()
                : part instanceof SortedMap<?, ?> map ? map.comparator() : null;
        if (order != null && !order.equals(Comparator.naturalOrder()) && !order.equals(Comparator.reverseOrder())) {
            throw new IllegalArgumentException("cannot use " + part.getClass().getTypeName()
                    + " with a comparator in a cache key: equal ones may have different elements. Copy it into a"
                    + " list, or a plain set or map");
        }
    }

    private byte[] digest(@Nullable Object part) {
        MessageDigest out = sha256();
        write(out, part);
        return out.digest();
    }

    private void write(MessageDigest out, @Nullable Object part) {
        if (part == null) {
            writeHeader(out, "null", 0);
        } else if (COMPARED_AS_TEXT.contains(part.getClass())) {
            writeValue(out, part.getClass(), part.toString());
        } else if (part instanceof Enum<?> constant) {
            writeValue(out, constant.getDeclaringClass(), constant.name());
        } else if (part instanceof Double number) {
            writeValue(out, Double.class, Double.toHexString(number)); // the decimal string differs between JDKs
        } else if (part instanceof Float number) {
            writeValue(out, Float.class, Float.toHexString(number));
        } else if (part instanceof BigInteger number) {
            writeValue(out, BigInteger.class, number.toString(16));
        } else if (part instanceof BigDecimal number) {
            writeValue(out, BigDecimal.class, number.unscaledValue().toString(16) + "/" + number.scale());
        } else {
            writeComposite(out, part);
        }
    }

    private void writeComposite(MessageDigest out, Object part) {
        requireNaturalOrder(part);
        Object plain = plainCopy(part);
        if (plain instanceof List<?> list) {
            writeHeader(out, "list", list.size());
            list.forEach(element -> write(out, element));
        } else if (plain instanceof Set<?> set) {
            writeHeader(out, "set", set.size());
            set.stream().map(this::digest).sorted(Arrays::compare).forEachOrdered(out::update);
        } else if (plain instanceof Map<?, ?> map) {
            writeHeader(out, "map", map.size());
            map.entrySet().stream()
                    .map(entry -> digest(Arrays.asList(entry.getKey(), entry.getValue())))
                    .sorted(Arrays::compare)
                    .forEachOrdered(out::update);
        } else if (simpleKeyArguments(part) instanceof Object[] arguments) {
            writeHeader(out, SIMPLE_KEY, 1);
            writeDeep(out, arguments);
        } else {
            opaque.add(part.getClass());
        }
    }

    private static @Nullable Object simpleKeyArguments(Object part) {
        Optional<Field> field = SIMPLE_KEY_ARGUMENTS.get(part.getClass());
        try {
            return field.isPresent() ? field.get().get(part) : null;
        } catch (IllegalAccessException e) {
            throw new IllegalStateException("the field was made accessible", e);
        }
    }

    /** Follows {@link Arrays#deepEquals}, which ignores the component type of an array of objects. */
    private void writeDeep(MessageDigest out, @Nullable Object part) {
        if (part instanceof byte[] bytes) {
            writeHeader(out, "[B", bytes.length);
            out.update(bytes);
        } else if (part != null && part.getClass().isArray()) {
            int length = Array.getLength(part);
            writeHeader(out, part instanceof Object[] ? "[" : part.getClass().getName(), length);
            for (int i = 0; i < length; i++) {
                writeDeep(out, Array.get(part, i));
            }
        } else {
            write(out, part);
        }
    }

    private static void writeValue(MessageDigest out, Class<?> type, String text) {
        writeHeader(out, type.getName(), 1);
        writeText(out, text);
    }

    private static void writeHeader(MessageDigest out, String type, int count) {
        writeText(out, type);
        out.update(ByteBuffer.allocate(Integer.BYTES).putInt(count).array());
    }

    /** Writes chars, because a charset would turn all unpaired surrogates into the same bytes. */
    private static void writeText(MessageDigest out, String text) {
        ByteBuffer bytes = ByteBuffer.allocate(Integer.BYTES + Character.BYTES * text.length());
        bytes.putInt(text.length()).asCharBuffer().put(text);
        out.update(bytes.array());
    }
}
