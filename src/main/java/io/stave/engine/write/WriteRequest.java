package io.stave.engine.write;

import io.stave.BatchResult;
import io.stave.Durability;
import io.stave.StoreFailedException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.VersionedValue;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One call's atomic request to the {@link WriteQueue} (I5): a batch, or a single write treated as a batch of one. Its
 * {@link RequestContent} is prepared outside the lock, and its {@link Outcome} is decided under it. Then it joins a
 * group, and its thread is a {@link Waiter} until that group has finished.
 */
public final class WriteRequest extends Waiter {

    /** A request above this size becomes a group of its own. */
    public static final int LARGE = GroupRecords.CAPACITY / 4;

    final RequestContent content;
    final Outcome outcome;
    private final Durability durability;

    /** Run by the leader after the group is published. Set only for barriers. */
    private @Nullable Runnable task;

    private Runnable onAdmission = () -> {};

    /** Whether the statistics count the request as a batch. */
    private boolean isBatch;

    /** Whether its last attempt has joined a group. */
    private boolean joined;

    /** Null unless disk space is too scarce to admit the request without measuring it. */
    SpaceAdmission.@Nullable Check spaceCheck;

    /** Whether it was last refused before it joined a group, although merges are expected to make room for it. */
    boolean deservesRoom;

    /** Whether it was last refused although a {@linkplain FreedSpace#loan loan} might have helped. */
    boolean wantsLoan;

    boolean mayBorrow;

    /** Whether its own append has failed, in a group without other records. */
    boolean failedAlone;

    /** Whether an attempt was admitted, but then failed for lack of disk space. */
    boolean lackedSpace;

    /** Its writes of keys that a function on its thread has read. Set before the lock is taken. */
    List<DirectWriteGuard.Hit> directWrites = List.of();

    private WriteRequest(RequestContent content, Durability durability, @Nullable ReadSet reads, boolean validates) {
        this.content = content;
        this.outcome = new Outcome(content, reads, validates);
        this.durability = durability;
    }

    private WriteRequest(RequestContent content, Durability durability) {
        this(content, durability, null, false);
    }

    public static WriteRequest of(Write write) {
        List<Write> writes = List.of(write);
        List<Write> conditions = write.condition == Write.Condition.ALWAYS ? List.of() : writes;
        return new WriteRequest(new RequestContent(writes, write.recordLength(), conditions), write.durability);
    }

    public static WriteRequest of(BatchWrites batch) {
        WriteRequest request = new WriteRequest(new RequestContent(batch), batch.durability());
        request.isBatch = true;
        return request;
    }

    /** Creates a request from a batch that stands for a single put. */
    public static WriteRequest ofPut(BatchWrites put) {
        return new WriteRequest(new RequestContent(put), put.durability());
    }

    /**
     * Creates a request that writes nothing, gives all earlier writes the given durability, and then runs {@code task}.
     */
    static WriteRequest barrier(Durability durability, Runnable task) {
        WriteRequest request = new WriteRequest(RequestContent.withoutRecords(List.of()), durability);
        request.task = task;
        return request;
    }

    /**
     * Creates the commit of a transaction or update. If its reads are out of date, it fails without waiting for any
     * group, because the retry can read the pending writes.
     *
     * @param writes unconditional writes; none to only validate the reads
     * @param bytes at least the total length of their records
     * @param onAdmission runs once the reads are validated and the writes have their place in the log, before any wait
     */
    public static WriteRequest commit(
            ReadSet reads,
            List<Write> writes,
            int bytes,
            boolean isBatch,
            Durability durability,
            Runnable onAdmission) {
        WriteRequest request =
                new WriteRequest(new RequestContent(writes, bytes, reads.conditions()), durability, reads, true);
        request.onAdmission = onAdmission;
        request.isBatch = isBatch;
        return request;
    }

    /** Creates a request that only checks the version of a key. */
    public static WriteRequest check(KeyBytes key, Fingerprint fingerprint, long expectedVersion) {
        return check(List.of(Write.condition(key, fingerprint, expectedVersion, Durability.OS)));
    }

    static WriteRequest check(List<Write> conditions) {
        return new WriteRequest(RequestContent.withoutRecords(conditions), Durability.OS);
    }

    /** Creates a request that writes a tombstone for each key, provided that all are absent. */
    public static WriteRequest purge(List<KeyBytes> keys, ReadPath reads) {
        List<Write> writes = new ArrayList<>();
        List<Write> conditions = new ArrayList<>();
        for (KeyBytes key : keys) {
            Fingerprint fingerprint = reads.fingerprint(key);
            writes.add(Write.purge(key, fingerprint));
            conditions.add(Write.unchanged(key, fingerprint, VersionedValue.ABSENT));
        }
        return ofPurge(writes, conditions);
    }

    /** Creates a request that ends these drops. */
    public static WriteRequest end(List<Drop> drops) {
        return ofPurge(drops.stream().map(Write::end).toList(), List.of());
    }

    private static WriteRequest ofPurge(List<Write> writes, List<Write> conditions) {
        int bytes = writes.stream().mapToInt(Write::recordLength).sum();
        RequestContent content = new RequestContent(writes, bytes, conditions);
        content.isPurge = true;
        return new WriteRequest(content, Durability.OS);
    }

    /** Creates a request that waits for the pending writes among these reads, and fails only if one of them does. */
    public static WriteRequest await(ReadSet reads) {
        return new WriteRequest(RequestContent.withoutRecords(List.of()), Durability.OS, reads, false);
    }

    /** Whether all conditions held. */
    public boolean applied() {
        return outcome.applied();
    }

    /** Returns the result of a batch request. */
    public BatchResult result() {
        return outcome.result();
    }

    /** False only if its records are certainly not in the log. Call it after the write has returned or thrown. */
    public boolean mayBeWritten() {
        return joined && (failure == null || failure instanceof StoreFailedException);
    }

    /** Whether a request that was refused for lack of disk space should be repeated after a merge. */
    public boolean waitsForRoom() {
        return content.onlyDeletes() || deservesRoom;
    }

    /** Whether a request that was refused should be repeated with {@link #mayBorrow(boolean)}. */
    public boolean wantsLoan() {
        return wantsLoan;
    }

    /** Sets whether it may use the disk space that is reserved for merges. No merge may run meanwhile. */
    public void mayBorrow(boolean allowed) {
        mayBorrow = allowed;
    }

    // ---- under the lock

    /** Begins an attempt; see {@link Outcome#decide}. */
    boolean decide(Conditions decisions, GroupQueue groups, long first) {
        joined = false; // an earlier attempt was undone
        return outcome.decide(decisions, groups, first);
    }

    /**
     * Joins a group and returns it, or returns null if there is nothing to write or run. If it throws, the request has
     * not joined (I22).
     */
    @Nullable
    WriteGroup join(GroupQueue groups) {
        if (outcome.sequences() == 0 && task == null) {
            return null;
        }
        WriteGroup group = content.addTo(groups, outcome.firstSequence());
        if (task != null) {
            group.addTask(task); // may throw, but a barrier has no records
        }
        joined = true;
        failure = null;
        if (!content.dropped().isEmpty()) {
            groups.noteDrop(group);
        }
        group.require(durability);
        group.batches += isBatch ? 1 : 0;
        return group;
    }

    /** Registers the calling thread as a waiter of the group, before it calls {@link #await}. */
    void awaits(WriteGroup group) {
        beginWait();
        group.addWaiting(this);
    }

    /** Called after the lock is released, if the request has to wait for a group. */
    void admitted() {
        onAdmission.run();
    }
}
