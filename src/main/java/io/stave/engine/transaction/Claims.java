package io.stave.engine.transaction;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.lock.Mutex;
import io.stave.engine.write.IntervalTree;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The claims in a {@link TurnQueue}, by age. Once there are many, they are also indexed by the ranges that they read
 * and write, so that unrelated claims add a logarithmic cost to a search. A search may miss a claim that is just being
 * added. Thread-safe; whole footprints are compared outside the lock.
 */
final class Claims {

    /**
     * How many of the oldest claims on one range can keep a call without a ticket from committing. Later ones are
     * nearly always asleep behind them, and are protected once they move up.
     */
    private static final int PROTECTED_PER_RANGE = 8;

    /** Up to this many, searching them all costs less than the index does. */
    private static final int MAX_UNINDEXED = 80;

    /** The claims on one range, which on a hot key are thousands. */
    private static final class Holders extends IntervalTree.Node {
        final NavigableSet<Claim> claims = new ConcurrentSkipListSet<>(Claim.BY_AGE);

        Holders(Bounds range) {
            super(range);
        }
    }

    /** The claims by the ranges that they read, or by those that they write. */
    private static final class Index {
        private final IntervalTree tree = new IntervalTree();
        private final Map<Bounds, Holders> byRange = new TreeMap<>((one, other) -> {
            int order = Bounds.compare(one.from(), other.from());
            return order != 0 ? order : Bounds.compare(one.to(), other.to());
        });

        void add(Claim claim, List<Bounds> ranges) {
            for (Bounds range : ranges) {
                Holders holders = byRange.get(range);
                if (holders == null) {
                    holders = new Holders(range);
                    byRange.put(range, holders);
                    tree.add(holders);
                }
                holders.claims.add(claim);
            }
        }

        void remove(Claim claim, List<Bounds> ranges) {
            for (Bounds range : ranges) {
                Holders holders = byRange.get(range);
                if (holders != null && holders.claims.remove(claim) && holders.claims.isEmpty()) {
                    byRange.remove(range);
                    tree.remove(holders);
                }
            }
        }

        void collect(List<Bounds> ranges, Set<Holders> into) {
            for (Bounds range : ranges) {
                tree.forEachOverlapping(range, node -> into.add((Holders) node));
            }
        }
    }

    private final NavigableSet<Claim> all = new ConcurrentSkipListSet<>(Claim.BY_AGE);
    private final Mutex lock = new Mutex();

    /** Set under the lock when there are too many claims, and cleared when there are none. */
    private volatile boolean indexing;

    @GuardedBy("lock")
    private final Index readers = new Index();

    @GuardedBy("lock")
    private final Index writers = new Index();

    /** Adds a claim, or indexes it by its new footprint. */
    void put(Claim claim) {
        all.add(claim);
        if (!claim.isHeld()) { // another thread has revoked it
            remove(claim);
        } else if (indexing || all.size() > MAX_UNINDEXED) {
            index(claim);
        }
    }

    private void index(Claim changed) {
        lock.lock();
        try {
            Collection<Claim> missing = indexing ? List.of(changed) : all;
            indexing = true;
            for (Claim claim : missing) {
                if (claim.isHeld()) {
                    unindex(claim);
                    claim.indexed = claim.footprint;
                    readers.add(claim, claim.indexed.readOutline());
                    writers.add(claim, claim.indexed.writeOutline());
                }
            }
        } finally {
            lock.unlock();
        }
    }

    /** Removes a claim that has ended. */
    void remove(Claim claim) {
        all.remove(claim);
        if (indexing || !claim.indexed.equals(Footprint.NONE)) {
            lock.lock();
            try {
                unindex(claim);
                indexing = indexing && !all.isEmpty();
            } finally {
                lock.unlock();
            }
        }
    }

    @GuardedBy("lock")
    private void unindex(Claim claim) {
        readers.remove(claim, claim.indexed.readOutline());
        writers.remove(claim, claim.indexed.writeOutline());
        claim.indexed = Footprint.NONE;
    }

    void forEach(Consumer<Claim> action) {
        all.forEach(action);
    }

    /** The youngest of the older claims that conflict, so that each release wakes only one thread of a queue. */
    @Nullable
    Claim predecessor(Claim own) {
        Claim neighbor = all.lower(own);
        while (neighbor != null && !isInTheWay(neighbor, own)) {
            if (indexing) { // only the neighbor was worth a try
                return indexedPredecessor(own);
            }
            neighbor = all.lower(neighbor);
        }
        return neighbor;
    }

    private @Nullable Claim indexedPredecessor(Claim own) {
        Claim youngest = null;
        for (Holders holders : overlapping(own.footprint.writeOutline(), own.footprint.readOutline())) {
            Claim other = holders.claims.lower(own);
            while (other != null && (youngest == null || Claim.BY_AGE.compare(youngest, other) < 0)) {
                youngest = isInTheWay(other, own) ? other : youngest;
                other = holders.claims.lower(other);
            }
        }
        return youngest;
    }

    private static boolean isInTheWay(Claim other, Claim own) {
        return other.isHeld() && other.conflictsWith(own);
    }

    /**
     * Whether a write of these keys would invalidate a claim from before this ticket.
     *
     * @param evenIfAsleep whether to respect the claims that a call without a ticket may overtake
     */
    boolean anyInvalidatedBy(Object store, Set<ByteBuffer> keys, long ticket, boolean evenIfAsleep) {
        if (keys.isEmpty() || all.isEmpty()) {
            return false;
        }
        Predicate<Claim> invalidated = other -> other.ticket < ticket
                && (evenIfAsleep || other.running || other.requeued)
                && other.isOn(store)
                && other.footprint.readsAny(keys);
        boolean indexed = indexing;
        for (Claim other : all) {
            if (other.ticket >= ticket) {
                return false;
            }
            if (invalidated.test(other)) {
                return true;
            }
            if (indexed) { // only the oldest was worth a try
                return isAnyIndexed(keys, invalidated);
            }
        }
        return false;
    }

    private boolean isAnyIndexed(Set<ByteBuffer> keys, Predicate<Claim> invalidated) {
        for (Holders holders : overlapping(Footprint.outline(keys), List.of())) {
            Iterator<Claim> oldestFirst = holders.claims.iterator();
            for (int i = 0; i < PROTECTED_PER_RANGE && oldestFirst.hasNext(); i++) {
                if (invalidated.test(oldestFirst.next())) {
                    return true;
                }
            }
        }
        return false;
    }

    private Set<Holders> overlapping(List<Bounds> written, List<Bounds> read) {
        Set<Holders> found = new HashSet<>();
        lock.lock();
        try {
            readers.collect(written, found);
            writers.collect(read, found);
            return found;
        } finally {
            lock.unlock();
        }
    }
}
