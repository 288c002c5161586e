package io.stave.server.cluster.simulation;

import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import io.stave.engine.io.SimulatedDirectory;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The persistent state of a {@link SimulatedRaft}, which survives restarts. */
final class RaftStorage {

    /**
     * A log entry.
     *
     * @param data null for Raft's internal entries
     * @param appended the true time at which the leader appended it
     */
    record Entry(long term, byte @Nullable [] data, long appended, PeerId leader) {}

    /** A copy of the data that covers all entries up to {@code last}. */
    record Snapshot(LogId last, SimulatedDirectory data) {}

    /** The entries after the snapshot. */
    final List<Entry> entries = new ArrayList<>();

    long term;

    @Nullable
    PeerId vote;

    Snapshot snapshot;

    RaftStorage(Snapshot snapshot) {
        this.snapshot = snapshot;
    }

    long base() {
        return snapshot.last.getIndex();
    }

    long last() {
        return base() + entries.size();
    }

    Entry entry(long index) {
        return entries.get((int) (index - base() - 1));
    }

    long term(long index) {
        return index == base() ? snapshot.last.getTerm() : entry(index).term;
    }

    void cut(long last) {
        entries.subList((int) (last - base()), entries.size()).clear();
    }
}
