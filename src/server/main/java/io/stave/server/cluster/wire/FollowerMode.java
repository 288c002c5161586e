package io.stave.server.cluster.wire;

/** How a follower responds to its leader's entries. */
public enum FollowerMode {
    /** It appends and applies them. */
    NORMAL,

    /** It neither appends nor applies any. It still responds to heartbeats, and votes. */
    PAUSED,

    /** Like {@link #PAUSED}, but it reports an empty log, so that the leader sends its snapshot. */
    WANTS_SNAPSHOT;

    /** Implemented by the options of a JRaft node, through which {@link AppendEntriesHandler} finds the mode. */
    public interface Source {
        /** {@return the mode toward the leader of this term} */
        FollowerMode followerMode(long term);
    }
}
