package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.entity.PeerId;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import org.jspecify.annotations.Nullable;

/**
 * Caches a group's leader as last reported by JRaft or a peer. Querying JRaft could block on disk I/O. A stale value is
 * harmless, because a node that is no longer the leader says so.
 */
public final class LeaderTracker {

    private static final Logger LOG = System.getLogger("io.stave");

    /** A missing leader is logged after this long, by which time most elections have finished. */
    private static final int LEADERLESS_WARNING_SECONDS = 5;

    private final PeerId self;
    private final String title;
    private final Level level;

    private volatile @Nullable PeerId leader;
    private volatile long term;
    private volatile long elections;

    // Guarded by this.
    private @Nullable PeerId logged;
    private int leaderlessSeconds;

    public LeaderTracker(PeerId self, int group) {
        this.self = self;
        this.title = GroupContext.displayName(group);
        // There may be many shards, and their leaders move routinely.
        this.level = group == GroupContext.HOME ? Level.INFO : Level.DEBUG;
    }

    /** The leader, or null if unknown. */
    public @Nullable PeerId leader() {
        return leader;
    }

    /** The highest term in which a leader is known. */
    public long term() {
        return term;
    }

    /** The number of elections seen since this node started. */
    public long elections() {
        return elections;
    }

    /** Records the leader of term {@code since}. Reports from older terms are ignored. */
    public synchronized void onLeaderElected(PeerId node, long since) {
        if (since < term || (since == term && node.equals(leader))) {
            return;
        }
        if (since > term) {
            elections++;
        }
        term = since;
        leader = node;
        leaderlessSeconds = 0;
        if (!node.equals(logged)) {
            logged = node;
            LOG.log(level, (node.equals(self) ? "this node" : node.getEndpoint()) + " is now the leader of " + title);
        }
    }

    /** Records that the leader of term {@code since} is gone. */
    public synchronized void onLeaderLost(long since) {
        if (since >= term) {
            leader = null;
        }
    }

    /** Forgets the leader, whatever its term. */
    public void forget() {
        onLeaderLost(Long.MAX_VALUE);
    }

    /** Records that this node has stepped down. */
    synchronized void resign() {
        if (self.equals(leader)) {
            leader = null;
        }
    }

    /** Called once per second. */
    public synchronized void warnIfLeaderless() {
        if (leader == null && ++leaderlessSeconds == LEADERLESS_WARNING_SECONDS) {
            logged = null;
            LOG.log(Level.WARNING, "no node leads " + title + ": a majority has to be up and connected");
        }
    }
}
