package io.stave.server.redis.channels;

import io.stave.server.admission.MemoryBudget.Block;
import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.PubSubMessage;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * A pub/sub message encoded for the subscribers of one channel or pattern. They all share this object, and pushes for
 * other matching patterns share its payload, so the message is neither copied nor charged to the memory budget once per
 * subscriber.
 */
final class Push {

    /** The approximate size of the objects around the bytes. */
    private static final int OVERHEAD = 150;

    /** The size of an entry in a subscriber's queue, including the queue's spare capacity. */
    private static final int QUEUE_ENTRY = 16;

    private static final byte[] LINE_END = {'\r', '\n'};

    final SubscriptionKind kind;

    /** The channel or pattern that was subscribed to. */
    final ByteBuffer name;

    /** Everything between the type character, which depends on the client's protocol version, and the text. */
    private final byte[] header;

    private final byte[] text;
    private final Block headerMemory;
    private final Block textMemory;

    @SuppressWarnings("ByteBufferBackingArray") // Names wrap whole arrays.
    Push(SubscriptionKind kind, ByteBuffer name, PubSubMessage message, Block textMemory) {
        this.kind = kind;
        this.name = name;
        this.text = message.text();
        this.textMemory = textMemory;
        byte[] type = ascii(kind.message);
        List<byte[]> words = kind == SubscriptionKind.PATTERN
                ? List.of(type, name.array(), message.channel())
                : List.of(type, message.channel());
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        bytes.writeBytes(ascii((words.size() + 1) + "\r\n"));
        for (byte[] word : words) {
            bytes.writeBytes(ascii("$" + word.length + "\r\n"));
            bytes.writeBytes(word);
            bytes.writeBytes(LINE_END);
        }
        bytes.writeBytes(ascii("$" + text.length + "\r\n"));
        this.header = bytes.toByteArray();
        this.headerMemory = new Block(OVERHEAD + header.length);
    }

    private static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    /** {@return how many bytes it adds to a subscriber's backlog} */
    long cost() {
        return headerMemory.bytes() + textMemory.bytes();
    }

    /** {@return whether the connection may hold this message} If so, {@link #release} must follow. */
    boolean retain(Share share) {
        if (share.tryReserve(QUEUE_ENTRY)) {
            if (share.tryReserve(headerMemory)) {
                if (share.tryReserve(textMemory)) {
                    return true;
                }
                share.release(headerMemory);
            }
            share.release(QUEUE_ENTRY);
        }
        return false;
    }

    void release(Share share) {
        share.release(textMemory);
        share.release(headerMemory);
        share.release(QUEUE_ENTRY);
    }

    /** {@return its encoded length, without the type character} */
    int length() {
        return header.length + text.length + LINE_END.length;
    }

    /** Writes a range of the encoded message, preceded by the type character if the range is the first. */
    void write(RespOutput out, int from, int to) {
        if (from == 0) {
            out.beginPush();
        }
        writeOverlap(out, header, from, to);
        writeOverlap(out, text, from - header.length, to - header.length);
        int textEnd = header.length + text.length;
        writeOverlap(out, LINE_END, from - textEnd, to - textEnd);
    }

    private static void writeOverlap(RespOutput out, byte[] part, int from, int to) {
        int start = Math.max(0, from);
        int end = Math.min(part.length, to);
        if (start < end) {
            out.raw(part, start, end - start);
        }
    }
}
