package io.stave.server.service;

import io.stave.server.replica.Due;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.service.ServiceException.Reason;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.Stream;

/** A key in its namespace, in the bytes it has in the store, whose order it has. */
public final class Key implements Comparable<Key> {

    /** Greatest length of what users give, in bytes; the least is 0. */
    public static final int MAX_LENGTH = 65_000;

    /** First bytes of what the service keeps for itself; a namespace's prefix begins with 0 to 64. */
    public static final byte DUE = (byte) 0xFA;

    static final byte LAST_WRITE = (byte) 0xFB;

    public static final byte IDEMPOTENCY = (byte) 0xFC;

    public static final byte UPLOAD = (byte) 0xFD;
    static final byte CHUNK = (byte) 0xFE;
    public static final byte SERVICE = (byte) 0xFF;

    private final byte[] stored;
    private final int prefixLength;
    private int hash;

    private Key(byte[] stored, int prefixLength) {
        this.stored = stored;
        this.prefixLength = prefixLength;
    }

    /**
     * Makes a key; the bytes are copied.
     *
     * @throws ServiceException if it is too long
     */
    public static Key of(Namespace namespace, byte[] bytes) {
        return of(namespace, bytes, 0, bytes.length);
    }

    /** Likewise, of a part of an array. */
    public static Key of(Namespace namespace, byte[] bytes, int from, int length) {
        if (length > MAX_LENGTH) {
            throw new ServiceException(
                    Reason.KEY_TOO_LONG, "a key has at most " + MAX_LENGTH + " bytes, this one has " + length);
        }
        byte[] prefix = namespace.prefix();
        byte[] stored = Arrays.copyOf(prefix, prefix.length + length);
        System.arraycopy(bytes, from, stored, prefix.length, length);
        return new Key(stored, prefix.length);
    }

    /** A key as it was found in the store. */
    public static Key ofStored(byte[] stored, int prefixLength) {
        return new Key(stored, prefixLength);
    }

    /** Likewise, where its first byte has to tell whose it is. */
    public static Key ofStored(byte[] stored) {
        if (stored.length == 0) {
            throw new IllegalArgumentException("a key has a first byte");
        }
        int nameLength = stored[0] < 0 ? 0 : stored[0];
        return new Key(stored, 1 + nameLength);
    }

    /** Whether the bytes of its values are in the store as they are, without a {@link StoredForm}. */
    public boolean isPlain() {
        return stored[0] == UPLOAD || stored[0] == CHUNK;
    }

    /** Whether it is a record of the service, and not of a namespace. */
    public boolean isOfService() {
        return stored[0] < 0;
    }

    /** A record of the service's own. */
    public static Key ofService(byte space, byte[]... parts) {
        int length = 1 + Arrays.stream(parts).mapToInt(part -> part.length).sum();
        ByteBuffer stored = ByteBuffer.allocate(length).put(space);
        for (byte[] part : parts) {
            stored.put(part);
        }
        return new Key(stored.array(), 1);
    }

    /** The record of an upload of a long value, which names the key that it is for. */
    public static Key ofUpload(long id) {
        return ofService(UPLOAD, bytes(id));
    }

    /** A chunk of a long value, from 0. */
    public static Key ofChunk(long id, int number) {
        return ofService(
                CHUNK,
                bytes(id),
                ByteBuffer.allocate(Integer.BYTES).putInt(number).array());
    }

    private static byte[] bytes(long id) {
        return ByteBuffer.allocate(Long.BYTES).putLong(id).array();
    }

    /** The record that says when this key was written or deleted last, where its value does not. */
    public Key lastWrite() {
        return ofService(LAST_WRITE, stored);
    }

    /** Whether this is such a record. */
    public boolean isLastWrite() {
        return stored[0] == LAST_WRITE;
    }

    /** What the keys of {@link #lastWrite} begin with for all keys that begin with some bytes in the store. */
    public static byte[] lastWrites(byte[] prefix) {
        return ofService(LAST_WRITE, prefix).stored();
    }

    /** The record that says at what time of day this key expires, see {@link Due}. */
    public Key due() {
        return ofService(DUE, stored);
    }

    /** The key that a record is about: that of {@link #lastWrite} or {@link #due}, or else this one. */
    public Key subject() {
        return stored[0] == LAST_WRITE || stored[0] == DUE
                ? ofStored(Arrays.copyOfRange(stored, 1, stored.length))
                : this;
    }

    /** {@return the key of a record that belongs to no namespace, for what all servers of a cluster have to know} */
    public static Key ofServers(String name) {
        return ofService(SERVICE, ("servers/" + name).getBytes(StandardCharsets.US_ASCII));
    }

    /** Whether it is a record without which no node can join or leave, and no token be withdrawn. */
    boolean isAboutMembers() {
        return Stream.of("shards", "regions", "forms", "reads", "tokens", "removed/")
                .anyMatch(name -> startsWith(ofServers(name).stored));
    }

    /** {@return whether its bytes in the store begin with some} */
    public boolean startsWith(byte[] prefix) {
        return stored.length >= prefix.length && Arrays.equals(stored, 0, prefix.length, prefix, 0, prefix.length);
    }

    /** The bytes in the store; not to be changed. */
    public byte[] stored() {
        return stored;
    }

    /** {@return what the user gave, in a new array} */
    public byte[] bytes() {
        return Arrays.copyOfRange(stored, prefixLength, stored.length);
    }

    /** {@return the namespace that it is in; the default one for records of the service} */
    public Namespace namespace() {
        return prefixLength == 1
                ? Namespace.DEFAULT
                : Namespace.of(new String(stored, 1, prefixLength - 1, StandardCharsets.US_ASCII));
    }

    /** {@return how many bytes the user gave} */
    public int length() {
        return stored.length - prefixLength;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Key that && Arrays.equals(stored, that.stored);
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

    /** Maps need it where many keys have one hash, which anybody can choose. */
    @Override
    public int compareTo(Key other) {
        return Arrays.compareUnsigned(stored, other.stored);
    }

    @Override
    public String toString() {
        return "Key[" + length() + " bytes]";
    }
}
