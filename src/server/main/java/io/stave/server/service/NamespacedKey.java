package io.stave.server.service;

import io.stave.server.service.ServiceException.Reason;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.Stream;

/** A key with its namespace, in its stored encoding. Keys are ordered by those bytes. */
public final class NamespacedKey implements Comparable<NamespacedKey> {

    /** The maximum length of a user key in bytes. Empty keys are allowed. */
    public static final int MAX_LENGTH = 65_000;

    /** The first bytes of internal records. Namespace prefixes start with 0 to 64. */
    public static final byte DUE = (byte) 0xFA;

    static final byte LAST_WRITE = (byte) 0xFB;

    public static final byte IDEMPOTENCY = (byte) 0xFC;

    public static final byte UPLOAD = (byte) 0xFD;
    static final byte CHUNK = (byte) 0xFE;
    public static final byte SERVICE = (byte) 0xFF;

    private final byte[] stored;
    private final int prefixLength;
    private int hash;

    private NamespacedKey(byte[] stored, int prefixLength) {
        this.stored = stored;
        this.prefixLength = prefixLength;
    }

    /**
     * Creates a key from a copy of the bytes.
     *
     * @throws ServiceException if it is too long
     */
    public static NamespacedKey of(Namespace namespace, byte[] bytes) {
        return of(namespace, bytes, 0, bytes.length);
    }

    /** Creates a key from a range of an array. */
    public static NamespacedKey of(Namespace namespace, byte[] bytes, int from, int length) {
        if (length > MAX_LENGTH) {
            throw new ServiceException(
                    Reason.KEY_TOO_LONG, "a key has at most " + MAX_LENGTH + " bytes, this one has " + length);
        }
        byte[] prefix = namespace.prefix();
        byte[] stored = Arrays.copyOf(prefix, prefix.length + length);
        System.arraycopy(bytes, from, stored, prefix.length, length);
        return new NamespacedKey(stored, prefix.length);
    }

    /** Wraps a stored key. */
    public static NamespacedKey ofStored(byte[] stored, int prefixLength) {
        return new NamespacedKey(stored, prefixLength);
    }

    /** Wraps a stored key, deriving the prefix length from its first byte. */
    public static NamespacedKey ofStored(byte[] stored) {
        if (stored.length == 0) {
            throw new IllegalArgumentException("a stored key cannot be empty");
        }
        int nameLength = stored[0] < 0 ? 0 : stored[0];
        return new NamespacedKey(stored, 1 + nameLength);
    }

    /** Whether this key's values are stored raw, without the value header. */
    public boolean isPlain() {
        return stored[0] == UPLOAD || stored[0] == CHUNK;
    }

    /** Whether this is an internal record rather than a user key. */
    public boolean isInternal() {
        return stored[0] < 0;
    }

    /** The key of an internal record. */
    public static NamespacedKey internal(byte space, byte[]... parts) {
        int length = 1 + Arrays.stream(parts).mapToInt(part -> part.length).sum();
        ByteBuffer stored = ByteBuffer.allocate(length).put(space);
        for (byte[] part : parts) {
            stored.put(part);
        }
        return new NamespacedKey(stored.array(), 1);
    }

    /** The key of the record that tracks a chunked upload and names its destination key. */
    public static NamespacedKey ofUpload(long id) {
        return internal(UPLOAD, bytes(id));
    }

    /** The key of a chunk, numbered from 0. */
    public static NamespacedKey ofChunk(long id, int number) {
        return internal(
                CHUNK,
                bytes(id),
                ByteBuffer.allocate(Integer.BYTES).putInt(number).array());
    }

    private static byte[] bytes(long id) {
        return ByteBuffer.allocate(Long.BYTES).putLong(id).array();
    }

    /** The key of the record of when this key was last written or deleted, for cases where its value does not tell. */
    public NamespacedKey lastWrite() {
        return internal(LAST_WRITE, stored);
    }

    /** Whether this is the key of a {@link #lastWrite} record. */
    public boolean isLastWrite() {
        return stored[0] == LAST_WRITE;
    }

    /** The prefix of the {@link #lastWrite} records of all keys with a given stored prefix. */
    public static byte[] lastWrites(byte[] prefix) {
        return internal(LAST_WRITE, prefix).stored();
    }

    /** The key of the record of this key's wall-clock expiry. */
    public NamespacedKey due() {
        return internal(DUE, stored);
    }

    /** The key that a {@link #lastWrite} or {@link #due} record describes; otherwise this key. */
    public NamespacedKey subject() {
        return stored[0] == LAST_WRITE || stored[0] == DUE
                ? ofStored(Arrays.copyOfRange(stored, 1, stored.length))
                : this;
    }

    /** {@return the key of an internal record that is shared by all nodes of a cluster} */
    public static NamespacedKey clusterRecord(String name) {
        return internal(SERVICE, ("servers/" + name).getBytes(StandardCharsets.US_ASCII));
    }

    /** Whether this record must be writable for nodes to join or leave, or for tokens to be revoked. */
    boolean isMembershipRecord() {
        return Stream.of("shards", "regions", "forms", "reads", "tokens", "removed/")
                .anyMatch(name -> startsWith(clusterRecord(name).stored));
    }

    /** {@return whether the stored bytes start with a prefix} */
    public boolean startsWith(byte[] prefix) {
        return stored.length >= prefix.length && Arrays.equals(stored, 0, prefix.length, prefix, 0, prefix.length);
    }

    /** The stored bytes, which must not be modified. */
    public byte[] stored() {
        return stored;
    }

    /** {@return a copy of the user key} */
    public byte[] bytes() {
        return Arrays.copyOfRange(stored, prefixLength, stored.length);
    }

    /** {@return the key's namespace, or the default one for internal records} */
    public Namespace namespace() {
        return prefixLength == 1
                ? Namespace.DEFAULT
                : Namespace.of(new String(stored, 1, prefixLength - 1, StandardCharsets.US_ASCII));
    }

    /** {@return the length of the user key} */
    public int length() {
        return stored.length - prefixLength;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof NamespacedKey that && Arrays.equals(stored, that.stored);
    }

    @Override
    public int hashCode() {
        int known = hash;
        if (known == 0) {
            known = Arrays.hashCode(stored);
            hash = known;
        }
        return known;
    }

    /** Keeps hash maps fast when a client chooses keys with colliding hash codes. */
    @Override
    public int compareTo(NamespacedKey other) {
        return Arrays.compareUnsigned(stored, other.stored);
    }

    @Override
    public String toString() {
        return "Key[" + length() + " bytes]";
    }
}
