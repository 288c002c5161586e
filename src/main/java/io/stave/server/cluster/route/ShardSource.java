package io.stave.server.cluster.route;

import org.jspecify.annotations.Nullable;

/** The shards as a node reaches them. */
public interface ShardSource {

    /** Which there are, as far as is known. */
    ShardMap map();

    /** Looks whether there is a newer map. */
    ShardMap refresh();

    /** The group of a number, wherever its replicas are. */
    Shard shard(int number);

    /** The group of all nodes. */
    LocalShard home();

    /** The replica of a group that is here; null if there is none, or its data is not to be trusted. */
    @Nullable
    LocalShard local(int number);

    /** What time it is in the log of a group, or was when its leader last said so; 0 if none has. */
    long logTime(int number);

    /** The highest version that anything had by then which was written in a group without a replica here. */
    long version(int number);
}
