package io.stave.server.redis.channels;

import io.stave.server.admission.MemoryBudget.Share;
import io.stave.server.jvm.HeapBudget;
import io.stave.server.redis.resp.RespOutput;
import io.stave.server.service.PubSubMessage;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A client's subscriptions and its queue of undelivered messages. Any thread may add messages; everything else runs on
 * the client's event loop. Publishers never block: a client that falls too far behind is disconnected.
 */
public final class Subscriber implements AutoCloseable {

    /** The maximum size of a client's undelivered messages. */
    public static final long MAX_BACKLOG_BYTES = HeapBudget.UNREAD_MESSAGES.bytes();

    /** The approximate size of a subscription, without its name. */
    private static final int OVERHEAD = 100;

    /** The approximate size of a pattern's automaton, per 64 characters or part thereof. */
    private static final int PATTERN_BYTES = 4 << 10;

    /** A queue that has held more messages is replaced once it is empty, because it never shrinks. */
    private static final int SHRINK_THRESHOLD = 64;

    /** The client's connection. Called from any thread. */
    public interface Sink {

        /** Returns whether the client may receive a message. */
        boolean mayReceive(PubSubMessage message);

        /** Whether the client belongs to a library that adds up the {@code PUBSUB} replies of all nodes itself. */
        default boolean isClusterClient() {
            return false;
        }

        /** Notifies the event loop that messages are waiting. */
        void wakeUp();

        /** Disconnects a client that is not keeping up. */
        void disconnect();
    }

    private final Share share;
    private final Sink sink;
    private final Map<SubscriptionKind, Set<ByteBuffer>> names = new EnumMap<>(SubscriptionKind.class);
    private @Nullable PubSubBroker channels;
    private long nameBytes;

    /** The message of which only the first {@link #written} bytes have been written. */
    private @Nullable Push unfinished;

    private int written;

    // Guarded by this.
    private ArrayDeque<Push> unread = new ArrayDeque<>();
    private boolean wasLong;
    private long unreadBytes;
    private boolean wakeUpPending;
    private boolean closed;

    /**
     * Creates a subscriber.
     *
     * @param share the connection's share of server memory
     */
    public Subscriber(Share share, Sink line) {
        this.share = share;
        this.sink = line;
        for (SubscriptionKind kind : SubscriptionKind.values()) {
            names.put(kind, new LinkedHashSet<>());
        }
    }

    private static int cost(SubscriptionKind kind, byte[] name) {
        return OVERHEAD
                + name.length
                + (kind == SubscriptionKind.PATTERN ? (1 + name.length / Long.SIZE) * PATTERN_BYTES : 0);
    }

    private Set<ByteBuffer> of(SubscriptionKind kind) {
        return names.getOrDefault(kind, Set.of());
    }

    /** {@return whether there is memory for these additional subscriptions} */
    public boolean hasSpace(SubscriptionKind kind, List<byte[]> more) {
        long bytes = more.stream().mapToLong(name -> cost(kind, name)).sum();
        boolean isThere = share.tryReserve(bytes);
        if (isThere) {
            share.release(bytes); // subscriptions are accounted for separately
        }
        return isThere;
    }

    /** Subscribes to a channel or pattern. */
    public void subscribe(PubSubBroker from, SubscriptionKind kind, byte[] name) {
        ByteBuffer key = ByteBuffer.wrap(name);
        if (of(kind).add(key)) {
            nameBytes += cost(kind, name);
            channels = from;
            from.add(kind, key, this);
        }
    }

    public void unsubscribe(SubscriptionKind kind, byte[] name) {
        ByteBuffer key = ByteBuffer.wrap(name);
        if (channels != null && of(kind).remove(key)) {
            nameBytes -= cost(kind, name);
            channels.remove(kind, key, this);
        }
    }

    /** {@return the subscribed names, in subscription order} */
    public List<byte[]> names(SubscriptionKind kind) {
        return of(kind).stream().map(ByteBuffer::array).toList();
    }

    /** {@return the subscription count reported to the client, in which shard channels are counted separately} */
    public int count(SubscriptionKind kind) {
        return kind == SubscriptionKind.SHARD
                ? of(kind).size()
                : of(SubscriptionKind.CHANNEL).size()
                        + of(SubscriptionKind.PATTERN).size();
    }

    public boolean isSubscribed() {
        return count(SubscriptionKind.CHANNEL) + count(SubscriptionKind.SHARD) > 0;
    }

    /** {@return the subscription counts in {@code CLIENT LIST} format} */
    public String describe() {
        return " sub=" + of(SubscriptionKind.CHANNEL).size() + " psub="
                + of(SubscriptionKind.PATTERN).size() + " ssub="
                + of(SubscriptionKind.SHARD).size();
    }

    /** {@return the approximate memory held by the subscriptions} */
    public long bytes() {
        return nameBytes;
    }

    boolean mayReceive(PubSubMessage message) {
        return sink.mayReceive(message);
    }

    boolean isClusterClient() {
        return sink.isClusterClient();
    }

    /** Queues a message, or disconnects the client if its backlog is too large. */
    void add(Push push) {
        boolean isTooMuch;
        boolean rings;
        synchronized (this) {
            if (closed) {
                return;
            }
            isTooMuch = (unreadBytes > 0 && unreadBytes + push.cost() > MAX_BACKLOG_BYTES) || !push.retain(share);
            closed = isTooMuch;
            rings = !wakeUpPending;
            if (!isTooMuch) {
                unread.add(push);
                wasLong |= unread.size() > SHRINK_THRESHOLD;
                unreadBytes += push.cost();
                wakeUpPending = true;
            }
        }
        if (isTooMuch) {
            sink.disconnect();
        } else if (rings) {
            sink.wakeUp();
        }
    }

    /**
     * Writes the next piece of a message. Long messages go out in pieces so that no connection needs a whole copy.
     *
     * @param maxLength the length of a piece, in bytes
     * @return false if there was nothing to write
     */
    public boolean writeNext(RespOutput out, int maxLength) {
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
        wakeUpPending = false;
        if (wasLong) {
            unread = new ArrayDeque<>();
            wasLong = false;
        }
        return null;
    }

    /**
     * {@return whether {@link #writeNext} has to be called again} This stays true until that method finds nothing to
     * write, even if the queue is empty, because new messages do not {@linkplain Sink#wakeUp wake the event loop} until
     * then.
     */
    public synchronized boolean hasNext() {
        return wakeUpPending;
    }

    /** Cancels all subscriptions and discards undelivered messages. */
    @Override
    public void close() {
        for (SubscriptionKind kind : SubscriptionKind.values()) {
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
