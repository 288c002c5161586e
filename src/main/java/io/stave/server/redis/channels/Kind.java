package io.stave.server.redis.channels;

/** What a client can subscribe to. */
public enum Kind {
    CHANNEL(""),
    /** All channels whose names match. */
    PATTERN("p"),
    /** A channel of those that Redis Cluster keeps in a shard. */
    SHARD("s");

    /** What a client is told when it has subscribed. */
    public final String subscribe;

    public final String unsubscribe;

    /** How a message begins. */
    final String message;

    Kind(String letter) {
        subscribe = letter + "subscribe";
        unsubscribe = letter + "unsubscribe";
        message = letter + "message";
    }
}
