package io.stave.server.redis;

import java.util.Locale;

/** Client metadata shown by {@code CLIENT LIST}. Written by one event loop; other threads may read stale values. */
public final class ClientInfo {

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

    /** Returns these fields in {@code CLIENT LIST} format. */
    String describe(RedisConnection connection) {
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
