package io.stave.server.replica.feed;

import io.stave.ChangesLostException;
import io.stave.server.service.Key;
import io.stave.server.service.Slots;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Base64;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/**
 * Where somebody has come to in the changes of a server or a cluster: for each range of slots, the version up to which
 * he has seen all. It names no shard, so that shards may be divided and move: versions of a slot go on with its data.
 * Immutable.
 *
 * <p>Who comes from far back is not shown a change that a newer one has replaced. Until he has seen that too, he does
 * not have the data as it was at any version. Another replica may not know it yet, so a range also has the version at
 * which he will.
 *
 * <p>As text, in Base64: u8 form 1, u64 id, u64 version; or where that does not say all, u8 form 2, u64 id, and for
 * each range u16 first slot, u64 version, u64 version at which the data is whole. Then a CRC-32C of all that: a cursor
 * that was mistyped would skip changes without a word.
 */
public final class Position {

    /** Precedes the resume token in a single server's cursors. Safe in a URL, and not a character of Base64. */
    public static final char TOKEN_SEPARATOR = '.';

    private static final byte SIMPLE = 1;
    private static final byte RANGES = 2;
    private static final int HEADER_LENGTH = 1 + Long.BYTES;
    private static final int RANGE_LENGTH = Short.BYTES + 2 * Long.BYTES;

    private final long id;

    /** The first slot of each range, ascending; each reaches to the next. */
    private final int[] from;

    private final long[] versions;

    /** At least the versions. */
    private final long[] whole;

    private Position(long id, int[] from, long[] versions, long[] whole) {
        this.id = id;
        this.from = from;
        this.versions = versions;
        this.whole = whole;
    }

    /**
     * The same version for all slots.
     *
     * @param id tells the data from all other, which has versions of its own
     */
    public static Position of(long id, long version) {
        return new Position(id, new int[] {0}, new long[] {version}, new long[] {version});
    }

    public long id() {
        return id;
    }

    /** The version up to which all changes of a key were seen. */
    public long of(Key key) {
        return versions.length == 1 ? versions[0] : versions[range(Slots.of(key))];
    }

    private int range(int slot) {
        int place = Arrays.binarySearch(from, slot);
        return place < 0 ? -place - 2 : place;
    }

    /** The version up to which all changes in these slots were seen. */
    public long of(Slots slots) {
        long least = versions[range(slots.from())];
        for (int i = 0; i < from.length; i++) {
            if (from[i] > slots.from() && from[i] < slots.to()) {
                least = Math.min(least, versions[i]);
            }
        }
        return least;
    }

    /** Whether who is here has the data as it was at one version of each shard. */
    public boolean isWhole() {
        return Arrays.equals(versions, whole);
    }

    /** Whether all changes were seen that had been at another position of the same data. */
    public boolean isAtLeast(Position other) {
        return this == other
                || Arrays.stream(from).allMatch(slot -> isAtLeast(other, slot))
                        && Arrays.stream(other.from).allMatch(slot -> isAtLeast(other, slot));
    }

    private boolean isAtLeast(Position other, int slot) {
        return versions[range(slot)] >= other.versions[other.range(slot)];
    }

    /** The same, and all changes in some slots up to a version. */
    public Position and(Slots slots, long version) {
        return and(slots, version, version);
    }

    /** Likewise, of which some were left out that newer ones have replaced up to another version. */
    public Position and(Slots slots, long version, long wholeAt) {
        int[] bounds = {0, slots.from(), slots.to()};
        long[] seen = {0, version, 0};
        long[] complete = {0, wholeAt, 0};
        int first = slots.from() == 0 ? 1 : 0;
        int end = slots.to() == Slots.COUNT ? 2 : 3;
        int[] starts = Arrays.copyOfRange(bounds, first, end);
        starts[0] = 0;
        return and(new Position(
                id, starts, Arrays.copyOfRange(seen, first, end), Arrays.copyOfRange(complete, first, end)));
    }

    /** Where somebody is who has seen what was to be seen up to here, and up to there. */
    public Position and(Position other) {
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
        return new Position(
                id, Arrays.copyOf(bounds, count), Arrays.copyOf(seen, count), Arrays.copyOf(complete, count));
    }

    /** As text, for clients. */
    public String encode() {
        boolean simple = versions.length == 1 && isWhole();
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
     * Reads what {@link #encode} has written.
     *
     * @param id of the data that it is for
     * @throws ChangesLostException if it is of other data
     * @throws IllegalArgumentException if it is something else
     */
    public static Position decode(String text, long id) {
        Position position = parse(text);
        if (position.id != id) {
            throw new ChangesLostException(
                    position.versions[0], "the cursor is of other data, or of a time before that was restored");
        }
        return position;
    }

    /**
     * Reads the position in a cursor of any data. Ignores a resume token, so that a server's cursors stay valid when it
     * becomes a cluster.
     *
     * @throws IllegalArgumentException if the text is not a cursor
     */
    public static Position parse(String text) {
        int token = text.indexOf(TOKEN_SEPARATOR);
        ByteBuffer bytes = ByteBuffer.wrap(Base64.getUrlDecoder().decode(token < 0 ? text : text.substring(0, token)));
        int end = bytes.limit() - Integer.BYTES;
        if (end < 0 || bytes.getInt(end) != checksum(bytes.array())) {
            throw noCursor(text);
        }
        bytes.limit(end);
        Position position;
        try {
            byte form = bytes.get();
            long found = bytes.getLong();
            position = form == SIMPLE ? of(found, bytes.getLong()) : ranges(found, bytes);
            if (form != SIMPLE && form != RANGES || bytes.hasRemaining() || !position.isValid()) {
                throw noCursor(text);
            }
        } catch (BufferUnderflowException e) {
            throw noCursor(text);
        }
        return position;
    }

    /** Of all but the last bytes, which are for it. */
    private static int checksum(byte[] bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, bytes.length - Integer.BYTES);
        return (int) crc.getValue();
    }

    private static Position ranges(long id, ByteBuffer bytes) {
        int count = Math.max(1, bytes.remaining() / RANGE_LENGTH);
        Position ranges = new Position(id, new int[count], new long[count], new long[count]);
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

    private static IllegalArgumentException noCursor(String text) {
        return new IllegalArgumentException("'" + text + "' is no cursor");
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Position that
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
