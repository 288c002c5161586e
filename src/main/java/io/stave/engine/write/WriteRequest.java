package io.stave.engine.write;

import io.stave.Batch;
import io.stave.BatchResult;
import io.stave.Durability;
import io.stave.StoreFailedException;
import io.stave.WriteOptions;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.read.ReadPath;
import io.stave.engine.read.VersionedValue;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * An atomic request to the {@link WriteQueue} (I5): a batch, or a single write treated as a batch of one. It belongs to
 * one call, whose thread is a {@link Waiter} until its group has finished.
 *
 * <p>Records are normally copied into the gathering group under the lock. A large request would hold the lock too long,
 * so it is copied beforehand into a buffer that becomes a group of its own, and only its sequences are filled in under
 * the lock.
 */
public final class WriteRequest extends Waiter {

    /** A request above this size becomes a group of its own. */
    public static final int LARGE = GroupRecords.CAPACITY / 4;

    private final Durability durability;
    private final int count;
    private final int bytes;
    private final List<Write> writes;
    private final List<Write> conditions;

    /** Run by the leader after the group is published. Set only for barriers. */
    private final @Nullable Runnable task;

    /** The caller's batch, or null. */
    private final @Nullable BatchWrites batch;

    /** Whether the batch has been converted into writes and conditions. */
    private boolean translated;

    /** What the request's transaction or update has read, or null if there is none. */
    private @Nullable ReadSet reads;

    /** Whether those reads must still be current. Otherwise they only must not have been rolled back. */
    private boolean validates;

    private Runnable onAdmission = () -> {};

    /** Whether the statistics count the request as a batch. */
    private boolean isBatch;

    private boolean onlyDeletes = true;

    /** Whether it only finishes drops, and so changes nothing that a reader can see. */
    private boolean isPurge;

    private List<Bounds> dropped = List.of();

    // The lengths of all records, of the puts among them, and of their hint entries. Valid once it is prepared.
    int recordBytes;
    int putBytes;
    long hintBytes;

    /** Null unless disk space is too scarce to admit the request without measuring it. */
    SpaceAdmission.@Nullable Check spaceCheck;

    /** Whether it was last refused before it joined a group, although merges are expected to make room for it. */
    boolean deservesRoom;

    /** Whether it was last refused although a {@linkplain FreedSpace#loan loan} might have helped. */
    boolean wantsLoan;

    boolean mayBorrow;

    /** Whether its own append has failed, in a group without other records. */
    boolean failedAlone;

    /** Its writes of keys that a function on its thread has read. Set before the lock is taken. */
    List<DirectWriteGuard.Hit> directWrites = List.of();

    /** The records of a large request. */
    private @Nullable GroupRecords copied;

    // The outcome, determined under the lock.
    private long firstSequence;
    private boolean joined;
    private boolean absent;
    private @Nullable WriteGroup dependsOn;
    private int failedCondition = BatchResult.NONE;

    private WriteRequest(
            Durability durability,
            int count,
            int bytes,
            List<Write> writes,
            List<Write> conditions,
            @Nullable BatchWrites batch,
            @Nullable Runnable task) {
        this.durability = durability;
        this.count = count;
        this.bytes = bytes;
        this.writes = writes;
        this.conditions = conditions;
        this.batch = batch;
        this.isBatch = batch != null;
        this.task = task;
    }

    public static WriteRequest of(Write write) {
        List<Write> writes = List.of(write);
        List<Write> conditions = write.condition == Write.Condition.ALWAYS ? List.of() : writes;
        WriteRequest request =
                new WriteRequest(write.durability, 1, write.recordLength(), writes, conditions, null, null);
        request.note(write);
        return request;
    }

    public static WriteRequest of(BatchWrites batch) {
        return new WriteRequest(
                batch.durability(),
                batch.source().count(),
                (int) batch.source().bytes(),
                new ArrayList<>(),
                new ArrayList<>(),
                batch,
                null);
    }

    /**
     * Creates a request that writes nothing, gives all earlier writes the given durability, and then runs {@code task}.
     */
    static WriteRequest barrier(Durability durability, Runnable task) {
        return new WriteRequest(durability, 0, 0, List.of(), List.of(), null, task);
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
                new WriteRequest(durability, writes.size(), bytes, writes, reads.conditions(), null, null);
        request.reads = reads;
        request.validates = true;
        request.onAdmission = onAdmission;
        request.isBatch = isBatch;
        writes.forEach(request::note);
        return request;
    }

    /** Creates a request that only checks the version of a key. */
    public static WriteRequest check(KeyBytes key, Fingerprint fingerprint, long expectedVersion) {
        return check(List.of(Write.condition(key, fingerprint, expectedVersion, Durability.OS)));
    }

    static WriteRequest check(List<Write> conditions) {
        return new WriteRequest(Durability.OS, 0, 0, List.of(), conditions, null, null);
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
        WriteRequest request = new WriteRequest(Durability.OS, writes.size(), bytes, writes, conditions, null, null);
        request.isPurge = true;
        writes.forEach(request::note);
        return request;
    }

    /** Creates a request that waits for the pending writes among these reads, and fails only if one of them does. */
    public static WriteRequest await(ReadSet reads) {
        WriteRequest request = new WriteRequest(Durability.OS, 0, 0, List.of(), List.of(), null, null);
        request.reads = reads;
        return request;
    }

    boolean isCommitOf(ReadSet transaction) {
        return transaction.equals(reads);
    }

    /** Whether all conditions held. */
    public boolean applied() {
        return failedCondition == BatchResult.NONE;
    }

    /** False only if its records are certainly not in the log. Call it after the write has returned or thrown. */
    public boolean mayBeWritten() {
        return joined && (failure == null || failure instanceof StoreFailedException);
    }

    /** Returns the result of a batch request. */
    public BatchResult result() {
        return new BatchResult(applied(), failedCondition, version(), applied() ? count : 0);
    }

    int count() {
        return count;
    }

    /** The total size of the records and conditions. */
    int bytes() {
        return bytes;
    }

    /**
     * Whether all records are deletes, which may use disk space that is closed to puts. Valid once the request is
     * prepared.
     */
    boolean onlyDeletes() {
        return onlyDeletes;
    }

    /** Whether any record is a delete or a drop. Valid once the request is prepared. */
    boolean hasDeletes() {
        return recordBytes > putBytes;
    }

    /** Whether a request that was refused for lack of disk space should be repeated after a merge. */
    public boolean waitsForRoom() {
        return onlyDeletes || deservesRoom;
    }

    /** Whether a request that was refused should be repeated with {@link #mayBorrow(boolean)}. */
    public boolean wantsLoan() {
        return wantsLoan;
    }

    /** Sets whether it may use the disk space that is reserved for merges. No merge may run meanwhile. */
    public void mayBorrow(boolean allowed) {
        mayBorrow = allowed;
    }

    /** Whether the records are copied before the request joins a group. */
    boolean isLarge() {
        return bytes > LARGE && count > 0;
    }

    /** The ranges that it drops. Valid once the request is prepared. */
    List<Bounds> dropped() {
        return dropped;
    }

    private void note(Write write) {
        onlyDeletes &= !write.isPut();
        recordBytes += write.recordLength();
        putBytes += write.isPut() ? write.recordLength() : 0;
        hintBytes += write.hintBytes();
        if (write.dropped != null) {
            dropped = dropped.isEmpty() ? new ArrayList<>() : dropped;
            dropped.add(write.dropped);
        }
    }

    /** Visits each key that it changes one by one, with true for a put and false for a delete. */
    void forEachKey(BiConsumer<ByteBuffer, Boolean> action) {
        if (batch == null) {
            for (Write write : writes) {
                if (!isPurge && write.dropped == null) {
                    action.accept(
                            ByteBuffer.wrap(write.key.array(), write.key.offset(), write.key.length()), write.isPut());
                }
            }
            return;
        }
        batch.source().forEach(new Batch.Visitor() {
            @Override
            public void put(ByteBuffer key, ByteBuffer value, WriteOptions options) {
                action.accept(key, true);
            }

            @Override
            public void delete(ByteBuffer key) {
                action.accept(key, false);
            }

            @Override
            public void dropRange(ByteBuffer from, @Nullable ByteBuffer to) {}

            @Override
            public void require(ByteBuffer key, long expectedVersion) {}
        });
    }

    // ---- before the lock

    /** Whether it has records, which are not in a buffer of their own. */
    boolean lacksCopy() {
        return copied == null && count > 0;
    }

    /** Frees an off-heap copy that has not joined a group. */
    void freeCopy() {
        if (copied != null && copied.isOffHeap()) {
            copied.free();
            copied = null;
        }
    }

    /** Copies the records of a large request. Throws if memory runs out. */
    void copyTo(GroupRecords memory) {
        copied = memory;
        translated = false;
        memory.reserve(bytes, count);
        for (Write write : writes) {
            add(write);
        }
    }

    /** Reads the keys that the conditions refer to. Called outside the lock before each attempt. */
    void prepare(Conditions decisions) {
        if (batch != null && !translated) {
            translate(batch);
        }
        for (int i = 0; i < conditions.size(); i++) {
            decisions.read(conditions.get(i));
        }
    }

    /** A blob or the admission of a drop can fail partway, and the request may then be retried. */
    private void translate(BatchWrites entries) {
        writes.clear();
        conditions.clear();
        recordBytes = 0;
        putBytes = 0;
        hintBytes = 0;
        dropped = List.of();
        try {
            entries.addTo(this);
            translated = true;
        } finally {
            if (!translated) {
                freeCopy();
                copied = null;
            }
        }
    }

    /** Adds the next write of a batch, or copies one of any request. */
    void add(Write write) {
        if (batch != null) {
            note(write);
        }
        if (copied == null) {
            writes.add(write);
        } else {
            // The sequence is filled in when the request joins.
            copied.add(write, 1, copied.count() < count - 1);
        }
    }

    void require(Write condition) {
        conditions.add(condition);
    }

    // ---- under the lock

    /**
     * Evaluates the conditions against a single state and, if they hold, assigns sequences starting at {@code first}.
     * Returns false if a key has changed since it was read, in which case the request must be prepared again.
     *
     * <p>A failure reports the first condition that does not hold, so it also depends on the earlier ones. Depending on
     * the newest of several groups covers them all, because a failed group fails every later one.
     */
    boolean decide(Conditions decisions, GroupQueue groups, long first) {
        boolean again = false;
        joined = false; // an earlier attempt was undone
        firstSequence = 0;
        absent = false;
        dependsOn = null;
        failedCondition = BatchResult.NONE;
        decisions.begin();
        if (reads != null) {
            if (reads.lostPending(groups) || (validates && !reads.rangesHold(decisions))) {
                failedCondition = conditions.size();
            } else if (count == 0) { // a write joins the same group or a later one
                dependsOn = reads.dependsOn(groups);
            }
        }
        for (int i = 0; i < conditions.size() && failedCondition == BatchResult.NONE; i++) {
            Conditions.Decision decision = decisions.evaluate(conditions.get(i), groups);
            dependsOn = newer(dependsOn, decision.dependsOn());
            absent |= decision.absent();
            if (decision.again()) {
                again = true;
            } else if (!decision.apply() && !again) {
                failedCondition = i;
            }
        }
        if (reads != null && !applied()) {
            dependsOn = null;
        }
        firstSequence = !again && failedCondition == BatchResult.NONE && count > 0 ? first : 0;
        return !again;
    }

    void addKeysTo(FreedSpace freed) {
        if (copied != null) {
            for (int i = copied.nextKey(0); i < count; i = copied.nextKey(i + 1)) {
                freed.add(copied.high(i), copied.low(i), copied.key(i), copied.isTombstone(i), copied.isBlob(i));
            }
            return;
        }
        for (Write write : writes) {
            if (write.dropped == null) {
                freed.add(write.high, write.low, write.key, !write.isPut(), write.isBlob());
            }
        }
    }

    private static @Nullable WriteGroup newer(@Nullable WriteGroup one, @Nullable WriteGroup other) {
        if (one == null || other == null) {
            return one == null ? other : one;
        }
        return one.records.lastSequence() < other.records.lastSequence() ? other : one;
    }

    /** The number of sequences consumed: one per record, or none if the request is not applied. */
    int sequences() {
        return firstSequence == 0 ? 0 : count;
    }

    /** The version returned to the caller: the first sequence, or 0 if nothing is written or the key was absent. */
    long version() {
        return absent ? 0 : firstSequence;
    }

    /** The newest group with a pending record that the outcome depends on, or null. */
    @Nullable
    WriteGroup dependsOn() {
        return dependsOn;
    }

    /**
     * Joins a group and returns it, or returns null if there is nothing to write or run. If it throws, the request has
     * not joined (I22).
     */
    @Nullable
    WriteGroup join(GroupQueue groups) {
        if (firstSequence == 0 && task == null) {
            return null;
        }
        WriteGroup group;
        if (copied == null) {
            group = groups.groupFor(bytes);
            group.records.addAll(writes, bytes, firstSequence);
        } else {
            copied.number(firstSequence);
            group = groups.addLarge(copied);
            copied = copied.isOffHeap() ? null : copied; // the group frees it, so a retry copies again
        }
        if (task != null) {
            group.addTask(task); // may throw, but a barrier has no records
        }
        joined = true;
        failure = null;
        if (!dropped.isEmpty()) {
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
