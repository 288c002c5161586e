package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.RecordOrder;

/**
 * The value of a key in a map: its location, and the order of its record, which counts only while the keydir is filled.
 * Not thread-safe.
 */
final class Place {

    /** The length of the encoded value. */
    static final int LENGTH = Integer.BYTES + Long.BYTES + Long.BYTES;

    int segment;
    long packed;
    long order;

    void set(int newSegment, long newPacked, long newOrder) {
        segment = newSegment;
        packed = newPacked;
        order = newOrder;
    }

    boolean isTombstone() {
        return RecordOrder.isTombstone(order);
    }
}
