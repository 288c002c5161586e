package io.stave.server.service;

import java.nio.ByteBuffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A value and its metadata. A chunked value holds only the location of its bytes; {@link KeyValueService#open} reads
 * them.
 *
 * <p>A value that results from a partial update holds a {@link Revision} and assembles its bytes on demand. It must be
 * assembled before another thread sees it.
 */
public final class Value {

    /** The expiry of a value that does not expire. */
    public static final long NEVER = 0;

    /** The maximum length of an inline value, 1 MiB. Longer values are stored in chunks of this length. */
    public static final int CHUNK_LENGTH = 1 << 20;

    /**
     * A reference to the chunks of a value.
     *
     * @param id the id in the chunks' keys
     * @param length the total length in bytes
     */
    public record Chunks(long id, long length) {}

    /** The type of a value. Ordinals are stored, so add new constants at the end. */
    public enum Type {
        /** Opaque bytes, which increment commands treat as a number. */
        STRING,
        /** Named fields with values, encoded by {@link Hash}. */
        HASH
    }

    /** The maximum length of a content type in characters. */
    public static final int MAX_CONTENT_TYPE = 255;

    private static final byte[] NO_BYTES = {};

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

    /** Creates a value whose bytes are in the encoding of its type. */
    public static Value of(
            Type type, byte[] bytes, @Nullable String contentType, long written, long expiry, long version) {
        return new Value(type, bytes, null, contentType, written, expiry, version);
    }

    public static Value of(Chunks chunks, @Nullable String contentType, long written, long expiry, long version) {
        return new Value(Type.STRING, NO_BYTES, chunks, contentType, written, expiry, version);
    }

    /** {@return whether a content type is valid: up to 255 printable ASCII characters} */
    public static boolean isContentType(String type) {
        return type.length() <= MAX_CONTENT_TYPE && type.chars().allMatch(c -> c >= ' ' && c < 0x7F);
    }

    /** Decodes the 8-byte number in an internal record, or returns 0 for null. */
    public static long number(@Nullable Value record) {
        return record == null ? 0 : ByteBuffer.wrap(record.bytes()).getLong();
    }

    /** Returns a copy with different bytes, for a new write. */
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

    /** Returns a copy with a different expiry, for a new write. */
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

    /** Returns this value as if it were chunked, so that its bytes must be fetched separately. */
    public Value withoutBytes() {
        return chunks != null
                ? this
                : new Value(type, NO_BYTES, new Chunks(0, length()), contentType, written, expiry, version);
    }

    /** Returns this value with its times shifted forward by {@code millis}. */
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

    /** {@return whether the value is stored in chunks, in which case {@link #bytes()} is empty} */
    public boolean isChunked() {
        return chunks != null;
    }

    /** {@return the backing array, which must not be modified} */
    public byte[] bytes() {
        if (bytes == null) {
            bytes = Objects.requireNonNull(revision).buffer().toBytes();
        }
        return bytes;
    }

    public @Nullable Chunks chunks() {
        return chunks;
    }

    /** {@return the length in bytes, even of a chunked value} */
    public long length() {
        return chunks == null ? inlineLength() : chunks.length();
    }

    /** {@return the length of {@link #bytes()}, without assembling them} */
    public int inlineLength() {
        return bytes != null ? bytes.length : Objects.requireNonNull(revision).length();
    }

    /** {@return the content type, such as {@code image/png}, or null if none was given} */
    public @Nullable String contentType() {
        return contentType;
    }

    /** {@return the time of the write, in epoch milliseconds} */
    public long written() {
        return written;
    }

    /** {@return the time at which the key expires, in epoch milliseconds, or {@link #NEVER}} */
    public long expiry() {
        return expiry;
    }

    public boolean hasExpired(long now) {
        return expiry != NEVER && expiry <= now;
    }

    /** {@return the version of the write, at least 1} */
    public long version() {
        return version;
    }

    /** {@return the object passed to {@link #setHolder}, or null} */
    public @Nullable Object holder() {
        return holder;
    }

    /** Records where a chunked value can be read, for services with several stores. */
    public void setHolder(Object place) {
        holder = place;
    }

    /** Whether it was written by a conditional put, where that is recorded. */
    public boolean isConditional() {
        return conditional;
    }

    /** Marks the value as conditionally written. Call before publishing it. */
    public void markConditional() {
        conditional = true;
    }

    /** Sets the version that the store assigned. Call before publishing the value. */
    void setVersion(long given) {
        version = given;
    }
}
