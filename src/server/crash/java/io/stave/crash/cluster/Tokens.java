package io.stave.crash.cluster;

import io.stave.crash.cluster.TestCluster.NodeEvent;
import io.stave.crash.support.ServerConnection.Request;
import io.stave.server.access.AccessControl;
import io.stave.server.access.Grant;
import io.stave.server.access.Grant.Right;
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
     * The latest state of a token.
     *
     * @param at the only node that may know of the change, or null once all do
     * @param losses that node's number of data losses at the time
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
                cluster.recordEvent(NodeEvent.TOKEN);
            }
        } catch (IOException e) {
            // The disk is full, so no token was issued.
        }
    }

    /** Deletes a valid token, if the node knows it. */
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
                cluster.recordEvent(NodeEvent.TOKEN);
            }
        } catch (IOException e) {
            tokens.remove(name); // It is unknown whether the token was deleted.
        }
    }

    /** Waits until all members reflect the token changes. */
    void check() throws InterruptedException {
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
                        throw new AssertionError("node " + node + (token.isGood ? " rejects " : " accepts the revoked ")
                                + named.getKey());
                    }
                    TimeUnit.MILLISECONDS.sleep(100);
                }
            }
            named.setValue(new Token(token.secret, token.isGood, null, 0));
        }
    }
}
