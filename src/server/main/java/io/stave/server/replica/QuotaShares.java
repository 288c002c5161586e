package io.stave.server.replica;

import io.stave.server.service.Namespace;
import io.stave.server.service.Slots;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Divides the quotas among the shards, from the usage that they have reported to this node. Thread-safe.
 *
 * <p>A shard's share is proportional to its slots. With hash tags, a split can leave a shard above its share; the
 * excess is then deducted from the other shares. Such a shard cannot grow, so an outdated report errs on the safe side.
 *
 * <p>After a split, the parent's bytes are attributed to the slots that no shard has counted yet.
 */
public final class QuotaShares {

    /** The bytes that each namespace with a quota has in these slots. */
    public record Report(Slots slots, Map<Namespace, Long> bytes) {}

    private record Holding(int slots, long bytes) {}

    private record Share(Namespace namespace, Slots slots) {}

    private final Map<Namespace, Long> quotas;

    /** Disjoint. Guarded by this, like the next two fields. */
    private final List<Report> reports = new ArrayList<>();

    /** The bytes in the slots that no report covers. */
    private final Map<Namespace, Long> uncounted = new HashMap<>();

    private boolean complete = true;

    /** A cache for the write path, cleared by every change. */
    private final Map<Share, Long> limits = new ConcurrentHashMap<>();

    /** Creates the shares of the byte limits of namespaces. */
    public QuotaShares(Map<Namespace, Long> quotas) {
        this.quotas = quotas;
    }

    /** {@return the byte limits of the whole namespaces} */
    public Map<Namespace, Long> quotas() {
        return quotas;
    }

    /** Records a shard's usage, unless it predates a known split. */
    public synchronized void report(Report report) {
        List<Report> replaced = reports.stream()
                .filter(known -> overlap(known.slots, report.slots))
                .toList();
        if (report.slots.count() == 0
                || replaced.stream().anyMatch(known -> known.slots.count() < report.slots.count())) {
            return;
        }
        reports.removeAll(replaced);
        reports.add(report);
        for (Namespace namespace : quotas.keySet()) {
            long rest = uncounted.getOrDefault(namespace, 0L);
            if (replaced.isEmpty() || !replaced.get(0).slots.equals(report.slots)) {
                rest += replaced.stream()
                                .mapToLong(known -> bytes(known, namespace))
                                .sum()
                        - bytes(report, namespace);
            }
            uncounted.put(namespace, uncountedSlots() == 0 ? 0 : Math.max(0, rest));
        }
        limits.clear();
    }

    /** Sets whether all nodes send reports. If not, some may never be renewed, so none is used. */
    public synchronized void setComplete(boolean is) {
        complete = is;
        limits.clear();
    }

    private static boolean overlap(Slots a, Slots b) {
        return a.from() < b.to() && b.from() < a.to();
    }

    private static long bytes(Report report, Namespace namespace) {
        return report.bytes.getOrDefault(namespace, 0L);
    }

    private int uncountedSlots() {
        return Slots.COUNT
                - reports.stream().mapToInt(report -> report.slots.count()).sum();
    }

    /** {@return the bytes that a namespace may have in the shard with these slots} */
    long limit(Namespace namespace, Slots slots) {
        Share share = new Share(namespace, slots);
        Long known = limits.get(share);
        return known != null ? known : divide(share);
    }

    private synchronized long divide(Share share) {
        List<Holding> others = new ArrayList<>();
        if (complete) {
            reports.stream()
                    .filter(report -> !overlap(report.slots, share.slots))
                    .forEach(report -> others.add(new Holding(report.slots.count(), bytes(report, share.namespace))));
            if (uncountedSlots() > 0) {
                others.add(new Holding(uncountedSlots(), uncounted.getOrDefault(share.namespace, 0L)));
            }
        }
        // Fullest first, since each deduction lowers the share of the rest.
        others.sort(Comparator.comparingDouble(other -> -(double) other.bytes / other.slots));
        long room = quotas.getOrDefault(share.namespace, 0L);
        int slots = Slots.COUNT;
        for (Holding other : others) {
            if (other.bytes > (double) room * other.slots / slots) {
                room = Math.max(0, room - other.bytes);
                slots -= other.slots;
            }
        }
        long limit = (long) (room * ((double) share.slots.count() / Math.max(slots, share.slots.count())));
        limits.put(share, limit);
        return limit;
    }
}
