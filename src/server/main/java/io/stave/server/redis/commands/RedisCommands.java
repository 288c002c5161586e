package io.stave.server.redis.commands;

import io.stave.server.metrics.RequestMetrics;
import io.stave.server.redis.RedisCommandTable;
import io.stave.server.redis.channels.PubSubBroker;
import io.stave.server.redis.scripts.ScriptCommands;
import io.stave.server.redis.scripts.ScriptEngine;

/** Builds the table of all supported Redis commands. */
public final class RedisCommands {

    private RedisCommands() {}

    /** {@return the command table, with per-command metrics registered in {@code requests}} */
    public static RedisCommandTable all(RequestMetrics requests) {
        return all(requests, new ScriptEngine(), new PubSubBroker());
    }

    /** Returns the command table, using this node's script engine and pub/sub broker. */
    public static RedisCommandTable all(RequestMetrics requests, ScriptEngine scripts, PubSubBroker channels) {
        RedisCommandTable verbs = new RedisCommandTable(requests);
        StringCommands.addTo(verbs);
        HashCommands.addTo(verbs);
        KeyCommands.addTo(verbs);
        NamespaceCommands.addTo(verbs);
        ConnectionCommands.addTo(verbs);
        ServerCommands.addTo(verbs, channels);
        ClusterCommands.addTo(verbs);
        TransactionCommands.addTo(verbs);
        ScriptCommands.addTo(verbs, scripts);
        ChannelCommands.addTo(verbs, channels);
        return verbs;
    }
}
