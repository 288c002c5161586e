package io.stave.engine.segments;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.DropChanges;
import io.stave.engine.keydir.Key;
import io.stave.engine.keydir.Location;
import io.stave.internal.Bounds;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The unfinished drops of a store at one point in its log. They hide the older records of their keys, which the keydir
 * may still point to (I18). Immutable.
 *
 * <p>The keydir has no sequences, so a record's location must tell whether it is older than a drop. It does, because
 * <b>only a drop's home has both records that it hides and newer ones</b>, and has them in the order of the log. Merges
 * keep that true: they leave the home alone, and {@linkplain #separate do not combine} older and newer segments.
 */
public final class Drops {

    public static final Drops NONE = new Drops(List.of(), List.of(), 0);

    /** A range, and the newest drop that covers it. That one hides all that older ones do there. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    public record Piece(byte[] from, byte @Nullable [] to, Drop drop) {
        public Bounds range() {
            return new Bounds(from, to, false);
        }
    }

    private final List<Drop> list;

    /** Disjoint and sorted. */
    private final List<Piece> pieces;

    private final long lastEnd;
    private final long bytes;

    private Drops(List<Drop> list, List<Piece> pieces, long lastEnd) {
        this.list = list;
        this.pieces = pieces;
        this.lastEnd = lastEnd;
        this.bytes = bytes(list);
    }

    /**
     * Indexes some drops, which are oldest first.
     *
     * @param lastEnd an upper bound on the sequences at which other drops have ended
     */
    public static Drops of(List<Drop> list, long lastEnd) {
        return new Drops(List.copyOf(list), pieces(list), lastEnd);
    }

    /** Adds the drops that begin in the next stretch of the log. */
    public Drops withBegun(DropChanges changes) {
        if (changes.begun().isEmpty()) {
            return this;
        }
        List<Drop> all = new ArrayList<>(list);
        all.addAll(changes.begun());
        return new Drops(all, overlay(pieces, pieces(all.subList(list.size(), all.size()))), lastEnd);
    }

    /** Removes the drops that end in a stretch of the log, whose last sequence is given. */
    public Drops withoutEnded(DropChanges changes, long lastSequence) {
        return changes.endsAny() ? of(changes.unended(list), lastSequence) : this;
    }

    /** Cuts the ranges of some drops, which are oldest first, into sorted and disjoint pieces. */
    public static List<Piece> pieces(List<Drop> drops) {
        if (drops.size() <= 1) {
            return drops.stream()
                    .map(drop -> new Piece(drop.range().from(), drop.range().to(), drop))
                    .toList();
        }
        int half = drops.size() / 2;
        return overlay(pieces(drops.subList(0, half)), pieces(drops.subList(half, drops.size())));
    }

    private static List<Piece> overlay(List<Piece> older, List<Piece> newer) {
        List<Piece> merged = new ArrayList<>(older.size() + 2 * newer.size());
        int next = 0;
        for (Piece old : older) {
            byte[] from = old.from;
            while (from != null && next < newer.size() && Bounds.compare(newer.get(next).from, old.to) < 0) {
                Piece top = newer.get(next);
                if (Bounds.compare(from, top.from) < 0) {
                    merged.add(new Piece(from, top.from, old.drop));
                }
                if (Bounds.compare(top.to, old.to) >= 0) {
                    from = null; // it may also cover the next old piece
                } else {
                    merged.add(newer.get(next++));
                    from = Bounds.compare(from, top.to) < 0 ? top.to : from;
                }
            }
            if (from != null) {
                merged.add(new Piece(from, old.to, old.drop));
            }
        }
        merged.addAll(newer.subList(next, newer.size()));
        return merged;
    }

    /** Sorted and disjoint. Must not be modified. */
    public List<Piece> pieces() {
        return pieces;
    }

    public boolean isEmpty() {
        return list.isEmpty();
    }

    /** Whether the store has ever dropped a range. */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    public boolean haveExisted() {
        return this != NONE;
    }

    /** Oldest first. Must not be modified. */
    public List<Drop> list() {
        return list;
    }

    /** The total length of their records. */
    public long bytes() {
        return bytes;
    }

    public static long bytes(List<Drop> drops) {
        long bytes = 0;
        for (Drop drop : drops) {
            bytes += drop.length();
        }
        return bytes;
    }

    /** Returns those with a higher sequence than this, oldest first. */
    public List<Drop> after(long sequence) {
        int first = list.size();
        while (first > 0 && list.get(first - 1).sequence() > sequence) {
            first--;
        }
        return list.subList(first, list.size());
    }

    /** The sequence of the newest one that is silent, or 0. */
    public long lastSilent() {
        return list.stream()
                .filter(Drop::silent)
                .mapToLong(Drop::sequence)
                .max()
                .orElse(0);
    }

    /** Returns the newest drop that covers a key, or null. */
    public @Nullable Drop covering(Key key) {
        if (isEmpty()) {
            return null;
        }
        if (key instanceof KeyBytes slice) {
            return covering(slice.array(), slice.offset(), slice.offset() + slice.length());
        }
        byte[] copy = new byte[key.length()];
        key.copyTo(copy);
        return covering(copy, 0, copy.length);
    }

    /** Whether one of them covers any key of a range. */
    public boolean overlap(Bounds range) {
        int next = piecesUpTo(range.from(), 0, range.from().length);
        return (next > 0 && pieces.get(next - 1).range().overlaps(range))
                || (next < pieces.size() && pieces.get(next).range().overlaps(range));
    }

    /** Returns the number of pieces that start at or before a key. */
    private int piecesUpTo(byte[] array, int from, int to) {
        int low = 0;
        int high = pieces.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            byte[] start = pieces.get(middle).from;
            if (Arrays.compareUnsigned(start, 0, start.length, array, from, to) <= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    private @Nullable Drop covering(byte[] array, int from, int to) {
        int count = piecesUpTo(array, from, to);
        if (count == 0) {
            return null;
        }
        Piece piece = pieces.get(count - 1);
        byte[] end = piece.to;
        return end == null || Arrays.compareUnsigned(array, from, to, end, 0, end.length) < 0 ? piece.drop : null;
    }

    /** Whether the record of a key that has this sequence is hidden. */
    public boolean hide(Key key, long sequence) {
        Drop drop = covering(key);
        return drop != null && sequence < drop.sequence();
    }

    /** Whether the record of a key at this location is hidden. False without a segment. */
    public boolean hide(Key key, @Nullable Segment segment, int offset) {
        Drop drop = covering(key);
        return drop != null && segment != null && isOlder(segment, offset, drop);
    }

    /** The same for a location from the keydir. Without drops, it looks nothing up. */
    public boolean hide(Key key, Location record, LiveSegments segments) {
        return !isEmpty() && hide(key, segments.get(record.segment), record.offset);
    }

    /** Whether a record of a key that the drop covers is older than the drop. */
    public static boolean isOlder(Segment segment, int offset, Drop drop) {
        return segment.id() == drop.segmentId() ? offset < drop.offset() : segment.maxSequence() < drop.sequence();
    }

    /** The ids of the segments that must not be merged. */
    public Set<Long> homes() {
        return homes(list);
    }

    public static Set<Long> homes(List<Drop> drops) {
        return drops.stream().map(Drop::segmentId).collect(Collectors.toSet());
    }

    /**
     * Splits the inputs of a merge into those that may be combined, and omits the homes. These drops must have been
     * read after the inputs were known to be sealed.
     */
    public Collection<List<Segment>> separate(List<Segment> inputs) {
        long[] sequences = list.stream().mapToLong(Drop::sequence).toArray();
        Set<Long> homes = homes();
        Map<Integer, List<Segment>> sides = new LinkedHashMap<>();
        for (Segment input : inputs) {
            int found = Arrays.binarySearch(sequences, input.maxSequence());
            if (!homes.contains(input.id())) {
                sides.computeIfAbsent(found < 0 ? -found - 1 : found + 1, older -> new ArrayList<>())
                        .add(input);
            }
        }
        return sides.values();
    }

    /**
     * Whether a consumer of changes that was consistent at one sequence has got all deletes of the drops up to a later
     * one. These drops must have been read after that was published.
     */
    public boolean areDelivered(long consistent, long reached) {
        return reached >= lastEnd
                && list.stream().noneMatch(drop -> consistent < drop.sequence() && drop.sequence() <= reached);
    }
}
