package io.stave.engine.drop;

import io.stave.engine.format.segment.Drop;
import io.stave.internal.Bounds;
import org.jspecify.annotations.Nullable;

/**
 * One of the disjoint ranges of a purge.
 *
 * @param drop the newest drop of the purge that covers the range. It hides all that the others do there
 * @param older the older drop that was the delegate at first, if any
 * @param delegate see {@link Delegation}
 */
record Part(
        Bounds range,
        Drop drop,
        @Nullable Drop older,
        @Nullable Drop delegate) {

    Part(Bounds range, Drop drop, @Nullable Drop delegate) {
        this(range, drop, delegate, delegate);
    }

    Part withoutDelegate() {
        return new Part(range, drop, older, null);
    }
}
