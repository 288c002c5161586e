package io.stave.crash.cluster;

import io.stave.crash.check.KeyHistory;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** Reads the clients' keys from each node and collects contradictions with the responses that they received. */
final class ClusterChecker {

    private static final int MAX_SHOWN = 20;

    private final ClusterClients clients;
    private final List<String> violations = new ArrayList<>();
    private long longestSilence;

    ClusterChecker(ClusterClients clients) {
        this.clients = clients;
    }

    void check(Collection<Integer> nodes, List<KeyHistory> histories) throws InterruptedException {
        for (int node : nodes) {
            long start = System.nanoTime();
            clients.readAll(node, histories);
            longestSilence = Math.max(longestSilence, System.nanoTime() - start);
        }
        histories.forEach(history -> violations.addAll(history.violations()));
        if (hasNoViolations()) {
            histories.forEach(KeyHistory::settle);
        }
    }

    /** Whether no violation has been found so far. */
    boolean hasNoViolations() {
        return violations.isEmpty() && clients.clientViolations().isEmpty();
    }

    /** Reports the violations and how much was tested. */
    String report() {
        clients.clientViolations().forEach((what, times) -> violations.add(what + ", " + times + " times"));
        StringBuilder text = new StringBuilder();
        violations.stream().limit(MAX_SHOWN).forEach(one -> text.append(one).append('\n'));
        long lost = count(KeyHistory.LOST);
        long stale = count(KeyHistory.STALE);
        return text.append(clients.writes)
                .append(" writes acknowledged, ")
                .append(clients.withoutResponse)
                .append(" without a response, ")
                .append(clients.reads)
                .append(" reads; ")
                .append(lost)
                .append(" lost, ")
                .append(stale)
                .append(" stale, ")
                .append(violations.size() - lost - stale)
                .append(" other violations; at most ")
                .append(longestSilence / 1_000_000)
                .append(" ms until a healed node has read all keys")
                .toString();
    }

    private long count(String kind) {
        return violations.stream().filter(what -> what.startsWith(kind)).count();
    }
}
