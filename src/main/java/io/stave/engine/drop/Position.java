package io.stave.engine.drop;

import org.jspecify.annotations.Nullable;

/**
 * A place in the walk of a purge: the index of a {@link Part}, and the key at which to continue, or null for its start.
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record Position(int part, byte @Nullable [] key) {
    static final Position START = new Position(0, null);
}
