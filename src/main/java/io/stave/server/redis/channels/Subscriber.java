package io.stave.server.redis.channels;

import io.stave.server.redis.resp.Output;
import io.stave.server.runtime.HeapBudget;
import io.stave.server.service.Message;
import io.stave.server.util.Memory.Share;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What a client has subscribed to, and the messages that it has yet to get. Any thread adds messages; everything else
 * is for the event loop of the client. Nobody waits for a client: one that leaves too much unread is disconnected.
 */
public final class Subscriber implements AutoCloseable {

    /** How many bytes of messages may wait for a client. */
    public static final long MOST_UNREAD = HeapBudget.UNREAD_MESSAGES.bytes();

    /** The approximate size of a subscription, without its name. */
    private static final int OVERHEAD = 100;

    /** What the automaton of a pattern takes, about, for each 64 characters that are begun. */
    private static final int PATTERN = 4 << 10;

    /** A queue that has held more messages is replaced once it is empty, because it never shrinks. */
    private static final int LONG_QUEUE = 64;

    /** The connection of the client. Any thread calls it. */
    public interface Line {

        /** Whether the client may hear a message. */
        boolean mayHear(Message message);

        /** Whether the client belongs to a library that adds up the {@code PUBSUB} replies of all nodes itself. */
        default boolean isClusterClient() {
            return false;
        }

        /** There are messages to be sent, of which the event loop does not know yet. */
        void ring();

        /** The client does not read what it is sent; it gets no more messages. */
        void cut();
    }

    private final Share share;
    private final Line line;
    private final Map<Kind, Set<ByteBuffer>> names = new EnumMap<>(Kind.class);
    private @Nullable Channels channels;
    private long nameBytes;

    /** The message of which only the first {@link #written} bytes have been written. */
    private @Nullable Push unfinished;

    private int written;

    // Guarded by this.
    private ArrayDeque<Push> unread = new ArrayDeque<>();
    private boolean wasLong;
    private long unreadBytes;
    private boolean hasRung;
    private boolean closed;

    /**
     * Creates it.
     *
     * @param share of the client's connection in the memory of the server
     */
    public Subscriber(Share share, Line line) {
        this.share = share;
        this.line = line;
        for (Kind kind : Kind.values()) {
            names.put(kind, new LinkedHashSet<>());
        }
    }

    private static int cost(Kind kind, byte[] name) {
        return OVERHEAD + name.length + (kind == Kind.PATTERN ? (1 + name.length / Long.SIZE) * PATTERN : 0);
    }

    private Set<ByteBuffer> of(Kind kind) {
        return names.getOrDefault(kind, Set.of());
    }

    /** {@return whether there is memory for so many more subscriptions} */
    public boolean hasSpace(Kind kind, List<byte[]> more) {
        long bytes = more.stream().mapToLong(name -> cost(kind, name)).sum();
        boolean isThere = share.take(bytes);
        if (isThere) {
            share.give(bytes); // what is subscribed to counts by itself
        }
        return isThere;
    }

    /** Has the client hear a channel, or all that match a pattern. */
    public void subscribe(Channels from, Kind kind, byte[] name) {
        ByteBuffer key = ByteBuffer.wrap(name);
        if (of(kind).add(key)) {
            nameBytes += cost(kind, name);
            channels = from;
            from.add(kind, key, this);
        }
    }

    public void unsubscribe(Kind kind, byte[] name) {
        ByteBuffer key = ByteBuffer.wrap(name);
        if (channels != null && of(kind).remove(key)) {
            nameBytes -= cost(kind, name);
            channels.remove(kind, key, this);
        }
    }

    /** {@return what it has subscribed to, in the order in which it did} */
    public List<byte[]> names(Kind kind) {
        return of(kind).stream().map(ByteBuffer::array).toList();
    }

    /** {@return how many subscriptions a client is told that it has: those in shards count by themselves} */
    public int count(Kind kind) {
        return kind == Kind.SHARD
                ? of(kind).size()
                : of(Kind.CHANNEL).size() + of(Kind.PATTERN).size();
    }

    public boolean isSubscribed() {
        return count(Kind.CHANNEL) + count(Kind.SHARD) > 0;
    }

    /** {@return the numbers of its subscriptions, as {@code CLIENT LIST} has them} */
    public String describe() {
        return " sub=" + of(Kind.CHANNEL).size() + " psub=" + of(Kind.PATTERN).size() + " ssub="
                + of(Kind.SHARD).size();
    }

    /** {@return about how much memory its subscriptions take} */
    public long bytes() {
        return nameBytes;
    }

    boolean mayHear(Message message) {
        return line.mayHear(message);
    }

    boolean isClusterClient() {
        return line.isClusterClient();
    }

    /** Adds a message. */
    void add(Push push) {
        boolean isTooMuch;
        boolean rings;
        synchronized (this) {
            if (closed) {
                return;
            }
            isTooMuch = (unreadBytes > 0 && unreadBytes + push.cost() > MOST_UNREAD) || !push.retain(share);
            closed = isTooMuch;
            rings = !hasRung;
            if (!isTooMuch) {
                unread.add(push);
                wasLong |= unread.size() > LONG_QUEUE;
                unreadBytes += push.cost();
                hasRung = true;
            }
        }
        if (isTooMuch) {
            line.cut();
        } else if (rings) {
            line.ring();
        }
    }

    /**
     * Writes the next piece of a message. Long messages go out in pieces so that no connection needs a whole copy.
     *
     * @param maxLength the length of a piece, in bytes
     * @return false if there was nothing to write
     */
    public boolean writeNext(Output out, int maxLength) {
        Push push = unfinished == null ? next() : unfinished;
        if (push == null) {
            return false;
        }
        unfinished = push;
        int end = written + Math.min(maxLength, push.length() - written);
        push.write(out, written, end);
        written = end;
        if (end == push.length()) {
            releaseUnfinished();
        }
        return true;
    }

    /** {@return whether a message is partly written, so that nothing else may be sent to the client} */
    public boolean isInMessage() {
        return unfinished != null;
    }

    private void releaseUnfinished() {
        if (unfinished != null) {
            unfinished.release(share);
            unfinished = null;
            written = 0;
        }
    }

    /** Removes the next message that the client is still subscribed to. The caller releases it. */
    private synchronized @Nullable Push next() {
        for (Push next = unread.poll(); next != null; next = unread.poll()) {
            unreadBytes -= next.cost();
            if (of(next.kind).contains(next.name)) {
                return next;
            }
            next.release(share);
        }
        hasRung = false;
        if (wasLong) {
            unread = new ArrayDeque<>();
            wasLong = false;
        }
        return null;
    }

    /**
     * {@return whether {@link #writeNext} has to be called again} This holds until it has found nothing to write, even
     * if the queue is empty, because new messages do not {@linkplain Line#ring ring} before that.
     */
    public synchronized boolean hasNext() {
        return hasRung;
    }

    /** Ends all subscriptions, and forgets what is unread. */
    @Override
    public void close() {
        for (Kind kind : Kind.values()) {
            names(kind).forEach(name -> unsubscribe(kind, name));
        }
        releaseUnfinished();
        synchronized (this) {
            closed = true;
            unread.forEach(push -> push.release(share));
            unread.clear();
            unreadBytes = 0;
        }
    }
}
