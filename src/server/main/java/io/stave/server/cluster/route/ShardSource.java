package io.stave.server.cluster.route;

import org.jspecify.annotations.Nullable;

/** Looks up the shard map and individual shards, whether or not this node has a replica of them. */
public interface ShardSource {

    /** The cached shard map. */
    ShardMap map();

    /** Reloads the map if it has changed. */
    ShardMap refresh();

    /** A group by its number, whether local or remote. */
    ShardHandle shard(int number);

    /** A group's replicas on the other nodes; null if there are none. */
    @Nullable
    ShardHandle peers(int number);

    /** The home group. */
    LocalShard home();

    /** The local replica of a group; null if there is none or its data cannot be trusted. */
    @Nullable
    LocalShard local(int number);

    /** A group's log time, or for a remote group the last one its leader reported; 0 if unknown. */
    long logTime(int number);

    /** The highest version that a remote group had issued as of its leader's last report. */
    long version(int number);
}
