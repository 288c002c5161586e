package io.stave.server.backup;

/**
 * A shard of a cluster, as a backup has it.
 *
 * @param number by which the cluster knows it
 * @param from its first slot
 * @param to the slot behind its last
 * @param node who has stored it
 * @param version the last one in it
 */
public record StoredShard(int number, int from, int to, String node, long version) {

    /** Whether this is the cluster's first shard, which stores the records that belong to no slot. */
    boolean isHome() {
        return number == 1;
    }

    /** What the paths of its files begin with. */
    String directory() {
        return "shards/" + number + "/";
    }
}
