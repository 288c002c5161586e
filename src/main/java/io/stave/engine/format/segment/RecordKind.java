package io.stave.engine.format.segment;

import java.util.Arrays;

/**
 * What a record is. Code that treats kinds differently uses a switch expression without a default, or a method here, so
 * that a new kind fails to compile wherever it needs a decision.
 */
public enum RecordKind {
    /** Any unassigned code. That includes 0, so zero fill never parses as a record. */
    INVALID(0),

    /** A key and its value. */
    PUT(1),

    /** A delete. It has no value and no expiry. */
    TOMBSTONE(2),

    /** A key whose value is stored in a blob file. The record's value is the blob reference. */
    BLOB(3),

    /**
     * Has no key, value or flags. Its sequence field holds an offset: this segment up to that offset, and every earlier
     * unsealed segment, was synced before the marker was written (I4).
     */
    SYNC_MARKER(4),

    /** A {@link SegmentLink}. It has no key, value or flags, and is valid only as a segment's first record. */
    LINK(5),

    /** Holds the dictionary of a compressed segment as its value. It has no key, flags or sequence. */
    DICTIONARY(6),

    /** Begins a {@link Drop}. Its key may be empty. */
    DROP(7),

    /** Ends a {@link Drop}. It has no key. */
    DROP_END(8);

    /** What a record applies to. */
    public enum Scope {
        /** One key. Only these records reach hints, the keydir and merges, each as a {@link KeyEntry}. */
        KEY,
        /** A range of keys. Such a record has a sequence too. */
        RANGE,
        /** Only the file. Such a record has no sequence. */
        SEGMENT
    }

    private static final RecordKind[] BY_CODE = new RecordKind[1 << Byte.SIZE];

    static {
        Arrays.fill(BY_CODE, INVALID);
        for (RecordKind kind : values()) {
            BY_CODE[kind.code] = kind;
        }
    }

    /** The byte that records and hints store. */
    public final byte code;

    RecordKind(int code) {
        this.code = (byte) code;
    }

    public static RecordKind of(byte code) {
        return BY_CODE[Byte.toUnsignedInt(code)];
    }

    public Scope scope() {
        return switch (this) {
            case PUT, TOMBSTONE, BLOB -> Scope.KEY;
            case DROP, DROP_END -> Scope.RANGE;
            case SYNC_MARKER, LINK, DICTIONARY, INVALID -> Scope.SEGMENT;
        };
    }

    /** Whether it sets the whole value of its key. Any other record of a key deletes that. */
    public boolean isPut() {
        return switch (this) {
            case PUT, BLOB -> true;
            case TOMBSTONE, DROP, DROP_END, SYNC_MARKER, LINK, DICTIONARY, INVALID -> false;
        };
    }
}
