package io.stave.compare.result;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * The results of one process, or the reason that there are none.
 *
 * @param round the round, from 0
 * @param work the workload
 * @param peer the peer
 * @param way the write method, where relevant
 * @param keys the key count
 * @param valueBytes the value length
 * @param status the outcome
 * @param reason why there are no results; empty if there are
 * @param seconds the total duration of the process
 * @param figures the results by name; empty unless the status is {@link Status#OK}
 */
public record Measurement(
        int round,
        String work,
        String peer,
        String way,
        long keys,
        int valueBytes,
        Status status,
        String reason,
        double seconds,
        Map<String, Double> figures) {

    /** The outcome of a measurement. */
    public enum Status {
        /** Completed with results. */
        OK,
        /** Not attempted; the reason says why. */
        SKIPPED,
        /** The process failed, or what it read was wrong. */
        FAILED,
        /** The process timed out and was killed. */
        TIMEOUT
    }

    /** Sorts the results by name. */
    public Measurement {
        figures = new TreeMap<>(figures);
    }

    /** Identifies comparable measurements: everything except the peer, write method and round. */
    public record Cell(String work, long keys, int valueBytes) {}

    /** {@return the cell that this measurement belongs to} */
    public Cell cell() {
        return new Cell(work, keys, valueBytes);
    }

    /** {@return this measurement as a JSON tree} */
    public Map<String, Object> toTree() {
        Map<String, Object> tree = new LinkedHashMap<>();
        tree.put("round", round);
        tree.put("work", work);
        tree.put("peer", peer);
        tree.put("way", way);
        tree.put("keys", keys);
        tree.put("valueBytes", valueBytes);
        tree.put("status", status.name());
        tree.put("reason", reason);
        tree.put("seconds", seconds);
        tree.put("figures", figures);
        return tree;
    }

    /** {@return the measurement in a JSON tree} */
    public static Measurement fromTree(Object tree) {
        Map<?, ?> map = (Map<?, ?>) tree;
        Map<String, Double> figures = new TreeMap<>();
        ((Map<?, ?>) map.get("figures")).forEach((name, value) -> figures.put((String) name, (Double) value));
        return new Measurement(
                ((Double) map.get("round")).intValue(),
                (String) map.get("work"),
                (String) map.get("peer"),
                (String) map.get("way"),
                ((Double) map.get("keys")).longValue(),
                ((Double) map.get("valueBytes")).intValue(),
                Status.valueOf((String) map.get("status")),
                (String) map.get("reason"),
                (Double) map.get("seconds"),
                figures);
    }
}
