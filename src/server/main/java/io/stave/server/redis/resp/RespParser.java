package io.stave.server.redis.resp;

import io.netty.buffer.ByteBuf;
import io.stave.server.admission.MemoryBudget;
import io.stave.server.admission.MemoryBudget.Share;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * An incremental RESP command parser that accepts input split at any point. Each byte is parsed once: the completed
 * arguments of a partial command are retained. A command that does not fit in memory is still read to its end, so the
 * stream stays in sync.
 */
public final class RespParser {

    /** Receives, in chunks, arguments that are too long to buffer. */
    public interface LargeArgumentSink {

        /**
         * Starts an oversized argument.
         *
         * @param before the command's preceding arguments
         */
        void begin(CommandArgs before, int length);

        /** Consumes the next bytes. Returns how many were accepted; 0 means that the parser must retry later. */
        int take(byte[] from, int at, int length);
    }

    /** The error for a command that may succeed once memory is freed. */
    public static final String NO_MEMORY = "TRYAGAIN not enough memory for this command now; nothing was done";

    /** The maximum length of an argument, 64 MiB. */
    public static final int MAX_LENGTH = 64 << 20;

    /** The maximum number of arguments. */
    static final int MAX_COUNT = 1 << 20;

    /** Limits for unauthenticated clients. */
    private static final int MAX_UNAUTHENTICATED_LENGTH = 16 << 10;

    private static final int MAX_UNAUTHENTICATED_COUNT = 10;

    /** The maximum length of an inline command. */
    private static final int MAX_LINE = 64 << 10;

    /** Longer than any number with its type character and CRLF. */
    private static final int MAX_NUMBER_LINE = 64;

    /** The initial buffer size for an argument that arrives in parts. */
    private static final int INITIAL_ARGUMENT_CAPACITY = 32 << 10;

    /** Longer arguments are a protocol error instead of being skipped. Redis has the same limit. */
    private static final long MAX_SKIPPED_LENGTH = 512L << 20;

    private static final long INCOMPLETE = Long.MIN_VALUE;
    private static final long INVALID = Long.MIN_VALUE + 1;

    private static final byte[] EMPTY = {};

    private final MemoryBudget memory;
    private final Share share;
    private final LargeArgumentSink largeArguments;
    private CommandArgs words = new CommandArgs();
    private boolean unauthenticated;

    // Received bytes that have not been parsed yet.
    private byte[] input = EMPTY;
    private int at;
    private int end;

    /** How much of an unterminated inline command has been searched. */
    private int searched;

    // State of a partial command: the arguments still missing, and the length of the next one if known.
    private int missing;
    private long length = -1;

    /** The bytes of that argument received so far, including its CRLF. */
    private long filled;

    /** The buffer for that argument, unless it is oversized. */
    private byte @Nullable [] part;

    /** Request memory reserved for the command. */
    private long reservedBytes;

    private @Nullable String rejection;

    /**
     * Creates a parser.
     *
     * @param share charged for the memory of partial commands
     */
    public RespParser(MemoryBudget memory, Share share, LargeArgumentSink longWords) {
        this.memory = memory;
        this.share = share;
        this.largeArguments = longWords;
    }

    /** Sets whether the limits for unauthenticated clients apply. */
    public void unauthenticated(boolean is) {
        unauthenticated = is;
    }

    /** Returns the command found by {@link #next}, valid until the next call. */
    public CommandArgs words() {
        return words;
    }

    /** Transfers ownership of the current arguments to the caller. */
    public CommandArgs detach() {
        CommandArgs own = words;
        long unused = own.moveOutOf(input);
        words = new CommandArgs();
        return own;
    }

    public int unread() {
        return end - at;
    }

    /** Returns whether a command has been partly received. */
    public boolean hasPartialCommand() {
        return missing > 0 || at < end;
    }

    /**
     * Adds received bytes.
     *
     * @param shared a scratch buffer large enough for the unparsed and the new bytes; free again after
     *     {@link #releaseSharedInput}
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

    /** Copies whatever is still needed out of the shared buffer. */
    public void releaseSharedInput() {
        if (input.length == 0) {
            return;
        }
        if (missing > 0 || words.count() > 0) {
            take(words.moveOutOf(input));
        }
        if (at == end) {
            input = EMPTY;
        } else {
            input = Arrays.copyOfRange(input, at, end);
        }
        end -= at;
        at = 0;
    }

    /** Reserves memory for the current command. If that fails, the command is discarded. */
    private boolean take(long bytes) {
        if (rejection == null) {
            if (share.tryReserve(bytes)) {
                reservedBytes += bytes;
            } else {
                reject(rejection(reservedBytes + bytes));
            }
        }
        return rejection == null;
    }

    /** {@return the error for a command of this size that could not get memory} */
    public String rejection(long bytes) {
        return bytes > memory.maxPerConnection()
                ? "ERR the command exceeds this server's memory limit of " + memory.maxPerConnection()
                        + " bytes; split it into smaller commands"
                : NO_MEMORY;
    }

    private void reject(String line) {
        rejection = line;
        words.clear();
        part = null;
        share.release(reservedBytes);
        reservedBytes = 0;
    }

    /** Discards the command found by {@link #next}, or a partial one. */
    public void discardCommand() {
        words.clear();
        part = null;
        rejection = null;
        if (reservedBytes > 0) {
            share.release(reservedBytes);
            reservedBytes = 0;
        }
    }

    /** Returns the error for the current command if it was discarded, in which case it has no arguments. */
    @Nullable
    public String rejection() {
        return rejection;
    }

    /**
     * Parses the next command.
     *
     * @return true if one is complete, false if more input is needed
     * @throws ReplyException on a protocol error, after which the stream cannot be resynchronized
     */
    public boolean next() {
        if (missing == 0) {
            discardCommand();
            if (!begin()) {
                return false;
            }
        }
        while (missing > 0) {
            if (length < 0 && !beginArgument()) {
                return false;
            }
            if (filled == 0
                    && rejection == null
                    && length <= CommandArgs.MAX_BUFFERED_LENGTH
                    && end - at >= length + 2) {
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

    /** Consumes the available bytes of a partial or discarded argument. Returns whether it is complete. */
    private boolean fill() {
        long whole = length + 2;
        while (at < end && filled < whole) {
            int now = (int) Math.min(end - at, whole - filled);
            if (rejection == null && length > CommandArgs.MAX_BUFFERED_LENGTH) {
                if (filled < length) {
                    now = largeArguments.take(input, at, (int) Math.min(now, length - filled));
                }
            } else if (rejection == null) {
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
        if (rejection == null && length > CommandArgs.MAX_BUFFERED_LENGTH) {
            words.addOversized((int) length);
        } else if (part != null) {
            words.add(part, 0, (int) length);
            part = null;
        }
        return true;
    }

    /** Appends bytes to a partial argument, excluding its CRLF. */
    private void collect(int before, int arrived) {
        byte[] word = part == null ? EMPTY : part;
        int more = (int) Math.min(arrived, length - before);
        if (more > 0) {
            if (before + more > word.length) {
                // Grow to exactly the argument's length, so the array can be passed on without a copy.
                int wanted = (int)
                        Math.min(length, Math.max(before + more, Math.max(2 * word.length, INITIAL_ARGUMENT_CAPACITY)));
                if (!take(wanted - word.length)) {
                    return;
                }
                word = Arrays.copyOf(word, wanted);
            }
            System.arraycopy(input, at, word, before, more);
        }
        part = word;
    }

    /** Reads the argument count, or a whole inline command. */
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
            if (count > MAX_UNAUTHENTICATED_COUNT && unauthenticated) {
                throw new ReplyException("ERR Protocol error: unauthenticated multibulk length");
            }
            if (count > 0) {
                missing = (int) count;
                return true;
            }
        }
        return false;
    }

    private boolean beginArgument() {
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
        if (number < 0 || number > MAX_SKIPPED_LENGTH) {
            throw new ReplyException("ERR Protocol error: invalid bulk length");
        }
        if (number > MAX_UNAUTHENTICATED_LENGTH && unauthenticated) {
            throw new ReplyException("ERR Protocol error: unauthenticated bulk length");
        }
        length = number;
        if (number > MAX_LENGTH) {
            reject("ERR value exceeds " + MAX_LENGTH + " bytes; use HTTP for larger values");
        } else if (number > CommandArgs.MAX_BUFFERED_LENGTH && rejection == null) {
            largeArguments.begin(words, (int) number);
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
        while (i < end && input[i] >= '0' && input[i] <= '9' && value <= MAX_SKIPPED_LENGTH) {
            value = 10 * value + input[i] - '0';
            i++;
        }
        if ((i < end && input[i] != '\r') || (i < end && i == first) || i - at > MAX_NUMBER_LINE) {
            return INVALID;
        }
        if (i + 1 >= end) {
            return INCOMPLETE;
        }
        at = i + 2;
        return negative ? -value : value;
    }

    /** Reads an inline command, which may be empty. Returns false if the line is incomplete. */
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
