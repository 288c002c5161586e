package io.stave.engine.query.range;

import static io.stave.internal.Bounds.compare;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * In-memory range tombstones: key ranges in which all records up to some sequence are known to be dead. They refer to
 * keys and sequences, not files, so they stay valid when segments are sealed or merged. A key that is put again has a
 * higher sequence and is unaffected.
 *
 * <p>The ranges are disjoint and sorted. Their total size is bounded; evicting one only costs scan time. Immutable.
 */
final class DeadRanges {

    static final DeadRanges NONE = new DeadRanges(new Span[0], 0);

    /** The memory limit, in bytes: about 25,000 ranges with short keys. */
    static final long MAX_BYTES = 4 << 20;

    private final Span[] spans;
    private final long bytes;

    /**
     * One range.
     *
     * @param from the inclusive lower bound
     * @param to the exclusive upper bound, or null for none
     * @param sequence records up to this sequence are dead
     * @param notBefore the range applies only from this time on, in epoch milliseconds, because some of its records
     *     have merely expired and reappear if the clock is set back
     * @param weight roughly the number of entries it saves a scan; the lightest ranges are evicted first
     */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Span(byte[] from, byte @Nullable [] to, long sequence, long notBefore, long weight) {

        /** This object, its slot, and the headers of its arrays. */
        private static final long OVERHEAD = 112;

        boolean contains(byte[] key) {
            return compare(from, key) <= 0 && compare(key, to) < 0;
        }

        private Span between(byte[] newFrom, byte @Nullable [] newTo, long newWeight) {
            return new Span(newFrom, newTo, sequence, notBefore, newWeight);
        }

        private long bytes() {
            return OVERHEAD + from.length + (to == null ? 0 : to.length);
        }
    }

    private DeadRanges(Span[] spans, long bytes) {
        this.spans = spans;
        this.bytes = bytes;
    }

    /** The estimated memory usage, in bytes. */
    long bytes() {
        return bytes;
    }

    /** Returns the range at an index, or null beyond either end. */
    @Nullable
    Span get(int index) {
        return index >= 0 && index < spans.length ? spans[index] : null;
    }

    /** Returns the heaviest {@code max} ranges of at least this weight. */
    List<Span> heaviest(int max, long minWeight) {
        List<Span> heavy = new ArrayList<>();
        for (Span span : spans) {
            if (span.weight >= minWeight) {
                heavy.add(span);
            }
        }
        if (heavy.size() > max) {
            heavy.sort((one, other) -> Long.compare(other.weight, one.weight));
        }
        return heavy.subList(0, Math.min(max, heavy.size()));
    }

    /** The index of the first range with keys at or after {@code key}. */
    int firstFrom(byte[] key) {
        int low = 0;
        int high = spans.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (compare(spans[middle].to, key) <= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** The index of the last range that has keys before {@code key}. */
    int lastBefore(byte @Nullable [] key) {
        int index = key == null ? spans.length : firstFrom(key);
        return index < spans.length && compare(spans[index].from, key) < 0 ? index : index - 1;
    }

    /** Adds a range. Where ranges overlap, the higher sequence wins, and the new range wins a tie. */
    DeadRanges with(Span added) {
        if (compare(added.from, added.to) >= 0) {
            return this;
        }
        int first = firstFrom(added.from);
        int end = lastBefore(added.to) + 1;
        List<Span> replacement = overlay(added, first, end);
        Span[] next = new Span[spans.length - (end - first) + replacement.size()];
        System.arraycopy(spans, 0, next, 0, first);
        System.arraycopy(spans, end, next, first + replacement.size(), spans.length - end);
        long nextBytes = bytes;
        for (int i = first; i < end; i++) {
            nextBytes -= spans[i].bytes();
        }
        for (int i = 0; i < replacement.size(); i++) {
            next[first + i] = replacement.get(i);
            nextBytes += next[first + i].bytes();
        }
        return nextBytes <= MAX_BYTES ? new DeadRanges(next, nextBytes) : evict(next);
    }

    /** Returns the replacement for the ranges from {@code first} up to {@code end}, which overlap {@code added}. */
    private List<Span> overlay(Span added, int first, int end) {
        List<Span> result = new ArrayList<>();
        byte[] from = added.from;
        long weight = added.weight;
        Span remainder = null;
        for (int i = first; i < end; i++) {
            Span old = spans[i];
            if (old.sequence > added.sequence) {
                if (compare(from, old.from) < 0) {
                    result.add(added.between(from, old.from, weight));
                }
                result.add(old);
                if (old.to == null) {
                    return result;
                }
                from = old.to;
                weight = added.weight;
                continue;
            }
            boolean beginsEarlier = compare(old.from, from) < 0;
            if (beginsEarlier) {
                result.add(old.between(old.from, from, old.weight));
            }
            if (added.to != null && compare(added.to, old.to) < 0) {
                remainder = old.between(added.to, old.to, old.weight);
            } else if (!beginsEarlier) {
                weight = Math.min(weight + old.weight, Integer.MAX_VALUE);
            }
        }
        if (compare(from, added.to) < 0) {
            result.add(added.between(from, added.to, weight));
        }
        if (remainder != null) {
            result.add(remainder);
        }
        return result;
    }

    /** Keeps the heaviest ranges and halves their weights, so that unused ones are eventually evicted. */
    private static DeadRanges evict(Span[] all) {
        Span[] heaviestFirst = all.clone();
        Arrays.sort(heaviestFirst, (one, other) -> Long.compare(other.weight, one.weight));
        List<Span> retained = new ArrayList<>();
        long keptBytes = 0;
        for (Span span : heaviestFirst) {
            if (keptBytes + span.bytes() <= MAX_BYTES / 4 * 3) {
                retained.add(span.between(span.from, span.to, span.weight / 2));
                keptBytes += span.bytes();
            }
        }
        retained.sort((one, other) -> compare(one.from, other.from));
        return new DeadRanges(retained.toArray(Span[]::new), keptBytes);
    }
}
