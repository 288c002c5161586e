package io.stave.crash.cluster;

import io.stave.crash.cluster.TestCluster.NodeEvent;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.server.util.AccessControl;
import io.stave.server.util.Grant;
import io.stave.server.util.Grant.Right;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Creates and revokes tokens on running and stopped nodes of a {@link TestCluster}, as {@code stave token} does. Once
 * the cluster is healed, every node must accept the created tokens and reject the revoked ones.
 */
final class Tokens {

    /**
     * The last that was done with one.
     *
     * @param at the node that alone may know of it; null when all have heard
     * @param losses of that node at the time
     */
    private record Token(
            String secret, boolean isGood, @Nullable TestNode at, int losses) {

        boolean mayBeForgotten() {
            return at != null && at.losses.get() != losses;
        }
    }

    private final TestCluster cluster;
    private final Map<String, Token> tokens = new TreeMap<>();
    private int made;

    Tokens(TestCluster cluster) {
        this.cluster = cluster;
    }

    void make(int node) {
        TestNode at = cluster.node(node);
        String name = "token-" + made++;
        int losses = at.losses.get();
        try {
            if (at.isMember()) {
                String secret = new AccessControl(at.data()).create(new Grant(name, Right.READ, null));
                tokens.put(name, new Token(secret, true, at, losses));
                cluster.did(NodeEvent.TOKEN);
            }
        } catch (IOException e) {
            // The disk is full, and nobody has got the token.
        }
    }

    /** Deletes one that is good, if the node knows it. */
    void delete(int node, int which) {
        List<String> good =
                tokens.keySet().stream().filter(name -> tokens.get(name).isGood).toList();
        if (good.isEmpty()) {
            return;
        }
        TestNode at = cluster.node(node);
        String name = good.get(which % good.size());
        int losses = at.losses.get();
        try {
            if (at.isMember() && new AccessControl(at.data()).delete(name)) {
                tokens.put(name, new Token(tokens.get(name).secret, false, at, losses));
                cluster.did(NodeEvent.TOKEN);
            }
        } catch (IOException e) {
            tokens.remove(name); // Nobody knows whether it is gone.
        }
    }

    /** Waits until all members agree with what was done. */
    void judge() throws InterruptedException {
        tokens.values().removeIf(Token::mayBeForgotten);
        long start = System.nanoTime();
        for (Map.Entry<String, Token> named : tokens.entrySet()) {
            Token token = named.getValue();
            for (int node : cluster.members()) {
                while (cluster.probes
                                .ask(node, token.secret, Request.http("GET", "probe", ""))
                                .status()
                        != (token.isGood ? 404 : 401)) {
                    if (cluster.isOverdue(start)) {
                        throw new AssertionError(
                                "node " + node + (token.isGood ? " refuses " : " takes the deleted ") + named.getKey());
                    }
                    TimeUnit.MILLISECONDS.sleep(100);
                }
            }
            named.setValue(new Token(token.secret, token.isGood, null, 0));
        }
    }
}
