package io.stave.server.redis.commands;

import io.stave.server.metrics.Requests;
import io.stave.server.redis.Verbs;
import io.stave.server.redis.channels.Channels;
import io.stave.server.redis.scripts.ScriptCommands;
import io.stave.server.redis.scripts.Scripts;

/** All commands there are. */
public final class RedisCommands {

    private RedisCommands() {}

    /** {@return the commands, each with its own figures among those of all requests} */
    public static Verbs all(Requests requests) {
        return all(requests, new Scripts(), new Channels());
    }

    /** Likewise, with the scripts and channels of this node. */
    public static Verbs all(Requests requests, Scripts scripts, Channels channels) {
        Verbs verbs = new Verbs(requests);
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
