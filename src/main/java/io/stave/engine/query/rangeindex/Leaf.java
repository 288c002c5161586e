package io.stave.engine.query.rangeindex;

import static io.stave.engine.format.segment.RecordFormat.NO_EXPIRY;

import io.stave.engine.log.KeyChange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * All keys of one interval, sorted, with their expiries. The keys are packed into one array, without their common
 * prefix. Immutable, except for the {@link LeafLocations} that it may have.
 */
public final class Leaf {

    /** A key and its expiry. */
    @SuppressWarnings("ArrayRecordComponent") // never compared or hashed
    public record Item(byte[] key, long expiry) {}

    /**
     * Which readers a leaf is right for.
     *
     * @param changedAt from this sequence on, the leaf has exactly the keys of the store
     * @param removedAt from this sequence on, it has at least those, with their expiries
     * @param notBefore before this time, in epoch milliseconds, it lacks keys that were left out as expired
     */
    public record Validity(long changedAt, long removedAt, long notBefore) {

        Validity and(Validity other) {
            return new Validity(
                    Math.max(changedAt, other.changedAt),
                    Math.max(removedAt, other.removedAt),
                    Math.max(notBefore, other.notBefore));
        }

        private Validity after(long sequence, boolean removal) {
            return and(new Validity(sequence, removal ? sequence : 0, Long.MIN_VALUE));
        }
    }

    /** This object, its validity, the headers of its arrays, and its entry in the index. */
    private static final int OVERHEAD = 220;

    private static final int ARRAY_HEADER = 16;

    /** A larger leaf is split, because each change copies it. */
    private static final int MAX_BYTES = 4096;

    /** A prefix that is this much longer than that of the bounds is worth an array, and a rebuild when it shortens. */
    private static final int MIN_OWN_PREFIX = 16;

    private final byte[] from;
    private final byte @Nullable [] to;

    /** The common prefix of the keys, or null if it is that of the bounds, which any new key shares too. */
    private final byte @Nullable [] head;

    /** The length of the prefix. */
    private final int prefix;

    private final byte[] suffixes;

    /** Where each key ends in {@link #suffixes}. */
    private final int[] ends;

    /** Null if no key expires. */
    private final long @Nullable [] expiries;

    private final Validity validity;

    /** Always null if a key expires, because sweeps do not report to the index. */
    private final @Nullable LeafLocations locations;

    private Leaf(
            byte[] from,
            byte @Nullable [] to,
            byte @Nullable [] head,
            int prefix,
            byte[] suffixes,
            int[] ends,
            long @Nullable [] expiries,
            Validity validity,
            @Nullable LeafLocations locations) {
        this.from = from;
        this.to = to;
        this.head = head;
        this.prefix = prefix;
        this.suffixes = suffixes;
        this.ends = ends;
        this.expiries = expiries;
        this.validity = validity;
        this.locations = expiries == null ? locations : null;
    }

    /** Creates the leaf from {@code from}, inclusive, to {@code to}, exclusive or null. The items are sorted. */
    public static Leaf of(byte[] from, byte @Nullable [] to, List<Item> items, Validity validity) {
        int prefix = to == null ? 0 : Arrays.mismatch(from, to);
        int shared = items.isEmpty() ? 0 : shared(items.get(0).key, items.get(items.size() - 1).key);
        byte[] head = shared < prefix + MIN_OWN_PREFIX ? null : Arrays.copyOf(items.get(0).key, shared);
        prefix = head == null ? prefix : shared;
        int[] ends = new int[items.size()];
        long[] expiries = null;
        int end = 0;
        for (int i = 0; i < ends.length; i++) {
            end += items.get(i).key.length - prefix;
            ends[i] = end;
            if (items.get(i).expiry != NO_EXPIRY) {
                expiries = expiries == null ? new long[ends.length] : expiries;
                expiries[i] = items.get(i).expiry;
            }
        }
        byte[] suffixes = new byte[end];
        for (int i = 0; i < ends.length; i++) {
            byte[] key = items.get(i).key;
            System.arraycopy(key, prefix, suffixes, ends[i] - (key.length - prefix), key.length - prefix);
        }
        return new Leaf(from, to, head, prefix, suffixes, ends, expiries, validity, null);
    }

    /** The length of the common prefix. */
    private static int shared(byte[] one, byte[] other) {
        int mismatch = Arrays.mismatch(one, other);
        return mismatch < 0 ? one.length : mismatch;
    }

    public byte[] from() {
        return from;
    }

    public byte @Nullable [] to() {
        return to;
    }

    public Validity validity() {
        return validity;
    }

    public @Nullable LeafLocations locations() {
        return locations;
    }

    public boolean hasExpiries() {
        return expiries != null;
    }

    public int count() {
        return ends.length;
    }

    /** Returns a new array. */
    public byte[] key(int i) {
        int start = start(i);
        byte[] key = new byte[prefix + ends[i] - start];
        System.arraycopy(head == null ? from : head, 0, key, 0, prefix);
        System.arraycopy(suffixes, start, key, prefix, ends[i] - start);
        return key;
    }

    public long expiry(int i) {
        return expiries == null ? NO_EXPIRY : expiries[i];
    }

    public boolean hasExpired(int i, long time) {
        return expiry(i) != NO_EXPIRY && expiry(i) <= time;
    }

    private int start(int i) {
        return i == 0 ? 0 : ends[i - 1];
    }

    /** Whether the leaf's interval ends after the key. */
    boolean endsAfter(byte[] key) {
        return to == null || Arrays.compareUnsigned(key, to) < 0;
    }

    /** Returns the number of keys before a bound, which may lie outside the leaf. Null is after all keys. */
    public int countBefore(byte @Nullable [] bound) {
        if (bound == null || !endsAfter(bound)) {
            return count();
        }
        int at = Arrays.compareUnsigned(bound, from) <= 0 ? 0 : search(bound);
        return at < 0 ? -at - 1 : at;
    }

    /** Like {@link Arrays#binarySearch}, for a key within the bounds. */
    private int search(byte[] key) {
        int outside = compareToHead(key);
        if (outside != 0) {
            return outside < 0 ? -1 : -count() - 1;
        }
        int low = 0;
        int high = ends.length - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            int order = Arrays.compareUnsigned(suffixes, start(middle), ends[middle], key, prefix, key.length);
            if (order == 0) {
                return middle;
            }
            if (order < 0) {
                low = middle + 1;
            } else {
                high = middle - 1;
            }
        }
        return -low - 1;
    }

    /** Returns 0 if a key within the bounds has the prefix, or else on which side of all such keys it is. */
    private int compareToHead(byte[] key) {
        return head == null ? 0 : Arrays.compareUnsigned(key, 0, Math.min(key.length, prefix), head, 0, prefix);
    }

    /**
     * Returns this leaf after a change, or null if there is nothing to do yet. Forgets the location of an overwritten
     * key.
     *
     * @param visible whether reads see the change. Until then, nothing that could hide the key is applied
     */
    @Nullable
    Leaf with(KeyChange change, boolean visible) {
        int at = search(change.key());
        if (change.tombstone()) {
            return at < 0 ? null : without(at, validity.after(change.sequence(), true));
        }
        if (at < 0) {
            return inserted(-at - 1, change, validity.after(change.sequence(), false));
        }
        if (locations != null) {
            locations.forget(at);
        }
        long old = expiry(at);
        boolean shortens = change.expiry() != NO_EXPIRY && (old == NO_EXPIRY || change.expiry() < old);
        if (old == change.expiry() || (shortens && !visible)) {
            return null;
        }
        long[] changed = expiries == null ? new long[ends.length] : expiries.clone();
        changed[at] = change.expiry();
        return new Leaf(from, to, head, prefix, suffixes, ends, changed, validity.after(change.sequence(), true), null);
    }

    private Leaf inserted(int at, KeyChange put, Validity next) {
        if (count() == 0 || compareToHead(put.key()) != 0) {
            List<Item> items = items();
            items.add(at, new Item(put.key(), put.expiry()));
            return of(from, to, items, next);
        }
        int start = start(at);
        int length = put.key().length - prefix;
        byte[] longer = new byte[suffixes.length + length];
        System.arraycopy(suffixes, 0, longer, 0, start);
        System.arraycopy(put.key(), prefix, longer, start, length);
        System.arraycopy(suffixes, start, longer, start + length, suffixes.length - start);
        int[] newEnds = Arrays.copyOf(ends, ends.length + 1);
        for (int i = at; i < newEnds.length; i++) {
            newEnds[i] = start(i) + length;
        }
        long[] newExpiries = expiries == null && put.expiry() == NO_EXPIRY
                ? null
                : inserted(expiries == null ? new long[ends.length] : expiries, at, put.expiry());
        return new Leaf(
                from,
                to,
                head,
                prefix,
                longer,
                newEnds,
                newExpiries,
                next,
                locations == null ? null : locations.inserted(at));
    }

    static long[] inserted(long[] array, int at, long value) {
        long[] longer = Arrays.copyOf(array, array.length + 1);
        System.arraycopy(array, at, longer, at + 1, array.length - at);
        longer[at] = value;
        return longer;
    }

    private Leaf without(int at, Validity next) {
        int start = start(at);
        int length = ends[at] - start;
        byte[] shorter = Arrays.copyOf(suffixes, suffixes.length - length);
        System.arraycopy(suffixes, ends[at], shorter, start, shorter.length - start);
        int[] newEnds = Arrays.copyOf(ends, ends.length - 1);
        for (int i = at; i < newEnds.length; i++) {
            newEnds[i] = ends[i + 1] - length;
        }
        long[] newExpiries = expiries == null ? null : without(expiries, at);
        return new Leaf(
                from,
                to,
                head,
                prefix,
                shorter,
                newEnds,
                newExpiries,
                next,
                locations == null ? null : locations.without(at));
    }

    static long[] without(long[] array, int at) {
        long[] shorter = Arrays.copyOf(array, array.length - 1);
        System.arraycopy(array, at + 1, shorter, at, shorter.length - at);
        return shorter;
    }

    /** Returns the same keys, only for the readers that this validity also admits. */
    Leaf valid(Validity other) {
        return new Leaf(from, to, head, prefix, suffixes, ends, expiries, validity.and(other), null);
    }

    Leaf withLocations(@Nullable LeafLocations other) {
        return new Leaf(from, to, head, prefix, suffixes, ends, expiries, validity, other);
    }

    /** Leaves out the keys that have expired by this time. */
    Leaf withoutExpired(long time) {
        if (expiries == null) {
            return this;
        }
        List<Item> live = new ArrayList<>();
        long notBefore = Long.MIN_VALUE;
        for (int i = 0; i < count(); i++) {
            if (hasExpired(i, time)) {
                notBefore = Math.max(notBefore, expiry(i));
            } else {
                live.add(new Item(key(i), expiry(i)));
            }
        }
        return of(from, to, live, validity.and(new Validity(0, 0, notBefore)));
    }

    /** Returns this leaf, or if it is too large its parts, in order. */
    List<Leaf> split(int maxKeys) {
        if (fits(maxKeys)) {
            return List.of(this);
        }
        List<Item> items = items();
        int half = suffixes.length > MAX_BYTES ? leastShared(items) : items.size() / 2;
        byte[] upper = items.get(half).key;
        byte[] middle = Arrays.copyOf(upper, shared(items.get(half - 1).key, upper) + 1);
        List<Leaf> parts = new ArrayList<>(
                of(from, middle, items.subList(0, half), validity).split(maxKeys));
        parts.addAll(of(middle, to, items.subList(half, items.size()), validity).split(maxKeys));
        return List.copyOf(parts);
    }

    /** Returns the most central item that shares least with its predecessor. A split there keeps long prefixes. */
    private static int leastShared(List<Item> items) {
        int least = shared(items.get(0).key, items.get(items.size() - 1).key);
        int middle = items.size() / 2;
        int best = 0;
        for (int i = 1; i < items.size(); i++) {
            if (shared(items.get(i - 1).key, items.get(i).key) == least
                    && (best == 0 || Math.abs(i - middle) < Math.abs(best - middle))) {
                best = i;
            }
        }
        return best;
    }

    /** Whether the leaf needs no split. */
    boolean fits(int maxKeys) {
        return count() <= 1 || (count() <= maxKeys && suffixes.length <= MAX_BYTES);
    }

    /** Returns one leaf for this one and the next, or null if they are not adjacent or would be too large. */
    @Nullable
    Leaf joined(Leaf next, int maxKeys) {
        if (!Arrays.equals(to, next.from) || (count() > 0 && next.count() > 0 && !fitsWith(next, maxKeys))) {
            return null;
        }
        List<Item> items = items();
        items.addAll(next.items());
        return of(from, next.to, items, validity.and(next.validity));
    }

    private boolean fitsWith(Leaf next, int maxKeys) {
        int keys = count() + next.count();
        long keyBytes =
                suffixes.length + (long) prefix * count() + next.suffixes.length + (long) next.prefix * next.count();
        return keys <= maxKeys && keyBytes - (long) keys * shared(key(0), next.key(next.count() - 1)) <= MAX_BYTES;
    }

    private List<Item> items() {
        List<Item> items = new ArrayList<>(count());
        for (int i = 0; i < count(); i++) {
            items.add(new Item(key(i), expiry(i)));
        }
        return items;
    }

    /** The estimated heap that the leaf takes. */
    long bytes() {
        long perKey = expiries == null ? Integer.BYTES : Integer.BYTES + Long.BYTES;
        long keys = from.length + (to == null ? 0 : to.length) + suffixes.length + perKey * count();
        return OVERHEAD
                + keys
                + (head == null ? 0 : ARRAY_HEADER + prefix)
                + (locations == null ? 0 : locations.bytes());
    }
}
