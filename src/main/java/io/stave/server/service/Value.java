package io.stave.server.service;

import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * A value and what is known of it. A long one does not hold its bytes but says where they are:
 * {@link KeyValueService#open} reads them.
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
    private final byte[] bytes;
    private final @Nullable Chunks chunks;
    private final @Nullable String contentType;
    private final long written;
    private final long expiry;
    private long version;
    private boolean conditional;
    private @Nullable Object holder;

    private Value(
            Type type,
            byte[] bytes,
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
        return record == null ? 0 : ByteBuffer.wrap(record.bytes).getLong();
    }

    /** This value, written again with other bytes. */
    Value with(byte[] changed, long now) {
        return of(type, changed, contentType, now, expiry, 0);
    }

    /** This value, written again to expire at another time. */
    Value withExpiry(long changed) {
        Value value = new Value(type, bytes, chunks, contentType, written, changed, 0);
        value.conditional = conditional;
        return value;
    }

    /** This value as one that is too long to be held: its bytes have to be asked for. */
    public Value withoutBytes() {
        return chunks != null
                ? this
                : new Value(type, ELSEWHERE, new Chunks(0, bytes.length), contentType, written, expiry, version);
    }

    /** This value with its times by another clock, which is ahead by so many milliseconds. */
    public Value ahead(long millis) {
        if (millis == 0) {
            return this;
        }
        Value value = new Value(
                type, bytes, chunks, contentType, written + millis, expiry == NEVER ? NEVER : expiry + millis, version);
        value.conditional = conditional;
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
        return bytes;
    }

    public @Nullable Chunks chunks() {
        return chunks;
    }

    /** {@return the length in bytes, also of a long value} */
    public long length() {
        return chunks == null ? bytes.length : chunks.length();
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
