package io.stave.server.redis;

import java.util.Locale;

/** What a client tells of himself, and when he was heard. Written by one event loop; others may read it late. */
public final class About {

    public volatile String name = "";
    public String library = "";
    public String libraryVersion = "";
    String lastCommand = "";

    private final long since = System.nanoTime();

    /**
     * Whether the name marks a Redis Cluster client. ioredis names its subscribers this way by itself. Nothing else on
     * a connection distinguishes a cluster client from a plain one.
     */
    boolean isClusterClient() {
        return name.startsWith("ioredis-cluster(") || name.startsWith("redis-cluster");
    }

    /** A part of the line about him that {@code CLIENT LIST} has. */
    String describe(Connection connection) {
        long second = 1_000_000_000L;
        long now = System.nanoTime();
        return " addr=" + connection.socket().remoteAddress()
                + " laddr=" + connection.socket().localAddress()
                + " name=" + name
                + " age=" + (now - since) / second
                + " idle=" + (now - connection.lastRead()) / second
                + " cmd=" + lastCommand.toLowerCase(Locale.ROOT)
                + " lib-name=" + library
                + " lib-ver=" + libraryVersion;
    }
}
