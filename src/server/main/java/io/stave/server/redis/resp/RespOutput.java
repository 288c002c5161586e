package io.stave.server.redis.resp;

import io.stave.server.admission.MemoryBudget;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.service.Value;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A buffer that encodes replies as RESP2 or RESP3. Chunked values are not copied into it; {@link #gaps()} records where
 * they must be inserted.
 */
public final class RespOutput {

    private static final int DEFAULT_CAPACITY = 128 << 10;
    private static final long MAX_RETAINED_CAPACITY = HeapBudget.REPLY_BUFFER.bytes();
    private static final int MAX_LENGTH = Integer.MAX_VALUE - 8;
    private static final int MAX_NUMBER_LENGTH = 20;

    /** A reply is assumed to be 1/N longer than its values. */
    private static final int FRAMING_DIVISOR = 8;

    private static final byte[] OK = "+OK\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] QUEUED = "+QUEUED\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] NULL = "_\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] NULL_STRING = "$-1\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte[] NULL_ARRAY = "*-1\r\n".getBytes(StandardCharsets.US_ASCII);

    /**
     * A range of a chunked value, to be streamed at an offset in the buffer.
     *
     * @param offset the number of buffered bytes that precede it
     */
    public record Gap(int offset, Value value, long from, long length) {}

    private final MemoryBudget memory;
    private final int initialCapacity;
    private byte[] bytes;
    private int length;
    private boolean resp3;
    private List<Gap> gaps = new ArrayList<>();

    /** Request memory reserved for the buffer. */
    private long reservedBytes;

    /** The capacity that is granted even without memory, while a result is written whose own memory is reserved. */
    private long grantedCapacity;

    /**
     * Creates a buffer of the default size.
     *
     * @param memory the budget charged when the buffer grows large
     */
    public RespOutput(MemoryBudget memory) {
        this(memory, DEFAULT_CAPACITY);
    }

    /** Creates a buffer with the given initial capacity. */
    public RespOutput(MemoryBudget memory, int usualLength) {
        this.memory = memory;
        this.initialCapacity = usualLength;
        this.bytes = new byte[usualLength];
    }

    /** Returns a copy with its own byte array. */
    public RespOutput copy() {
        RespOutput copy = new RespOutput(memory, 0);
        copy.bytes = Arrays.copyOf(bytes, length);
        copy.length = length;
        copy.gaps = gaps;
        return copy;
    }

    /** Returns the size of the buffer if it is not already charged to the request memory, otherwise 0. */
    public long uncounted() {
        return reservedBytes > 0 ? 0 : bytes.length;
    }

    public int length() {
        return length;
    }

    /** Returns whether the reply at an offset is an error. */
    public boolean isError(int place) {
        return place < length && bytes[place] == '-';
    }

    public byte[] bytes() {
        return bytes;
    }

    public List<Gap> gaps() {
        return gaps;
    }

    /** Selects RESP2 or RESP3 for subsequent output. */
    public void setResp3(boolean isResp3) {
        resp3 = isResp3;
    }

    public boolean isResp3() {
        return resp3;
    }

    /** Discards everything from an offset on. */
    public void truncate(int place) {
        length = place;
        while (!gaps.isEmpty() && gaps.get(gaps.size() - 1).offset() >= place) {
            gaps.remove(gaps.size() - 1);
        }
    }

    public void clear() {
        length = 0;
        if (!gaps.isEmpty()) {
            gaps = new ArrayList<>();
        }
        if (reservedBytes > 0) {
            memory.release(reservedBytes);
            reservedBytes = 0;
            bytes = new byte[initialCapacity];
        }
    }

    /** Writes a reply. If that throws a {@link ReplyException}, replaces the partial output with the error. */
    @SuppressWarnings("NullAway") // NullAway does not see that T may be nullable.
    public <T extends @Nullable Object> void write(Reply<T> replyWriter, @Nullable T result) {
        int place = length;
        try {
            replyWriter.write(result, this);
        } catch (ReplyException e) {
            truncate(place);
            error(String.valueOf(e.getMessage()));
        }
    }

    /**
     * Writes the reply for a result that holds {@code resultBytes} of the request memory. It is not refused the buffer
     * that it needs, because its own memory is about to be released.
     */
    public <T extends @Nullable Object> void write(Reply<T> replyWriter, @Nullable T result, long resultBytes) {
        grantedCapacity = length + resultBytes + resultBytes / FRAMING_DIVISOR + MemoryBudget.UNCOUNTED;
        try {
            write(replyWriter, result);
        } finally {
            grantedCapacity = 0;
        }
    }

    private void ensureCapacity(int more) {
        if (bytes.length - length < more) {
            long wanted = (long) length + more;
            if (wanted > MAX_LENGTH) {
                throw new ReplyException("ERR the reply is longer than 2 GB; request less data at a time");
            }
            int longer = (int) Math.min(MAX_LENGTH, Math.max(wanted, 2L * bytes.length));
            if (longer > MAX_RETAINED_CAPACITY) {
                if (!memory.tryReserve(longer - reservedBytes)) {
                    if (wanted > grantedCapacity) {
                        throw new ReplyException("ERR not enough memory for the reply; request less data at a time. "
                                + "Writes in the same transaction have taken effect");
                    }
                    longer = (int) Math.min(MAX_LENGTH, grantedCapacity);
                    memory.add(longer - reservedBytes);
                }
                reservedBytes = longer;
            }
            bytes = Arrays.copyOf(bytes, longer);
        }
    }

    /** Appends a complete, already encoded reply. */
    public void reply(byte[] written) {
        raw(written);
    }

    private void raw(byte[] text) {
        raw(text, 0, text.length);
    }

    /** Appends bytes that are already encoded. */
    public void raw(byte[] encoded, int from, int count) {
        ensureCapacity(count);
        System.arraycopy(encoded, from, bytes, length, count);
        length += count;
    }

    /** Writes a type character, a number and CRLF. */
    private void line(char type, long number) {
        ensureCapacity(1 + MAX_NUMBER_LENGTH + 2);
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
        // Work with the negative value, because Long.MIN_VALUE has no positive counterpart.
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

    /** Writes a simple string, which must not contain line breaks. */
    public void simple(String text) {
        raw(("+" + text + "\r\n").getBytes(StandardCharsets.UTF_8));
    }

    /** Writes an error. The line starts with a code such as {@code ERR}. */
    public void error(String line) {
        raw(("-" + line.replace('\r', ' ').replace('\n', ' ') + "\r\n").getBytes(StandardCharsets.UTF_8));
    }

    public void number(long number) {
        line(':', number);
    }

    public void nil() {
        raw(resp3 ? NULL : NULL_STRING);
    }

    /** Writes a null array. */
    public void nilArray() {
        raw(resp3 ? NULL : NULL_ARRAY);
    }

    public void array(long size) {
        line('*', size);
    }

    /** Starts an out-of-band push message. */
    public void push(int size) {
        line(resp3 ? '>' : '*', size);
    }

    /** Writes the type character of a push whose remainder is already encoded. */
    public void beginPush() {
        ensureCapacity(1);
        bytes[length++] = (byte) (resp3 ? '>' : '*');
    }

    /** Starts a map of {@code size} key-value pairs. */
    public void map(int size) {
        line(resp3 ? '%' : '*', resp3 ? size : 2L * size);
    }

    public void set(int size) {
        line(resp3 ? '~' : '*', size);
    }

    public void bulk(byte[] text) {
        line('$', text.length);
        ensureCapacity(text.length + 2);
        System.arraycopy(text, 0, bytes, length, text.length);
        length += text.length;
        bytes[length++] = '\r';
        bytes[length++] = '\n';
    }

    public void bulk(String text) {
        bulk(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Writes human-readable text: a verbatim string in RESP3, a bulk string in RESP2. */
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
            nil();
        } else if (value.isChunked()) {
            part(value, 0, value.length());
        } else {
            bulk(value.bytes());
        }
    }

    /** Writes a range of a value, which must lie within it. */
    public void part(Value value, long from, long size) {
        if (value.isChunked() && size > 0) {
            line('$', size);
            gaps.add(new Gap(length, value, from, size));
            raw(new byte[] {'\r', '\n'});
        } else {
            bulk(size == 0 ? new byte[0] : Arrays.copyOfRange(value.bytes(), (int) from, (int) (from + size)));
        }
    }
}
