package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.RecordOrder;

/**
 * A map value: a record's location, plus its order, which matters only while the keydir is being filled. Not
 * thread-safe.
 */
final class MapValue {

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
