package io.stave.server.redis.channels;

/** The types of subscription. */
public enum SubscriptionKind {
    CHANNEL(""),
    /** All channels that match a glob pattern. */
    PATTERN("p"),
    /** A Redis Cluster shard channel. */
    SHARD("s");

    /** The name of the subscribe command and of its confirmation. */
    public final String subscribe;

    public final String unsubscribe;

    /** The first element of a pushed message. */
    final String message;

    SubscriptionKind(String letter) {
        subscribe = letter + "subscribe";
        unsubscribe = letter + "unsubscribe";
        message = letter + "message";
    }
}
