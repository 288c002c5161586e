package io.stave.server.service;

/**
 * How a node of a cluster is, as the node that was asked knows: each asks the others about once a second.
 *
 * @param node where the others reach it, {@code host:port}
 * @param answers whether it has answered lately; if not, the rest is what it said last, or nothing
 * @param leads whether it leads the cluster
 * @param term the number of the latest election that it knows of
 * @param applied the index of the last entry of the log that is in its data
 * @param behind how many entries the node that is furthest has beyond that
 * @param behindMillis how much time of the log lies between them, in milliseconds
 * @param clockMillis by how much its clock is ahead of the cluster's time, in milliseconds; negative if behind
 * @param usedBytes what its data and its log take on the disk
 * @param freeBytes what is free there
 * @param shortOfSpace whether that is so little that it is kept for deletes
 * @param data whether its data is that of the others
 * @param comparedAt when that was found, in milliseconds since 1970; 0 if it was not compared
 * @param problem why it takes no part, and what to do; empty if it does
 * @param http where it speaks HTTP, {@code host:port}; empty if that is not known
 * @param redis where it speaks the Redis protocol, likewise
 * @param release its release; empty if that is not known
 * @param replicas of how many shards it has a replica; 0 as long as all nodes have all data
 * @param ledReplicas how many of them lead their shard
 * @param handOffs how many writes it keeps for the cluster that wait for somebody to lead
 * @param refusedHandOffs how many it keeps that were not applied
 * @param region where it is; empty if nobody has said
 * @param votes whether it is one of those whose majority decides; if not, it only has the data
 * @param warning what slows it down without stopping it, such as a slow link; empty if nothing does
 * @param participation whether it replicates and votes, provided that it runs
 */
public record MemberState(
        String node,
        boolean answers,
        boolean leads,
        long term,
        long applied,
        long behind,
        long behindMillis,
        long clockMillis,
        long usedBytes,
        long freeBytes,
        boolean shortOfSpace,
        Data data,
        long comparedAt,
        String problem,
        String http,
        String redis,
        String release,
        int replicas,
        int ledReplicas,
        int handOffs,
        int refusedHandOffs,
        String region,
        boolean votes,
        String warning,
        Participation participation) {

    /** Whether a running node does its part. If not, {@link #problem} says why. */
    public enum Participation {
        ACTIVE,
        /** It has dropped out, for now or for good. */
        STOPPED,
        /** Its peers refuse it, because its release is too old. */
        REFUSED
    }

    /** What the last comparison of all replicas has said. */
    public enum Data {
        NOT_COMPARED,
        EQUAL,
        /** It differs from that of the others, or does not verify. */
        DIFFERENT
    }
}
