package io.stave.engine.keydir.chronicle;

import io.stave.engine.keydir.RecordOrder;

/**
 * The mutable value that the Chronicle Map keydir stores for each key: the record's segment, its packed location within
 * that segment, and its {@link RecordOrder}. The order is needed only while the keydir is loaded, to decide which of
 * two records of a key is newer. Not thread-safe.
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
