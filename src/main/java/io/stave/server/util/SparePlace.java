package io.stave.server.util;

import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The place of a connection that was accepted although as many are open as may be: probes are answered on it, and all
 * else is refused. If others wait for the place, it is theirs as soon as the time is over that the connection has.
 */
public final class SparePlace {

    private static final AttributeKey<SparePlace> KEY = AttributeKey.valueOf(SparePlace.class, "place");

    /** To send a request, which a probe does at once, or to read the answer. */
    private static final long FOR_CLIENT = TimeUnit.MILLISECONDS.toNanos(5);

    /** To find the answer. */
    private static final long FOR_SERVER = TimeUnit.MILLISECONDS.toNanos(500);

    private volatile long end;

    private SparePlace() {
        waitForServer();
    }

    /** Gives one to a connection. */
    public static SparePlace give(Channel channel) {
        SparePlace place = new SparePlace();
        channel.attr(KEY).set(place);
        return place;
    }

    /** {@return the place of a connection, or null if it has a usual one} */
    public static @Nullable SparePlace of(Channel channel) {
        return channel.hasAttr(KEY) ? channel.attr(KEY).get() : null;
    }

    /** It is the client's turn. */
    public void waitForClient() {
        end = System.nanoTime() + FOR_CLIENT;
    }

    /** It is the server's turn. */
    public void waitForServer() {
        end = System.nanoTime() + FOR_SERVER;
    }

    /** {@return whether another connection may have the place} */
    public boolean isOver() {
        return System.nanoTime() - end > 0;
    }
}
