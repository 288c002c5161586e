package io.stave.server.replica.feed;

import io.stave.ChangesLostException;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Slots;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/**
 * A position in the change feed of a server or cluster: for each range of slots, the version up to which all changes
 * have been seen. It names no shard, so it survives splits and moves, because a slot's versions move with its data.
 * Immutable.
 *
 * <p>The feed omits changes that a later write has superseded. A reader that starts far back therefore has no
 * consistent view until it has also received those later writes. It may resume on another replica that has not applied
 * them yet, so each range also carries the version at which the view becomes consistent.
 *
 * <p>The text encoding is Base64 of: u8 format 1, u64 id, u64 version; or, if that is not enough, u8 format 2, u64 id,
 * and for each range u16 first slot, u64 version, u64 consistent version. A CRC-32C follows, because a mistyped cursor
 * would silently skip changes.
 */
public final class FeedPosition {

    /** Precedes the resume token in a single server's cursors. Safe in a URL, and not a character of Base64. */
    public static final char TOKEN_SEPARATOR = '.';

    private static final byte SIMPLE = 1;
    private static final byte RANGES = 2;
    private static final int HEADER_LENGTH = 1 + Long.BYTES;
    private static final int RANGE_LENGTH = Short.BYTES + 2 * Long.BYTES;

    private final long id;

    /** The first slot of each range, ascending. Each range extends to the next. */
    private final int[] from;

    private final long[] versions;

    /** The versions at which the view is consistent; never below {@link #versions}. */
    private final long[] whole;

    private FeedPosition(long id, int[] from, long[] versions, long[] whole) {
        this.id = id;
        this.from = from;
        this.versions = versions;
        this.whole = whole;
    }

    /**
     * Creates a position with the same version for all slots.
     *
     * @param id identifies the data set, since each has its own versions
     */
    public static FeedPosition of(long id, long version) {
        return new FeedPosition(id, new int[] {0}, new long[] {version}, new long[] {version});
    }

    public long id() {
        return id;
    }

    /** The version up to which all changes of a key have been seen. */
    public long of(NamespacedKey key) {
        return versions.length == 1 ? versions[0] : versions[range(Slots.of(key))];
    }

    private int range(int slot) {
        int place = Arrays.binarySearch(from, slot);
        return place < 0 ? -place - 2 : place;
    }

    /** The version up to which all changes in these slots have been seen. */
    public long of(Slots slots) {
        long min = versions[range(slots.from())];
        for (int i = 0; i < from.length; i++) {
            if (from[i] > slots.from() && from[i] < slots.to()) {
                min = Math.min(min, versions[i]);
            }
        }
        return min;
    }

    /** Whether a reader at this position has a consistent view of each shard. */
    public boolean isConsistent() {
        return Arrays.equals(versions, whole);
    }

    /** Whether this position covers all changes of another position in the same data. */
    @SuppressWarnings("ReferenceEquality") // only a shortcut
    public boolean isAtLeast(FeedPosition other) {
        return this == other
                || (Arrays.stream(from).allMatch(slot -> isAtLeast(other, slot))
                        && Arrays.stream(other.from).allMatch(slot -> isAtLeast(other, slot)));
    }

    private boolean isAtLeast(FeedPosition other, int slot) {
        return versions[range(slot)] >= other.versions[other.range(slot)];
    }

    /** Returns this position advanced to a version in some slots. */
    public FeedPosition and(Slots slots, long version) {
        return and(slots, version, version);
    }

    /**
     * Returns this position advanced to a version in some slots, where the view is consistent only at {@code wholeAt}.
     */
    public FeedPosition and(Slots slots, long version, long wholeAt) {
        int[] bounds = {0, slots.from(), slots.to()};
        long[] seen = {0, version, 0};
        long[] complete = {0, wholeAt, 0};
        int first = slots.from() == 0 ? 1 : 0;
        int end = slots.to() == Slots.COUNT ? 2 : 3;
        int[] starts = Arrays.copyOfRange(bounds, first, end);
        starts[0] = 0;
        return and(new FeedPosition(
                id, starts, Arrays.copyOfRange(seen, first, end), Arrays.copyOfRange(complete, first, end)));
    }

    /** Returns the per-slot maximum of two positions. */
    public FeedPosition and(FeedPosition other) {
        int[] bounds = IntStream.concat(Arrays.stream(from), Arrays.stream(other.from))
                .sorted()
                .distinct()
                .toArray();
        long[] seen = new long[bounds.length];
        long[] complete = new long[bounds.length];
        int count = 0;
        for (int slot : bounds) {
            int here = range(slot);
            int there = other.range(slot);
            long version = Math.max(versions[here], other.versions[there]);
            long wholeAt = Math.max(whole[here], other.whole[there]);
            if (count == 0 || seen[count - 1] != version || complete[count - 1] != wholeAt) {
                bounds[count] = slot;
                seen[count] = version;
                complete[count++] = wholeAt;
            }
        }
        return new FeedPosition(
                id, Arrays.copyOf(bounds, count), Arrays.copyOf(seen, count), Arrays.copyOf(complete, count));
    }

    /** Encodes the position as a cursor for clients. */
    public String encode() {
        boolean simple = versions.length == 1 && isConsistent();
        ByteBuffer bytes = ByteBuffer.allocate(
                        HEADER_LENGTH + (simple ? Long.BYTES : versions.length * RANGE_LENGTH) + Integer.BYTES)
                .put(simple ? SIMPLE : RANGES)
                .putLong(id);
        if (simple) {
            bytes.putLong(versions[0]);
        } else {
            for (int i = 0; i < versions.length; i++) {
                bytes.putShort((short) from[i]).putLong(versions[i]).putLong(whole[i]);
            }
        }
        bytes.putInt(checksum(bytes.array()));
        return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes.array());
    }

    /**
     * Decodes the output of {@link #encode}.
     *
     * @param id the id of the current data set
     * @throws ChangesLostException if the cursor belongs to another data set
     * @throws IllegalArgumentException if the text is not a cursor
     */
    public static FeedPosition decode(String text, long id) {
        FeedPosition position = parse(text);
        if (position.id != id) {
            throw new ChangesLostException(
                    position.versions[0], "the cursor belongs to a different server or cluster, or predates a restore");
        }
        return position;
    }

    /**
     * Reads the position in a cursor of any data. Ignores a resume token, so that a server's cursors stay valid when it
     * becomes a cluster.
     *
     * @throws IllegalArgumentException if the text is not a cursor
     */
    public static FeedPosition parse(String text) {
        int token = text.indexOf(TOKEN_SEPARATOR);
        ByteBuffer bytes = ByteBuffer.wrap(Base64.getUrlDecoder().decode(token < 0 ? text : text.substring(0, token)));
        int end = bytes.limit() - Integer.BYTES;
        if (end < 0 || bytes.getInt(end) != checksum(bytes.array())) {
            throw invalidCursor(text);
        }
        bytes.limit(end);
        FeedPosition position;
        try {
            byte format = bytes.get();
            long found = bytes.getLong();
            position = format == SIMPLE ? of(found, bytes.getLong()) : ranges(found, bytes);
            if ((format != SIMPLE && format != RANGES) || bytes.hasRemaining() || !position.isValid()) {
                throw invalidCursor(text);
            }
        } catch (BufferUnderflowException e) {
            throw invalidCursor(text);
        }
        return position;
    }

    /** Computes the checksum of all but the last four bytes, which hold it. */
    private static int checksum(byte[] bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, bytes.length - Integer.BYTES);
        return (int) crc.getValue();
    }

    private static FeedPosition ranges(long id, ByteBuffer bytes) {
        int count = Math.max(1, bytes.remaining() / RANGE_LENGTH);
        FeedPosition ranges = new FeedPosition(id, new int[count], new long[count], new long[count]);
        for (int i = 0; i < count; i++) {
            ranges.from[i] = Short.toUnsignedInt(bytes.getShort());
            ranges.versions[i] = bytes.getLong();
            ranges.whole[i] = bytes.getLong();
        }
        return ranges;
    }

    private boolean isValid() {
        boolean valid = from[0] == 0 && from[from.length - 1] < Slots.COUNT;
        for (int i = 0; i < from.length; i++) {
            valid &= versions[i] >= 0 && whole[i] >= versions[i] && (i == 0 || from[i] > from[i - 1]);
        }
        return valid;
    }

    private static IllegalArgumentException invalidCursor(String text) {
        return new IllegalArgumentException("'" + text + "' is not a valid cursor");
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof FeedPosition that
                && id == that.id
                && Arrays.equals(from, that.from)
                && Arrays.equals(versions, that.versions)
                && Arrays.equals(whole, that.whole);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(versions);
    }

    @Override
    public String toString() {
        return encode();
    }
}
