package io.stave.server.cluster.wire;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.ToLongFunction;

/**
 * Builds the warning for operators that lists this node's connections with less than the required bandwidth of 10
 * Mbit/s.
 */
final class SlowLinks {

    /** The required 10 Mbit/s in bytes per second, less a fifth for protocol overhead and measuring error. */
    private static final long MIN_RATE = 1_000_000;

    private SlowLinks() {}

    /** {@return a warning for the operator; empty if no link is too slow} */
    static String describe(Collection<PeerLink> links) {
        List<String> slow = new ArrayList<>(describe(links, "to", PeerLink::sendRate));
        slow.addAll(describe(links, "from", PeerLink::receiveRate));
        return slow.isEmpty() ? "" : "slow link " + String.join(", ", slow) + "; links need 10 Mbit/s";
    }

    private static List<String> describe(Collection<PeerLink> links, String direction, ToLongFunction<PeerLink> rate) {
        // Transfers to several peers share this node's bandwidth.
        if (links.stream().mapToLong(rate).sum() >= MIN_RATE) {
            return List.of();
        }
        return links.stream()
                .filter(link -> rate.applyAsLong(link) > 0)
                .sorted(Comparator.comparing(link -> link.to().toString()))
                .map(link -> String.format(
                        Locale.ROOT, "%s %s (%.1f Mbit/s)", direction, link.to(), rate.applyAsLong(link) * 8e-6))
                .toList();
    }
}
