package io.stave.server.redis.resp;

import io.stave.server.redis.ChunkedWrite;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.NumericValues;
import io.stave.server.service.Value;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/**
 * The arguments of one command, starting with its name. They point into the input buffer, so use {@link #bytes} to keep
 * one beyond the call. For an argument longer than {@link #MAX_BUFFERED_LENGTH} only the length is stored; its bytes go
 * to a {@link ChunkedWrite} if the command accepts them.
 */
public final class CommandArgs {

    /** The longest argument that is buffered, which is also the longest unchunked value. */
    public static final int MAX_BUFFERED_LENGTH = Value.CHUNK_LENGTH;

    /** The maximum length of a name, option or other argument read as text. */
    private static final int MAX_TEXT_LENGTH = 64 << 10;

    private static final int INITIAL_CAPACITY = 16;

    /** Per-argument overhead in this object, including while its arrays grow. */
    private static final int OVERHEAD = 32;

    /** Per-argument overhead during execution: a key or value, a service command and its result. */
    private static final int EXECUTION_OVERHEAD = 256;

    private static final byte[] NOT_BUFFERED = {};

    /** Converts an ASCII letter to upper case. */
    private static final int UPPER_CASE_MASK = 0xDF;

    private byte[][] arrays = new byte[INITIAL_CAPACITY][];
    private int[] starts = new int[INITIAL_CAPACITY];
    private int[] lengths = new int[INITIAL_CAPACITY];
    private int count;
    private long bytes;

    /** The number of leading arguments known not to point into the shared buffer. */
    private int moved;

    void add(byte[] array, int start, int length) {
        if (count == starts.length) {
            arrays = Arrays.copyOf(arrays, 2 * count);
            starts = Arrays.copyOf(starts, 2 * count);
            lengths = Arrays.copyOf(lengths, 2 * count);
        }
        arrays[count] = array;
        starts[count] = start;
        lengths[count] = length;
        count++;
        bytes += length;
    }

    /** Wraps existing arguments, which must not be modified afterwards. */
    public static CommandArgs of(List<byte[]> all) {
        CommandArgs words = new CommandArgs();
        all.forEach(word -> words.add(word, 0, word.length));
        return words;
    }

    /** Adds a placeholder for an argument that is not buffered. */
    void addOversized(int length) {
        add(NOT_BUFFERED, 0, length);
        bytes -= length;
    }

    void clear() {
        if (count > INITIAL_CAPACITY) {
            arrays = new byte[INITIAL_CAPACITY][];
            starts = new int[INITIAL_CAPACITY];
            lengths = new int[INITIAL_CAPACITY];
        } else {
            Arrays.fill(arrays, 0, count, NOT_BUFFERED); // so an idle connection retains no buffers
        }
        count = 0;
        moved = 0;
        bytes = 0;
    }

    /**
     * Copies the arguments that point into a buffer about to be reused, in a single allocation.
     *
     * @return the additional bytes now held
     */
    @SuppressWarnings("ReferenceEquality") // identity is meant
    int moveOutOf(byte[] shared) {
        int first = moved;
        while (first < count && arrays[first] != shared) {
            first++;
        }
        int last = count - 1;
        while (last >= first && arrays[last] != shared) {
            last--;
        }
        int taken = OVERHEAD * (count - moved);
        moved = count;
        if (last < first) {
            return taken;
        }
        int from = starts[first];
        byte[] own = Arrays.copyOfRange(shared, from, starts[last] + lengths[last]);
        for (int i = first; i <= last; i++) {
            if (arrays[i] == shared) {
                arrays[i] = own;
                starts[i] -= from;
            }
        }
        return taken + own.length;
    }

    public int count() {
        return count;
    }

    /** Returns the approximate memory needed to execute the command. */
    public long cost() {
        return bytes + (long) EXECUTION_OVERHEAD * count;
    }

    public int length(int index) {
        return lengths[index];
    }

    /**
     * Returns an argument in an array that will not change: a copy, unless it already has its own.
     *
     * @throws ReplyException if it is longer than {@link #MAX_BUFFERED_LENGTH}
     */
    public byte[] bytes(int index) {
        if (lengths[index] > MAX_BUFFERED_LENGTH) {
            throw tooLong();
        }
        byte[] array = arrays[index];
        return lengths[index] == array.length
                ? array
                : Arrays.copyOfRange(array, starts[index], starts[index] + lengths[index]);
    }

    public static ReplyException tooLong() {
        return new ReplyException("ERR string exceeds maximum allowed size of " + MAX_BUFFERED_LENGTH
                + " bytes for this command; longer strings can only be read, or written with SET");
    }

    public NamespacedKey key(int index, Namespace namespace) {
        return NamespacedKey.of(namespace, arrays[index], starts[index], lengths[index]);
    }

    /**
     * Returns a name or option as text.
     *
     * @throws ReplyException if the argument is too long to be one
     */
    public String text(int index) {
        if (lengths[index] > MAX_TEXT_LENGTH) {
            throw new ReplyException(
                    "ERR an argument of " + lengths[index] + " bytes is too long for a name or option");
        }
        return prefix(index, MAX_TEXT_LENGTH);
    }

    /** Returns a prefix of an argument as text, limited to the given number of bytes. */
    public String prefix(int index, int max) {
        int length = lengths[index] > MAX_BUFFERED_LENGTH ? 0 : Math.min(lengths[index], max);
        return new String(arrays[index], starts[index], length, StandardCharsets.UTF_8);
    }

    /** Compares an argument with an upper-case keyword, ignoring case. */
    public boolean is(int index, String word) {
        int length = lengths[index];
        if (length != word.length()) {
            return false;
        }
        for (int i = 0; i < length; i++) {
            if (toUpperCase(arrays[index][starts[index] + i]) != word.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    /** Returns a case-insensitive hash of an argument. */
    public int hash(int index) {
        byte[] array = arrays[index];
        int hash = 0;
        for (int i = starts[index], end = Math.min(array.length, i + lengths[index]); i < end; i++) {
            hash = 31 * hash + (array[i] & UPPER_CASE_MASK);
        }
        return hash;
    }

    public static int hash(String word) {
        int hash = 0;
        for (int i = 0; i < word.length(); i++) {
            hash = 31 * hash + (word.charAt(i) & UPPER_CASE_MASK);
        }
        return hash;
    }

    private static int toUpperCase(byte character) {
        return character >= 'a' && character <= 'z' ? character & UPPER_CASE_MASK : character;
    }

    /** Parses an argument as a 64-bit integer. */
    public long number(int index) {
        return number(index, ReplyException.NOT_AN_INTEGER);
    }

    public long number(int index, String otherwise) {
        Long number = lengths[index] > NumericValues.MAX_INTEGER_LENGTH ? null : NumericValues.parseLong(bytes(index));
        if (number == null) {
            throw new ReplyException(otherwise);
        }
        return number;
    }
}
