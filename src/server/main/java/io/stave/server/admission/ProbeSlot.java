package io.stave.server.admission;

import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A spare connection slot that lets health probes through when the server is at its connection limit. A connection in
 * such a slot gets an error for any other request. If other connections are waiting, the slot is reclaimed as soon as
 * its deadline passes.
 */
public final class ProbeSlot {

    private static final AttributeKey<ProbeSlot> KEY = AttributeKey.valueOf(ProbeSlot.class, "place");

    /** The time to send a request, which a probe does immediately, or to read the response. */
    private static final long CLIENT_TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    /** The time to compute the response. */
    private static final long SERVER_TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private volatile long end;

    private ProbeSlot() {
        waitForServer();
    }

    /** Assigns a spare slot to a connection. */
    public static ProbeSlot assign(Channel channel) {
        ProbeSlot place = new ProbeSlot();
        channel.attr(KEY).set(place);
        return place;
    }

    /** {@return the connection's spare slot, or null if it has a regular one} */
    public static @Nullable ProbeSlot of(Channel channel) {
        return channel.hasAttr(KEY) ? channel.attr(KEY).get() : null;
    }

    /** Starts the client's deadline. */
    public void waitForClient() {
        end = System.nanoTime() + CLIENT_TIMEOUT_NANOS;
    }

    /** Starts the server's deadline. */
    public void waitForServer() {
        end = System.nanoTime() + SERVER_TIMEOUT_NANOS;
    }

    /** {@return whether the slot may be reclaimed} */
    public boolean isExpired() {
        return System.nanoTime() - end > 0;
    }
}
