package io.stave.server.service;

import java.nio.ByteBuffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A value and what is known of it. A long one does not hold its bytes but says where they are:
 * {@link KeyValueService#open} reads them.
 *
 * <p>A value that results from a partial update holds a {@link Revision} and assembles its bytes on demand. It must be
 * assembled before another thread sees it.
 */
public final class Value {

    /** The expiry of a value that has none. */
    public static final long NEVER = 0;

    /** Greatest length in bytes of a value that is kept whole, 1 MiB. A longer one lies in chunks of this length. */
    public static final int CHUNK_LENGTH = 1 << 20;

    /**
     * The chunks of a long value.
     *
     * @param id what their keys begin with
     * @param length of the whole value in bytes
     */
    public record Chunks(long id, long length) {}

    /** What a value is. The order is that of the numbers in stored values: new ones go to the end. */
    public enum Type {
        /** Bytes, which mean nothing to the service; or a number, to the commands that add to one. */
        STRING,
        /** Fields with values of their own: {@link Hash}. */
        HASH
    }

    /** Greatest length of a content type in characters. */
    public static final int MAX_CONTENT_TYPE = 255;

    private static final byte[] ELSEWHERE = {};

    private final Type type;

    /** Null until {@link #revision} is assembled. */
    private byte @Nullable [] bytes;

    private @Nullable Revision<?> revision;
    private final @Nullable Chunks chunks;
    private final @Nullable String contentType;
    private final long written;
    private final long expiry;
    private long version;
    private boolean conditional;
    private @Nullable Object holder;

    private Value(
            Type type,
            byte @Nullable [] bytes,
            @Nullable Chunks chunks,
            @Nullable String contentType,
            long written,
            long expiry,
            long version) {
        this.type = type;
        this.bytes = bytes;
        this.chunks = chunks;
        this.contentType = contentType;
        this.written = written;
        this.expiry = expiry;
        this.version = version;
    }

    public static Value of(byte[] bytes, @Nullable String contentType, long written, long expiry, long version) {
        return of(Type.STRING, bytes, contentType, written, expiry, version);
    }

    /** A value whose bytes are in the form that its type has for them. */
    public static Value of(
            Type type, byte[] bytes, @Nullable String contentType, long written, long expiry, long version) {
        return new Value(type, bytes, null, contentType, written, expiry, version);
    }

    public static Value of(Chunks chunks, @Nullable String contentType, long written, long expiry, long version) {
        return new Value(Type.STRING, ELSEWHERE, chunks, contentType, written, expiry, version);
    }

    /** {@return whether a content type can be kept: up to 255 printable ASCII characters} */
    public static boolean isContentType(String type) {
        return type.length() <= MAX_CONTENT_TYPE && type.chars().allMatch(c -> c >= ' ' && c < 0x7F);
    }

    /** The number that a record of the service has in 8 bytes; 0 if there is no record. */
    public static long number(@Nullable Value record) {
        return record == null ? 0 : ByteBuffer.wrap(record.bytes()).getLong();
    }

    /** This value, written again with other bytes. */
    Value with(byte[] changed, long now) {
        return of(type, changed, contentType, now, expiry, 0);
    }

    /** {@return the revision that a partial update of a string starts from} */
    @SuppressWarnings("unchecked") // The type determines the kind of buffer.
    static Revision<StringEditor> stringRevision(@Nullable Value string) {
        if (string != null && string.revision != null) {
            return (Revision<StringEditor>) string.revision;
        }
        byte[] original = string == null ? new byte[0] : string.bytes();
        return Revision.of(() -> new StringEditor(original));
    }

    /** {@return the revision that an update of a hash starts from} */
    @SuppressWarnings("unchecked") // The type determines the kind of buffer.
    static Revision<HashEditor> hashRevision(@Nullable Value hash) {
        if (hash != null && hash.revision != null) {
            return (Revision<HashEditor>) hash.revision;
        }
        Hash original = Hash.of(hash);
        return Revision.of(() -> new HashEditor(original));
    }

    /** {@return the result of a partial update, with the content type and expiry of the previous value, if any} */
    static Value updated(@Nullable Value previous, Type type, Revision<?> contents, long now) {
        Value value = previous == null
                ? new Value(type, null, null, null, now, NEVER, 0)
                : new Value(type, null, null, previous.contentType, now, previous.expiry, 0);
        value.revision = contents;
        if (contents.isMuchShorterThanOriginal()) {
            value.detach(); // Limits count the new length, so the longer original must not stay reachable.
        }
        return value;
    }

    /** This value, written again to expire at another time. */
    Value withExpiry(long changed) {
        return copy(written, changed, 0);
    }

    private Value copy(long newWritten, long newExpiry, long newVersion) {
        Value value = new Value(type, bytes, chunks, contentType, newWritten, newExpiry, newVersion);
        value.revision = revision;
        value.conditional = conditional;
        return value;
    }

    boolean isAssembled() {
        return bytes != null;
    }

    /** Assembles the bytes and drops the revision, with the buffers and edits that it keeps reachable. */
    public void detach() {
        bytes = bytes();
        revision = null;
    }

    /**
     * {@return a value to keep for rollback once a later write has replaced this one} It holds no assembled bytes. This
     * instance, to which results may refer, is {@linkplain #detach detached} instead.
     */
    public Value superseded() {
        if (revision == null || bytes == null) {
            return this;
        }
        Value light = copy(written, expiry, version);
        light.bytes = null;
        detach();
        return light;
    }

    /** This value as one that is too long to be held: its bytes have to be asked for. */
    public Value withoutBytes() {
        return chunks != null
                ? this
                : new Value(type, ELSEWHERE, new Chunks(0, length()), contentType, written, expiry, version);
    }

    /** This value with its times by another clock, which is ahead by so many milliseconds. */
    public Value ahead(long millis) {
        if (millis == 0) {
            return this;
        }
        Value value = copy(written + millis, expiry == NEVER ? NEVER : expiry + millis, version);
        value.holder = holder;
        return value;
    }

    public Type type() {
        return type;
    }

    /** {@return whether the bytes lie in chunks, so that {@link #bytes()} has none of them} */
    public boolean isLong() {
        return chunks != null;
    }

    /** {@return the bytes; the same array each time, not to be changed} */
    public byte[] bytes() {
        if (bytes == null) {
            bytes = Objects.requireNonNull(revision).buffer().toBytes();
        }
        return bytes;
    }

    public @Nullable Chunks chunks() {
        return chunks;
    }

    /** {@return the length in bytes, also of a long value} */
    public long length() {
        return chunks == null ? inlineLength() : chunks.length();
    }

    /** {@return the length of {@link #bytes()}, without assembling them} */
    public int inlineLength() {
        return bytes != null ? bytes.length : Objects.requireNonNull(revision).length();
    }

    /** {@return what the value was put as, for example {@code image/png}; null if nobody said} */
    public @Nullable String contentType() {
        return contentType;
    }

    /** {@return when it was put, in milliseconds since 1970} */
    public long written() {
        return written;
    }

    /** {@return from when on the key is absent, in milliseconds since 1970; or {@link #NEVER}} */
    public long expiry() {
        return expiry;
    }

    public boolean hasExpired(long now) {
        return expiry != NEVER && expiry <= now;
    }

    /** {@return the version of the write that put it, 1 or more} */
    public long version() {
        return version;
    }

    /** {@return what {@link #heldBy} was told; null if nothing} */
    public @Nullable Object holder() {
        return holder;
    }

    /** Notes where the chunks of a long value can be read, for a service that has them at several places. */
    public void heldBy(Object place) {
        holder = place;
    }

    /** Whether it was put under a condition, as far as that is noted. */
    public boolean isConditional() {
        return conditional;
    }

    /** Notes that; before anybody else sees the value. */
    public void underCondition() {
        conditional = true;
    }

    /** Says what the store has numbered this write; before anybody else sees the value. */
    void numbered(long given) {
        version = given;
    }
}
