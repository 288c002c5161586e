package io.stave.server.redis.resp;

import io.netty.buffer.ByteBuf;
import io.stave.server.util.Memory;
import io.stave.server.util.Memory.Share;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Finds commands in the bytes of a connection, however those are cut into pieces. What has arrived is looked at once:
 * of half a command, the finished words are kept as words. A command for which there is no memory is read to its end
 * all the same, so that the next one can be told from it.
 */
public final class Parser {

    /** Takes words that are too long to be kept, piece by piece. */
    public interface LongWords {

        /**
         * Such a word begins.
         *
         * @param before the words of the command that came before it
         */
        void begin(Words before, int length);

        /** Takes the next bytes of it: how many, or 0 if more can be taken later. */
        int take(byte[] from, int at, int length);
    }

    /** The answer to what may have its memory soon. */
    public static final String NO_MEMORY = "TRYAGAIN not enough memory for this command now; nothing was done";

    /** The longest word a command may have, 64 MiB. */
    public static final int MAX_LENGTH = 64 << 20;

    /** How many words a command may have. */
    static final int MAX_COUNT = 1 << 20;

    /** What somebody may send who has not yet said who he is. */
    private static final int MAX_STRANGERS_LENGTH = 16 << 10;

    private static final int MAX_STRANGERS_COUNT = 10;

    /** The longest command that is a line of text. */
    private static final int MAX_LINE = 64 << 10;

    /** Longer than any number with its type and line end. */
    private static final int MAX_NUMBER_LINE = 64;

    /** What a word that arrives in part gets at first. */
    private static final int FIRST_LENGTH = 32 << 10;

    /** A longer word is not even passed over; Redis has the same limit. */
    private static final long MAX_PASSED = 512L << 20;

    private static final long INCOMPLETE = Long.MIN_VALUE;
    private static final long INVALID = Long.MIN_VALUE + 1;

    private static final byte[] NOTHING = {};

    private final Memory memory;
    private final Share share;
    private final LongWords longWords;
    private Words words = new Words();
    private boolean stranger;

    // What has arrived and was not looked at yet.
    private byte[] input = NOTHING;
    private int at;
    private int end;

    /** How much of a line without an end was looked at. */
    private int searched;

    // The command that has begun: how many words are still missing, and how long the next one is if that is known.
    private int missing;
    private long length = -1;

    /** How much of that word has arrived in earlier pieces, its line end included. */
    private long filled;

    /** That word, unless it is long. */
    private byte @Nullable [] part;

    /** What the command has taken of the memory for requests. */
    private long taken;

    private @Nullable String refusal;

    /**
     * Creates it.
     *
     * @param share what half a command takes its memory from
     */
    public Parser(Memory memory, Share share, LongWords longWords) {
        this.memory = memory;
        this.share = share;
        this.longWords = longWords;
    }

    /** Whether less is taken, because nobody knows who sends it. */
    public void stranger(boolean is) {
        stranger = is;
    }

    /** The words of the command that {@link #next} has found; good until the next call. */
    public Words words() {
        return words;
    }

    /** Hands over these words, which nobody changes any more. */
    public Words detach() {
        Words own = words;
        long unused = own.moveOutOf(input);
        words = new Words();
        return own;
    }

    public int unread() {
        return end - at;
    }

    /** Whether a command has begun and not ended. */
    public boolean isInside() {
        return missing > 0 || at < end;
    }

    /**
     * Takes what has arrived.
     *
     * @param shared where it is put, behind what is left from before; long enough. After {@link #keep} it is free again
     */
    public void add(ByteBuf data, byte[] shared) {
        int left = end - at;
        System.arraycopy(input, at, shared, 0, left);
        int more = data.readableBytes();
        data.readBytes(shared, left, more);
        input = shared;
        at = 0;
        end = left + more;
    }

    /** Copies what is still needed out of the shared input. */
    public void keep() {
        if (input.length == 0) {
            return;
        }
        if (missing > 0 || words.count() > 0) {
            take(words.moveOutOf(input));
        }
        if (at == end) {
            input = NOTHING;
        } else {
            input = Arrays.copyOfRange(input, at, end);
        }
        end -= at;
        at = 0;
    }

    /** Takes memory for this command; if there is none, nothing of it is kept. */
    private boolean take(long bytes) {
        if (refusal == null) {
            if (share.take(bytes)) {
                taken += bytes;
            } else {
                refuse(refusal(taken + bytes));
            }
        }
        return refusal == null;
    }

    /** {@return what to say to a command that takes so many bytes, for which there is no memory} */
    public String refusal(long bytes) {
        return bytes > memory.most()
                ? "ERR the command is longer than this server has memory for, " + memory.most()
                        + " bytes; send less at a time"
                : NO_MEMORY;
    }

    private void refuse(String line) {
        refusal = line;
        words.clear();
        part = null;
        share.give(taken);
        taken = 0;
    }

    /** Gives up the command that {@link #next} has found, or half of one. */
    public void forget() {
        words.clear();
        part = null;
        refusal = null;
        if (taken > 0) {
            share.give(taken);
            taken = 0;
        }
    }

    /** The error line for the command that was found, if it could not be kept; it has no words then. */
    @Nullable
    public String refusal() {
        return refusal;
    }

    /**
     * Looks for the next command.
     *
     * @return whether there is one; if not, more has to arrive
     * @throws ReplyException if what arrives is no command; nobody can tell then where the next one would begin
     */
    public boolean next() {
        if (missing == 0) {
            forget();
            if (!begin()) {
                return false;
            }
        }
        while (missing > 0) {
            if (length < 0 && !beginWord()) {
                return false;
            }
            if (filled == 0 && refusal == null && length <= Words.LONGEST && end - at >= length + 2) {
                words.add(input, at, (int) length);
                at += (int) length + 2;
            } else if (!fill()) {
                return false;
            }
            length = -1;
            filled = 0;
            missing--;
        }
        return true;
    }

    /** Takes what has arrived of a word that is not all there, or not kept; returns whether it has ended. */
    private boolean fill() {
        long whole = length + 2;
        while (at < end && filled < whole) {
            int now = (int) Math.min(end - at, whole - filled);
            if (refusal == null && length > Words.LONGEST) {
                if (filled < length) {
                    now = longWords.take(input, at, (int) Math.min(now, length - filled));
                }
            } else if (refusal == null) {
                collect((int) filled, now);
            }
            if (now == 0) {
                return false;
            }
            filled += now;
            at += now;
        }
        if (filled < whole) {
            return false;
        }
        if (refusal == null && length > Words.LONGEST) {
            words.addLong((int) length);
        } else if (part != null) {
            words.add(part, 0, (int) length);
            part = null;
        }
        return true;
    }

    /** Adds so many bytes to a word that arrives in parts, but for the end of its line. */
    private void collect(int before, int arrived) {
        byte[] word = part == null ? NOTHING : part;
        int more = (int) Math.min(arrived, length - before);
        if (more > 0) {
            if (before + more > word.length) {
                // In the end as long as the word, which is then handed on as it is.
                int wanted = (int) Math.min(length, Math.max(before + more, Math.max(2 * word.length, FIRST_LENGTH)));
                if (!take(wanted - word.length)) {
                    return;
                }
                word = Arrays.copyOf(word, wanted);
            }
            System.arraycopy(input, at, word, before, more);
        }
        part = word;
    }

    /** Reads how many words there are; or the whole command, if it is a line of text. */
    private boolean begin() {
        while (at < end) {
            if (input[at] != '*') {
                if (!line()) {
                    return false;
                }
                if (words.count() > 0) {
                    return true;
                }
                continue;
            }
            long count = number();
            if (count == INCOMPLETE) {
                return false;
            }
            if (count == INVALID || count > MAX_COUNT) {
                throw new ReplyException("ERR Protocol error: invalid multibulk length");
            }
            if (count > MAX_STRANGERS_COUNT && stranger) {
                throw new ReplyException("ERR Protocol error: unauthenticated multibulk length");
            }
            if (count > 0) {
                missing = (int) count;
                return true;
            }
        }
        return false;
    }

    private boolean beginWord() {
        if (at == end) {
            return false;
        }
        if (input[at] != '$') {
            throw new ReplyException("ERR Protocol error: expected '$', got '" + (char) (input[at] & 0x7F) + "'");
        }
        long number = number();
        if (number == INCOMPLETE) {
            return false;
        }
        if (number < 0 || number > MAX_PASSED) {
            throw new ReplyException("ERR Protocol error: invalid bulk length");
        }
        if (number > MAX_STRANGERS_LENGTH && stranger) {
            throw new ReplyException("ERR Protocol error: unauthenticated bulk length");
        }
        length = number;
        if (number > MAX_LENGTH) {
            refuse("ERR a value has at most " + MAX_LENGTH + " bytes here; put longer ones over HTTP");
        } else if (number > Words.LONGEST && refusal == null) {
            longWords.begin(words, (int) number);
        }
        return true;
    }

    /** Reads a line like {@code *3} or {@code $-1}. */
    private long number() {
        int i = at + 1;
        boolean negative = i < end && input[i] == '-';
        if (negative) {
            i++;
        }
        int first = i;
        long value = 0;
        while (i < end && input[i] >= '0' && input[i] <= '9' && value <= MAX_PASSED) {
            value = 10 * value + input[i] - '0';
            i++;
        }
        if (i < end && input[i] != '\r' || i < end && i == first || i - at > MAX_NUMBER_LINE) {
            return INVALID;
        }
        if (i + 1 >= end) {
            return INCOMPLETE;
        }
        at = i + 2;
        return negative ? -value : value;
    }

    /** Reads a line that somebody has typed, which may have no words; returns false if its end has yet to come. */
    private boolean line() {
        int stop = at + searched;
        while (stop < end && input[stop] != '\n') {
            stop++;
        }
        if (stop - at > MAX_LINE) {
            throw new ReplyException("ERR Protocol error: too big inline request");
        }
        if (stop == end) {
            searched = stop - at;
            return false;
        }
        searched = 0;
        int from = at;
        at = stop + 1;
        InlineCommand.split(input, from, stop > from && input[stop - 1] == '\r' ? stop - 1 : stop, words);
        return true;
    }
}
