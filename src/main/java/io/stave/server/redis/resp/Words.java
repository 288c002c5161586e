package io.stave.server.redis.resp;

import io.stave.server.redis.LongWrite;
import io.stave.server.service.Key;
import io.stave.server.service.Namespace;
import io.stave.server.service.Numbers;
import io.stave.server.service.Value;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/**
 * The words of one command, its name first. They lie where they were read, so whoever wants to keep one beyond the call
 * takes {@link #bytes}. Of words longer than {@link #LONGEST} only the length is here: a {@link LongWrite} has the
 * bytes, if they are of any use.
 */
public final class Words {

    /** The longest word that is kept whole, as the longest value is. */
    public static final int LONGEST = Value.CHUNK_LENGTH;

    /** Nothing that is read as text is longer: no name, option or pattern. */
    private static final int LONGEST_TEXT = 64 << 10;

    private static final int FEW = 16;

    /** What a word takes here beside its bytes, also while there is more space made. */
    private static final int OVERHEAD = 32;

    /**
     * What a word takes beside its bytes while the command is carried out: as a key or value, a step and its result.
     */
    private static final int COST = 256;

    private static final byte[] ELSEWHERE = {};

    /** Makes an ASCII letter a capital one. */
    private static final int CAPITAL = 0xDF;

    private byte[][] arrays = new byte[FEW][];
    private int[] starts = new int[FEW];
    private int[] lengths = new int[FEW];
    private int count;
    private long bytes;

    /** How many words, from the first on, surely do not lie in the shared input. */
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

    /** A command that was put together elsewhere; the words are not to be changed. */
    public static Words of(List<byte[]> all) {
        Words words = new Words();
        all.forEach(word -> words.add(word, 0, word.length));
        return words;
    }

    /** Adds a word that is not kept. */
    void addLong(int length) {
        add(ELSEWHERE, 0, length);
        bytes -= length;
    }

    void clear() {
        if (count > FEW) {
            arrays = new byte[FEW][];
            starts = new int[FEW];
            lengths = new int[FEW];
        } else {
            Arrays.fill(arrays, 0, count, ELSEWHERE); // an idle connection holds no words
        }
        count = 0;
        moved = 0;
        bytes = 0;
    }

    /**
     * Copies the words that lie in an array which is about to be used again, in one piece.
     *
     * @return how many bytes that took
     */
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

    /** About how much memory it takes to carry out the command. */
    public long cost() {
        return bytes + (long) COST * count;
    }

    public int length(int index) {
        return lengths[index];
    }

    /**
     * A word, which nobody changes any more: a copy, unless it has an array of its own.
     *
     * @throws ReplyException if it is longer than {@link #LONGEST}
     */
    public byte[] bytes(int index) {
        if (lengths[index] > LONGEST) {
            throw tooLong();
        }
        byte[] array = arrays[index];
        return lengths[index] == array.length
                ? array
                : Arrays.copyOfRange(array, starts[index], starts[index] + lengths[index]);
    }

    public static ReplyException tooLong() {
        return new ReplyException("ERR string exceeds maximum allowed size of " + LONGEST
                + " bytes for this command; longer ones can only be set with SET and read");
    }

    public Key key(int index, Namespace namespace) {
        return Key.of(namespace, arrays[index], starts[index], lengths[index]);
    }

    /**
     * A word that is a name or an option.
     *
     * @throws ReplyException if it is so long that it cannot be one
     */
    public String text(int index) {
        if (lengths[index] > LONGEST_TEXT) {
            throw new ReplyException("ERR a word of " + lengths[index] + " bytes is no name or option");
        }
        return beginning(index, LONGEST_TEXT);
    }

    /** So many bytes of a word as text, or all if it has fewer. */
    public String beginning(int index, int most) {
        int length = lengths[index] > LONGEST ? 0 : Math.min(lengths[index], most);
        return new String(arrays[index], starts[index], length, StandardCharsets.UTF_8);
    }

    /** Whether a word is this one, which is given in capital letters; its own letters may be small. */
    public boolean is(int index, String word) {
        int length = lengths[index];
        if (length != word.length()) {
            return false;
        }
        for (int i = 0; i < length; i++) {
            if (capital(arrays[index][starts[index] + i]) != word.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    /** A number that depends on the letters of a word, whether they are small or capital ones. */
    public int hash(int index) {
        byte[] array = arrays[index];
        int hash = 0;
        for (int i = starts[index], end = Math.min(array.length, i + lengths[index]); i < end; i++) {
            hash = 31 * hash + (array[i] & CAPITAL);
        }
        return hash;
    }

    public static int hash(String word) {
        int hash = 0;
        for (int i = 0; i < word.length(); i++) {
            hash = 31 * hash + (word.charAt(i) & CAPITAL);
        }
        return hash;
    }

    private static int capital(byte character) {
        return character >= 'a' && character <= 'z' ? character & CAPITAL : character;
    }

    /** A whole number of 64 bits. */
    public long number(int index) {
        return number(index, ReplyException.NOT_AN_INTEGER);
    }

    public long number(int index, String otherwise) {
        Long number = lengths[index] > Numbers.LONGEST_WHOLE ? null : Numbers.parseLong(bytes(index));
        if (number == null) {
            throw new ReplyException(otherwise);
        }
        return number;
    }
}
