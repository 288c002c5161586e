package io.stave.server.service;

/**
 * The state of a cluster node, as seen by the queried node. Nodes poll their peers about once per second.
 *
 * @param node its cluster address, {@code host:port}
 * @param answers whether it has responded recently; if not, the other fields are stale or empty
 * @param leads whether it is the cluster's leader
 * @param term its current Raft term
 * @param applied its last applied log index
 * @param behind its lag behind the most advanced node, in entries
 * @param behindMillis that lag in milliseconds of log time
 * @param clockMillis how far its clock is ahead of cluster time, in milliseconds; negative if behind
 * @param usedBytes the disk space used by its data and log
 * @param freeBytes its free disk space
 * @param shortOfSpace whether the remaining space is reserved for deletes
 * @param data whether its data matches its peers'
 * @param comparedAt the time of that comparison in epoch milliseconds, or 0 for never
 * @param problem why it does not participate, and what to do; empty if it does
 * @param http its HTTP address, {@code host:port}; empty if unknown
 * @param redis its Redis address; empty if unknown
 * @param release its release; empty if unknown
 * @param replicas the number of shard replicas that it holds; 0 in an unsharded cluster
 * @param ledReplicas how many of those are leaders
 * @param handOffs the number of hand-offs waiting for a leader
 * @param refusedHandOffs the number of rejected hand-offs that it keeps
 * @param region its region; empty if unset
 * @param votes whether it is a voter rather than a learner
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

    /** Whether a running node participates. If not, {@link #problem} says why. */
    public enum Participation {
        ACTIVE,
        /** It has stopped participating, temporarily or permanently. */
        STOPPED,
        /** Its damaged data is being replaced with the leader's. */
        REBUILDING,
        /** Its peers refuse it, because its release is too old. */
        REFUSED
    }

    /** The result of the last replica comparison. */
    public enum Data {
        NOT_COMPARED,
        EQUAL,
        /** The data differs from that of its peers, or is corrupt. */
        DIFFERENT
    }
}
