package io.stave.server.cluster.simulation;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.Status;
import io.stave.server.cluster.simulation.RaftStorage.Entry;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/** A batch of committed log entries for a replica to apply. */
final class AppliedEntries implements Iterator {

    private final long last;
    private final LongFunction<Entry> entries;
    private final LongFunction<@Nullable Closure> proposals;
    private final TreeMap<Long, Closure> taken = new TreeMap<>();
    private long index;
    private @Nullable Status failure;

    AppliedEntries(long first, long last, LongFunction<Entry> entries, LongFunction<@Nullable Closure> proposals) {
        this.index = first;
        this.last = last;
        this.entries = entries;
        this.proposals = proposals;
    }

    /**
     * Returns whether the replica has applied all entries.
     *
     * @param mayFail whether a disk failure excuses it if not
     */
    boolean areApplied(boolean mayFail, String why) {
        if (!mayFail && (failure != null || hasNext())) {
            throw new Violation("entry " + index + " cannot be applied: " + why + " " + failure);
        }
        return failure == null;
    }

    @Override
    public boolean hasNext() {
        return index <= last;
    }

    @Override
    public ByteBuffer getData() {
        return ByteBuffer.wrap(Objects.requireNonNull(entries.apply(index).data()));
    }

    @Override
    public long getIndex() {
        return index;
    }

    @Override
    public long getTerm() {
        return entries.apply(index).term();
    }

    @Override
    public @Nullable Closure done() {
        Closure done = proposals.apply(index);
        if (done != null) {
            taken.put(index, done);
        }
        return done;
    }

    @Override
    public ByteBuffer next() {
        ByteBuffer data = getData();
        index++;
        return data;
    }

    @Override
    public void setErrorAndRollback(long count, Status status) {
        failure = status;
        long first = hasNext() ? index - count + 1 : index - count;
        taken.tailMap(first).values().forEach(done -> done.run(status));
    }

    @Override
    public void setAutoCommitPerLog(boolean each) {}

    @Override
    public boolean commit() {
        return true;
    }

    @Override
    public void commitAndSnapshotSync(Closure done) {
        throw new UnsupportedOperationException();
    }
}
