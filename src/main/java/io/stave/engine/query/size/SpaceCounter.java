package io.stave.engine.query.size;

import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.LiveSegments;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Counts the keys that the keydir has in one key space, except for those that an <em>excluded</em> drop hides. A later
 * drop is <em>pending</em>: its keys stay in the count until the purge removes them from the keydir, or a
 * {@link Subtraction} finds them. So the count is the space's size whenever no drop is pending.
 *
 * <p>Guarded by the publication lock.
 */
final class SpaceCounter {

    final ByteBuffer prefix;
    final Bounds keys;

    /** The keys that had expired by this time are unknown, so the counter is wrong if the clock goes back further. */
    final long since;

    long permanent;
    boolean complete;
    boolean discarded;

    private final LiveSegments segments;
    private ExpiringKeys.@Nullable Space expiring;

    /** The expiries that earlier counters of the space knew. They are freed as their keys leave the keydir. */
    private final List<ExpiringKeys.Space> inherited = new ArrayList<>(0);

    private Drops excluded = Drops.NONE;

    /** No drop up to this sequence is pending. */
    private long lastExcluded;

    private @Nullable Subtraction subtraction;

    /** Creates a counter that excludes all these drops. */
    SpaceCounter(Bounds keys, long since, Drops drops, LiveSegments segments) {
        this.prefix = ByteBuffer.wrap(keys.from());
        this.keys = keys;
        this.since = since;
        this.segments = segments;
        exclude(drops, Long.MAX_VALUE);
    }

    /** Takes over the memory of the counter that this one replaces. */
    void succeed(SpaceCounter previous) {
        inherited.addAll(previous.inherited);
        if (previous.expiring != null) {
            inherited.add(previous.expiring);
        }
        inherited.removeIf(ExpiringKeys.Space::isEmpty);
    }

    // ---- keys

    void add(long high, int low, long expiry, Supplier<ExpiringKeys> table) {
        if (expiry == RecordFormat.NO_EXPIRY) {
            permanent++;
            return;
        }
        forgetInherited(high, low);
        expiring = expiring == null ? table.get().newSpace(since) : expiring;
        expiring.add(high, low, expiry);
    }

    /** Removes a key whose record is no longer in the keydir, or is about to be excluded. */
    void remove(long high, int low, Key key, Location record) {
        if (expires(record)) {
            forgetInherited(high, low);
            if (expiring != null) {
                expiring.remove(high, low);
            }
        } else if (!excluded.hide(key, record, segments)
                && (subtraction == null || !subtraction.hasPassed(key, record, segments))) {
            permanent--;
        }
    }

    private void forgetInherited(long high, int low) {
        for (int i = 0; i < inherited.size(); i++) {
            inherited.get(i).remove(high, low);
        }
    }

    static boolean expires(Location record) {
        return (record.flags & Location.EXPIRY) != 0;
    }

    /** Whether it has entries in the table of {@link ExpiringKeys}. */
    boolean hasExpiringKeys() {
        return (expiring != null && !expiring.isEmpty()) || !inherited.stream().allMatch(ExpiringKeys.Space::isEmpty);
    }

    boolean hasHadExpiringKeys() {
        return expiring != null;
    }

    boolean isValidAt(long now) {
        return now >= since && (expiring == null || expiring.reaches(now));
    }

    long size(long now) {
        return permanent + (expiring == null ? 0 : expiring.live(now));
    }

    // ---- drops

    /** Returns the subtraction of the pending drops, which starts if necessary, or null if none is pending. */
    @Nullable
    Subtraction pending(Drops unfinished) {
        List<Drop> later = unfinished.after(lastExcluded);
        if (subtraction != null && (later.isEmpty() || later.get(0).sequence() > subtraction.lastSequence())) {
            subtraction = null; // its drops have ended
        }
        if (subtraction == null && !later.isEmpty()) {
            List<Drop> pending = inSpace(later, Long.MAX_VALUE);
            if (pending.isEmpty()) {
                lastExcluded = later.get(later.size() - 1).sequence();
            } else {
                subtraction = new Subtraction(pending, keys);
            }
        }
        return subtraction;
    }

    @SuppressWarnings("ReferenceEquality") // identity is meant
    boolean isSubtracting(Subtraction running) {
        return !discarded && subtraction == running;
    }

    /** Ends the subtraction, so that its drops are excluded. */
    void subtracted(Subtraction finished, Drops unfinished) {
        exclude(unfinished, finished.lastSequence());
        subtraction = null;
    }

    private void exclude(Drops unfinished, long lastSequence) {
        List<Drop> drops = inSpace(unfinished.list(), lastSequence);
        excluded = drops.size() == unfinished.list().size() ? unfinished : Drops.of(drops, 0);
        if (!drops.isEmpty()) {
            lastExcluded = Math.max(lastExcluded, drops.get(drops.size() - 1).sequence());
        }
    }

    private List<Drop> inSpace(List<Drop> drops, long lastSequence) {
        List<Drop> found = new ArrayList<>();
        for (Drop drop : drops) {
            if (drop.sequence() <= lastSequence && drop.range().overlaps(keys)) {
                found.add(drop);
            }
        }
        return found;
    }

    /** Frees what it knows of drops, all of which have ended. */
    void forgetDrops() {
        excluded = Drops.NONE;
        subtraction = null;
    }
}
