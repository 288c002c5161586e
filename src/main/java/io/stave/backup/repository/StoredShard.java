package io.stave.backup.repository;

/**
 * A shard entry in a backup manifest.
 *
 * @param number the shard's number in the cluster
 * @param from its first slot, inclusive
 * @param to its end slot, exclusive
 * @param node the node that uploaded it
 * @param version the last version in it
 */
public record StoredShard(int number, int from, int to, String node, long version) {

    /** Whether this is the cluster's first shard, which stores the records that belong to no slot. */
    public boolean isHome() {
        return number == 1;
    }

    /** The path prefix of its files. */
    public String directory() {
        return "shards/" + number + "/";
    }
}
