package io.stave.engine.model;

import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The model's knowledge of one key.
 *
 * <p>An expired value is hidden, and the store may drop it. If the clock goes back before it is dropped, it becomes
 * visible again, and the model cannot tell which happened. In neither case may an older value appear.
 *
 * @param held the value, expired or not, or null if the key is absent
 * @param lapsed whether the clock has ever reached its expiry
 * @param ghosts expired values that stayed hidden after the clock went back; the next open may recover them
 */
record KeyModel(@Nullable ModelValue held, boolean lapsed, Set<ModelValue> ghosts) {

    /** The model of an absent key. */
    static final KeyModel EMPTY = new KeyModel(null, false, Set.of());

    static KeyModel of(ModelValue held, long now) {
        return new KeyModel(held, held.expired(now), Set.of());
    }

    /** Returns this model after the clock has reached {@code now}. */
    KeyModel at(long now) {
        return held != null && held.expired(now) ? new KeyModel(held, true, ghosts) : this;
    }

    /** Returns the value that must be visible, or null. */
    @Nullable
    ModelValue visible(long now) {
        return held == null || held.expired(now) ? null : held;
    }

    /** Whether the value may be visible after an open or after the clock was set back; null means absent. */
    boolean allows(@Nullable ModelValue shown, long now) {
        if (shown == null) {
            return held == null || lapsed || held.expired(now);
        }
        return !shown.expired(now)
                && ((held != null && held.matches(shown)) || ghosts.stream().anyMatch(ghost -> ghost.matches(shown)));
    }

    /** Returns the model after observing {@code shown}, which must be allowed. */
    KeyModel after(@Nullable ModelValue shown, long now) {
        if (shown != null) {
            return new KeyModel(shown, lapsed || !ghosts.isEmpty() || shown.expired(now), Set.of());
        }
        Set<ModelValue> still = new HashSet<>(ghosts);
        if (held != null) {
            still.add(held);
        }
        return still.isEmpty() ? EMPTY : new KeyModel(null, false, still);
    }

    /** Combines two models that match the same observation. */
    KeyModel or(KeyModel other) {
        Set<ModelValue> all = new HashSet<>(ghosts);
        all.addAll(other.ghosts);
        return new KeyModel(held, lapsed || other.lapsed, all);
    }
}
