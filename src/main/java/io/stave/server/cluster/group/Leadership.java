package io.stave.server.cluster.group;

import com.alipay.sofa.jraft.entity.PeerId;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import org.jspecify.annotations.Nullable;

/**
 * Who leads, as the engine or another member has said last. The engine itself is not asked, for it may wait for a disk.
 * If this is wrong, whoever is asked instead says so.
 */
public final class Leadership {

    private static final Logger LOG = System.getLogger("io.stave");

    /** A cluster without a leader is in the log after so many seconds: most elections are over by then. */
    private static final int PATIENCE_SECONDS = 5;

    private final PeerId self;
    private final String title;
    private final Level level;

    private volatile @Nullable PeerId leader;
    private volatile long term;
    private volatile long elections;

    // Guarded by this.
    private @Nullable PeerId logged;
    private int secondsWithout;

    /** Creates it for the group of a number. */
    public Leadership(PeerId self, int group) {
        this.self = self;
        this.title = GroupContext.title(group);
        // There may be many shards, whose leaders change by themselves.
        this.level = group == GroupContext.HOME ? Level.INFO : Level.DEBUG;
    }

    /** The node that leads, or null. */
    public @Nullable PeerId leader() {
        return leader;
    }

    /** The number of the latest election. */
    public long term() {
        return term;
    }

    /** How many elections this node has seen since it was started. */
    public long elections() {
        return elections;
    }

    /** A node leads. What is older than what is known changes nothing. */
    public synchronized void begins(PeerId node, long since) {
        if (since < term || since == term && node.equals(leader)) {
            return;
        }
        if (since > term) {
            elections++;
        }
        term = since;
        leader = node;
        secondsWithout = 0;
        if (!node.equals(logged)) {
            logged = node;
            LOG.log(level, (node.equals(self) ? "this node" : node.getEndpoint()) + " leads " + title);
        }
    }

    /** Nobody leads any more who was elected then. */
    public synchronized void ends(long since) {
        if (since >= term) {
            leader = null;
        }
    }

    /** Whoever leads, it is not known any more. */
    public void forget() {
        ends(Long.MAX_VALUE);
    }

    /** This node does not lead any more. */
    synchronized void resign() {
        if (self.equals(leader)) {
            leader = null;
        }
    }

    /** To be called once a second. */
    public synchronized void check() {
        if (leader == null && ++secondsWithout == PATIENCE_SECONDS) {
            logged = null;
            LOG.log(Level.WARNING, "no node leads " + title + ": a majority has to be up and connected");
        }
    }
}
