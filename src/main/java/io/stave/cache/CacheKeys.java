package io.stave.cache;

import io.stave.cache.Serialization.Graph;
import io.stave.cache.Serialization.UnreadableException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Converts an application's cache keys, which are Java objects, to IDs: the byte strings under which the entries are
 * stored. The first byte of an ID gives its layout:
 *
 * <pre>
 * 0x00-0x0e  written by release 0.3, whose IDs could confuse keys; dropped when the cache is opened
 * 0x0f       like 0x21, for a key that is valid in one JVM run only; dropped likewise
 * 0x10-0x1f  a short string, an int or a long, in its compact encoding
 * 0x20       the {@link KeyDigest}
 * 0x21       an opaque key: its family (4 bytes), and the SHA-256 of its serialized form
 * 0x30       not an entry: the extended deadline of the entry whose ID follows
 * </pre>
 *
 * <p><b>Opaque keys</b> are objects with an application-defined equality. They may ignore fields or case in
 * {@code equals}, and their hash codes may change with every JVM run, so no bytes identify them. They are stored with
 * their values and compared as objects in the {@link CacheIndex}. That is exact if a deserialized copy equals the
 * original, which is checked for each key.
 *
 * <p><b>Families.</b> Stored keys must be deserialized after a restart, but Spring's keys need not be listed in
 * {@link CacheOptions#classes}. A class is therefore trusted once the application has passed it in a key, and stored
 * keys are restored lazily. Keys whose classes allow them to be equal form a <i>family</i>, and all stored keys of a
 * family are deserialized when the application first uses one.
 */
final class CacheKeys {
    static final byte[] NOT_SERIALIZED = {};

    private static final byte SINGLE_RUN = 0x0f;
    private static final byte COMPACT = 0x10;
    private static final byte DIGEST = 0x20;
    private static final byte OPAQUE = 0x21;
    private static final byte DEADLINE = 0x30;

    /** IDs below this one are dropped when a cache is opened. */
    static final byte[] FIRST_DURABLE_ID = {COMPACT};

    /** The IDs of all entries are below this one. */
    static final byte[] END_OF_ENTRIES = {DEADLINE};

    private static final int MAX_COMPACT_LENGTH = 256;
    private static final int FAMILY_PREFIX_LENGTH = 1 + Integer.BYTES;

    private static final ClassValue<String> FAMILY = new ClassValue<>() {
        @Override
        protected String computeValue(Class<?> type) {
            return familyOf(type);
        }
    };

    private static final ClassValue<Boolean> SERIALIZES_HASH_CODE = new ClassValue<>() {
        @Override
        protected Boolean computeValue(Class<?> type) {
            return serializedFields(type)
                    .filter(field -> field.getType() == int.class || field.getType() == Integer.class)
                    .anyMatch(field -> field.getName().toLowerCase(Locale.ROOT).contains("hash"));
        }
    };

    private final Serialization serialization;
    private final boolean iterable;
    private final Map<String, Class<?>> trusted = new ConcurrentHashMap<>();

    /**
     * An iterable cache deserializes keys without first having seen their classes, so those must be explicitly allowed.
     */
    CacheKeys(Serialization serialization, boolean iterable) {
        this.serialization = serialization;
        this.iterable = iterable;
    }

    /** Throws {@link IllegalArgumentException} for a key whose equality would not survive being stored. */
    CacheKey of(@Nullable Object key) {
        if (key == null) {
            return new CacheKey(new byte[] {COMPACT}, NOT_SERIALIZED, null);
        }
        byte[] compact = Serialization.compact(key);
        if (compact != null && compact.length <= MAX_COMPACT_LENGTH) {
            compact[0] |= COMPACT;
            return new CacheKey(compact, NOT_SERIALIZED, null);
        }
        try {
            return composite(key);
        } catch (StackOverflowError e) {
            // The cycle may be in the key's own equals or hashCode, where it cannot be detected in advance.
            throw new IllegalArgumentException("cannot use " + key.getClass().getTypeName()
                    + " as a cache key: it contains itself or is nested too deeply");
        }
    }

    private CacheKey composite(Object key) {
        KeyDigest digest = new KeyDigest(key);
        if (!digest.opaqueClasses().isEmpty()) {
            return opaque(key, digest.opaqueClasses());
        }
        return new CacheKey(
                prefixed(DIGEST, digest.bytes()), iterable ? serialize(key).bytes() : NOT_SERIALIZED, null);
    }

    private Graph serialize(Object key) {
        Graph graph = new Graph(key, true);
        if (iterable) {
            serialization.requireAllowed(graph.classes());
        }
        return graph;
    }

    private CacheKey opaque(Object key, Set<Class<?>> parts) {
        Graph graph = serialize(key);
        // A cached hash code that is serialized with the key would be stale after a restart, so evictions would miss
        // the entry.
        boolean singleRun = graph.classes().stream().anyMatch(SERIALIZES_HASH_CODE::get) && graph.hasIdentityHashes();
        Object copy;
        try {
            copy = serialization.copy(graph);
        } catch (UnreadableException e) {
            throw new IllegalArgumentException(refusal(key, parts, "it cannot be deserialized: " + e.getCause()), e);
        }
        if (copy == null || !key.equals(copy) || !copy.equals(key) || key.hashCode() != copy.hashCode()) {
            throw new IllegalArgumentException(refusal(
                    key,
                    parts,
                    "a deserialized copy does not equal it or has another hash code. Implement equals and hashCode"
                            + " on serialized fields only, or use an ID as the key"));
        }
        graph.classes().forEach(this::trust);
        byte[] digest = KeyDigest.sha256().digest(graph.bytes());
        byte[] id = ByteBuffer.allocate(FAMILY_PREFIX_LENGTH + digest.length)
                .put(singleRun ? SINGLE_RUN : OPAQUE)
                .putInt(parts.stream()
                        .map(FAMILY::get)
                        .collect(Collectors.toSet())
                        .hashCode())
                .put(digest)
                .array();
        return new CacheKey(id, graph.bytes(), copy);
    }

    private static String refusal(Object key, Set<Class<?>> parts, String reason) {
        String contents = parts.contains(key.getClass())
                ? ""
                : parts.stream().map(Class::getTypeName).collect(Collectors.joining(", ", " containing ", ""));
        return "cannot use " + key.getClass().getTypeName() + contents + " as a cache key: " + reason;
    }

    /** Also trusts the field types, since a field may be null in this key but set in a stored one. */
    private void trust(Class<?> type) {
        Class<?> element = Serialization.elementType(type);
        if (trusted.put(element.getName(), element) == null) {
            serializedFields(element).map(Field::getType).forEach(this::trust);
        }
    }

    private static Stream<Field> serializedFields(Class<?> type) {
        return type.getName().startsWith("java.")
                ? Stream.empty()
                : Arrays.stream(type.getDeclaredFields())
                        .filter(field -> (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0);
    }

    /**
     * Returns the root of the class hierarchy. All classes whose {@code equals} may be defined by an interface share
     * one family.
     */
    private static String familyOf(Class<?> type) {
        Class<?> root = type;
        for (Class<?> next = type; next != null && next != Object.class && next != Record.class; ) {
            root = next;
            next = next.getSuperclass();
        }
        boolean hasInterface = Arrays.stream(root.getInterfaces())
                .anyMatch(face -> face != Comparable.class && face.getMethods().length > 0);
        return hasInterface ? "" : root.getName();
    }

    /** The prefix of the durable IDs in an opaque key's family. */
    static byte[] familyPrefix(CacheKey key) {
        byte[] prefix = Arrays.copyOf(key.id(), FAMILY_PREFIX_LENGTH);
        prefix[0] = OPAQUE;
        return prefix;
    }

    static byte[] deadlineId(byte[] id) {
        return prefixed(DEADLINE, id);
    }

    private static byte[] prefixed(byte tag, byte[] bytes) {
        return ByteBuffer.allocate(1 + bytes.length).put(tag).put(bytes).array();
    }

    /** Returns a new copy of the application's key of a stored entry. */
    Object decode(StoredEntry entry) throws UnreadableException {
        byte[] bytes = entry.key();
        if (bytes.length == 0) {
            bytes = entry.id().clone();
            bytes[0] ^= COMPACT;
        }
        return serialization.decodeKey(bytes, trusted);
    }

    /** Restores the opaque key of a stored entry. */
    CacheKey restore(StoredEntry entry) throws UnreadableException {
        Object copy = decode(entry);
        try {
            return new CacheKey(entry.id(), NOT_SERIALIZED, copy);
        } catch (RuntimeException e) {
            throw new UnreadableException(e); // from hashCode, if the class has gained a field that is now null
        }
    }
}
