package io.stave.server.redis.resp;

import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Value;
import io.stave.server.util.Memory;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Replies, as bytes in the form of RESP2 or RESP3. Long values are not in them: {@link #gaps()} says where they belong.
 */
public final class Output {

    private static final int USUAL_LENGTH = 128 << 10;
    private static final long KEPT_LENGTH = HeapBudget.REPLY_BUFFER.bytes();
    private static final int LONGEST = Integer.MAX_VALUE - 8;
    private static final int LONGEST_NUMBER = 20;

    private static final byte[] OK = "+OK\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] QUEUED = "+QUEUED\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] NULL = "_\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] NULL_STRING = "$-1\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] NULL_ARRAY = "*-1\r\n".getBytes(StandardCharsets.US_ASCII);

    /**
     * A part of a long value that is to be sent between the bytes written before and after it.
     *
     * @param place how many bytes come before it
     */
    public record Gap(int place, Value value, long from, long length) {}

    private final Memory memory;
    private final int usualLength;
    private byte[] bytes;
    private int length;
    private boolean resp3;
    private List<Gap> gaps = new ArrayList<>();

    /** What it has taken of the memory for requests. */
    private long taken;

    /**
     * Creates it.
     *
     * @param memory where it takes what long replies need beyond the usual
     */
    public Output(Memory memory) {
        this(memory, USUAL_LENGTH);
    }

    /** Likewise, for replies that have so many bytes at most, but for a few. */
    public Output(Memory memory, int usualLength) {
        this.memory = memory;
        this.usualLength = usualLength;
        this.bytes = new byte[usualLength];
    }

    /** What was written, in its own bytes. */
    public Output copy() {
        Output copy = new Output(memory, 0);
        copy.bytes = Arrays.copyOf(bytes, length);
        copy.length = length;
        copy.gaps = gaps;
        return copy;
    }

    /** How many bytes it takes that are not taken from the memory for requests. */
    public long uncounted() {
        return taken > 0 ? 0 : bytes.length;
    }

    public int length() {
        return length;
    }

    /** Whether the reply that begins at a place is an error. */
    public boolean isError(int place) {
        return place < length && bytes[place] == '-';
    }

    public byte[] bytes() {
        return bytes;
    }

    public List<Gap> gaps() {
        return gaps;
    }

    /** In which form what follows is written. */
    public void form(boolean isResp3) {
        resp3 = isResp3;
    }

    public boolean isResp3() {
        return resp3;
    }

    /** Forgets everything from a place on. */
    public void cut(int place) {
        length = place;
        while (!gaps.isEmpty() && gaps.get(gaps.size() - 1).place() >= place) {
            gaps.remove(gaps.size() - 1);
        }
    }

    public void clear() {
        length = 0;
        if (!gaps.isEmpty()) {
            gaps = new ArrayList<>();
        }
        if (taken > 0) {
            memory.give(taken);
            taken = 0;
            bytes = new byte[usualLength];
        }
    }

    /** Writes a reply, or the error that turns up while it is written. */
    @SuppressWarnings("NullAway") // It does not see that an answer takes null if its type says so.
    public <T extends @Nullable Object> void write(Reply<T> answer, @Nullable T result) {
        int place = length;
        try {
            answer.write(result, this);
        } catch (ReplyException e) {
            cut(place);
            error(String.valueOf(e.getMessage()));
        }
    }

    private void need(int more) {
        if (bytes.length - length < more) {
            long wanted = (long) length + more;
            if (wanted > LONGEST) {
                throw new ReplyException("ERR the reply is longer than 2 GB; ask for less at a time");
            }
            int longer = (int) Math.min(LONGEST, Math.max(wanted, 2L * bytes.length));
            if (longer > KEPT_LENGTH) {
                if (!memory.take(longer - taken)) {
                    throw new ReplyException("ERR not enough memory for the reply; ask for less at a time. "
                            + "Writes in the same transaction have taken effect");
                }
                taken = longer;
            }
            bytes = Arrays.copyOf(bytes, longer);
        }
    }

    /** A whole reply that was written elsewhere. */
    public void reply(byte[] written) {
        raw(written);
    }

    private void raw(byte[] text) {
        raw(text, 0, text.length);
    }

    /** Appends bytes that are already encoded. */
    public void raw(byte[] encoded, int from, int count) {
        need(count);
        System.arraycopy(encoded, from, bytes, length, count);
        length += count;
    }

    /** A line with a type and a number. */
    private void line(char type, long number) {
        need(1 + LONGEST_NUMBER + 2);
        bytes[length++] = (byte) type;
        if (number >= 0 && number < 10) {
            bytes[length++] = (byte) ('0' + number);
        } else {
            digits(number);
        }
        bytes[length++] = '\r';
        bytes[length++] = '\n';
    }

    private void digits(long number) {
        // Counted downwards, for there is one more negative number.
        long left = number < 0 ? number : -number;
        if (number < 0) {
            bytes[length++] = '-';
        }
        int digits = 1;
        for (long rest = left / 10; rest != 0; rest /= 10) {
            digits++;
        }
        length += digits;
        for (int i = length - 1; digits > 0; digits--, i--) {
            bytes[i] = (byte) ('0' - left % 10);
            left /= 10;
        }
    }

    public void ok() {
        raw(OK);
    }

    public void queued() {
        raw(QUEUED);
    }

    /** A short text without line breaks. */
    public void simple(String text) {
        raw(("+" + text + "\r\n").getBytes(StandardCharsets.UTF_8));
    }

    /** An error; the line begins with a word like {@code ERR}. */
    public void error(String line) {
        raw(("-" + line.replace('\r', ' ').replace('\n', ' ') + "\r\n").getBytes(StandardCharsets.UTF_8));
    }

    public void number(long number) {
        line(':', number);
    }

    public void nothing() {
        raw(resp3 ? NULL : NULL_STRING);
    }

    /** Nothing where an array was wanted. */
    public void noArray() {
        raw(resp3 ? NULL : NULL_ARRAY);
    }

    public void array(long size) {
        line('*', size);
    }

    /** An array that belongs to no command: clients take it for a message. */
    public void push(int size) {
        line(resp3 ? '>' : '*', size);
    }

    /** Writes the type character of a push whose remainder is already encoded. */
    public void beginPush() {
        need(1);
        bytes[length++] = (byte) (resp3 ? '>' : '*');
    }

    /** So many pairs of a key and a value follow. */
    public void map(int size) {
        line(resp3 ? '%' : '*', resp3 ? size : 2L * size);
    }

    public void set(int size) {
        line(resp3 ? '~' : '*', size);
    }

    public void bulk(byte[] text) {
        line('$', text.length);
        need(text.length + 2);
        System.arraycopy(text, 0, bytes, length, text.length);
        length += text.length;
        bytes[length++] = '\r';
        bytes[length++] = '\n';
    }

    public void bulk(String text) {
        bulk(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Text for people, which clients need not look into. */
    public void text(String text) {
        if (!resp3) {
            bulk(text);
            return;
        }
        byte[] characters = ("txt:" + text).getBytes(StandardCharsets.UTF_8);
        line('=', characters.length);
        raw(characters);
        raw(new byte[] {'\r', '\n'});
    }

    public void value(@Nullable Value value) {
        if (value == null) {
            nothing();
        } else if (value.isLong()) {
            part(value, 0, value.length());
        } else {
            bulk(value.bytes());
        }
    }

    /** A part of a value, which has so many bytes there. */
    public void part(Value value, long from, long size) {
        if (value.isLong() && size > 0) {
            line('$', size);
            gaps.add(new Gap(length, value, from, size));
            raw(new byte[] {'\r', '\n'});
        } else {
            bulk(size == 0 ? new byte[0] : Arrays.copyOfRange(value.bytes(), (int) from, (int) (from + size)));
        }
    }
}
