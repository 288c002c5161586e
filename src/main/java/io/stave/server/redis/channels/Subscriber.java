package io.stave.server.redis.channels;

import io.stave.server.common.Memory.Share;
import io.stave.service.Message;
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
    public static final long MOST_UNREAD =
            Math.min(32L << 20, Runtime.getRuntime().maxMemory() / 32);

    /** What a message takes beside its bytes while it waits, and a subscription beside its name. */
    private static final int OVERHEAD = 100;

    /** What the automaton of a pattern takes, about, for each 64 characters that are begun. */
    private static final int PATTERN = 4 << 10;

    /** The connection of the client. Any thread calls it. */
    public interface Line {

        /** Whether the client may hear a message. */
        boolean mayHear(Message message);

        /** There are messages to be sent, of which the event loop does not know yet. */
        void ring();

        /** The client does not read what it is sent; it gets no more messages. */
        void cut();
    }

    /**
     * A message as it is sent, but for its first character.
     *
     * @param name of the channel or pattern for which the client gets it
     */
    record Push(Kind kind, ByteBuffer name, byte[] bytes) {
        long cost() {
            return OVERHEAD + bytes.length;
        }
    }

    private final Share share;
    private final Line line;
    private final Map<Kind, Set<ByteBuffer>> names = new EnumMap<>(Kind.class);
    private @Nullable Channels channels;
    private long nameBytes;

    // Guarded by this.
    private final ArrayDeque<Push> unread = new ArrayDeque<>();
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

    /** Adds a message. */
    void add(Push push) {
        boolean isTooMuch;
        boolean rings;
        synchronized (this) {
            if (closed) {
                return;
            }
            isTooMuch = unreadBytes > 0 && unreadBytes + push.cost() > MOST_UNREAD || !share.take(push.cost());
            closed = isTooMuch;
            rings = !hasRung;
            if (!isTooMuch) {
                unread.add(push);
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

    /** {@return the next message that the client has not unsubscribed from meanwhile, as {@link Push#bytes}} */
    public byte @Nullable [] next() {
        while (true) {
            Push next;
            synchronized (this) {
                next = unread.poll();
                if (next == null) {
                    hasRung = false;
                    return null;
                }
                unreadBytes -= next.cost();
            }
            share.give(next.cost());
            if (of(next.kind).contains(next.name)) {
                return next.bytes;
            }
        }
    }

    /** {@return whether there may be more messages} */
    public synchronized boolean hasNext() {
        return !unread.isEmpty();
    }

    /** Ends all subscriptions, and forgets what is unread. */
    @Override
    public void close() {
        for (Kind kind : Kind.values()) {
            names(kind).forEach(name -> unsubscribe(kind, name));
        }
        synchronized (this) {
            closed = true;
            unread.clear();
            share.give(unreadBytes);
            unreadBytes = 0;
        }
    }
}
