package io.stave.server.cluster.simulation;

import io.stave.server.cluster.simulation.RaftStorage.Entry;
import io.stave.server.cluster.simulation.RaftStorage.Snapshot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The committed log of a group, and the state of its replicas' data. */
final class GroupLog {

    final Snapshot begin;

    /** The log of the group from which this one was split. */
    final @Nullable GroupLog parent;

    private final List<Entry> entries = new ArrayList<>();

    /** The true time at which each entry was committed. */
    private final List<Long> times = new ArrayList<>();

    /** Keyed by applied index. */
    private final Map<String, String> digests = new HashMap<>();

    GroupLog(Snapshot begin, @Nullable GroupLog parent) {
        this.begin = begin;
        this.parent = parent;
    }

    long first() {
        return begin.last().getIndex() + 1;
    }

    long last() {
        return begin.last().getIndex() + entries.size();
    }

    Entry entry(long index) {
        return entries.get((int) (index - first()));
    }

    long committed(long index) {
        return times.get((int) (index - first()));
    }

    /** Records a committed entry. */
    void committed(long index, Entry entry, long now) {
        if (index == last() + 1) {
            entries.add(entry);
            times.add(now);
        } else if (index > last() || entry(index) != entry) {
            throw new AssertionError("simulated Raft committed a conflicting entry at index " + index);
        }
    }

    /** Whether a leader was elected within an interval. */
    boolean hasElected(long since, long until) {
        return entries.stream()
                .anyMatch(entry -> entry.data() == null && entry.appended() >= since && entry.appended() <= until);
    }

    /** For how many nanoseconds of an interval an entry was waiting for a majority. */
    long waited(long since, long until) {
        long total = 0;
        long counted = since;
        for (long index = first(); index <= last(); index++) {
            long end = Math.min(until, committed(index));
            total += Math.max(0, end - Math.max(counted, entry(index).appended()));
            counted = Math.max(counted, end);
        }
        return total;
    }

    /** Compares a digest with that of another replica at the same log position. */
    void compare(String digest) {
        String[] parts = digest.split(" ");
        String other = digests.putIfAbsent(parts[0], parts[1]);
        if (other != null && !other.equals(parts[1])) {
            throw new Violation("replicas differ at entry " + parts[0]);
        }
    }
}
