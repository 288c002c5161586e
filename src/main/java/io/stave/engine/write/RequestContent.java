package io.stave.engine.write;

import io.stave.Batch;
import io.stave.WriteOptions;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.storage.Storage;
import io.stave.internal.Bounds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The records and conditions of a {@link WriteRequest}. Those of a batch are known only after {@link #prepare}.
 *
 * <p>Records are normally copied into the gathering group under the lock. A large request would hold the lock too long,
 * so it is copied beforehand into a buffer that becomes a group of its own, and only its sequences are filled in under
 * the lock.
 */
final class RequestContent {

    /** The number of records. */
    final int count;

    /** At least the total size of the records. For a batch it includes the conditions. */
    final int bytes;

    final List<Write> conditions;
    private final List<Write> writes;

    /** The caller's batch, or null. */
    private final @Nullable BatchWrites batch;

    /** Whether the batch has been converted into writes and conditions. */
    private boolean translated;

    /** Null unless a put of the batch keeps its key's expiry. */
    private @Nullable KeptExpiries kept;

    /** Whether the batch was converted with an expiry that has turned out to be wrong. */
    private boolean outdated;

    // The lengths of all records, of the puts among them, and of their hint entries.
    int recordBytes;
    int putBytes;
    long hintBytes;

    /** Whether it only finishes drops, and so changes nothing that a reader can see. */
    boolean isPurge;

    private List<Bounds> dropped = List.of();

    /** The records of a large request. */
    private @Nullable GroupRecords copied;

    RequestContent(List<Write> writes, int bytes, List<Write> conditions) {
        this.count = writes.size();
        this.bytes = bytes;
        this.writes = writes;
        this.conditions = conditions;
        this.batch = null;
        for (int i = 0; i < count; i++) {
            note(writes.get(i));
        }
    }

    RequestContent(BatchWrites batch) {
        this.count = batch.source().count();
        this.bytes = (int) batch.source().bytes();
        this.writes = new ArrayList<>();
        this.conditions = new ArrayList<>();
        this.batch = batch;
    }

    static RequestContent withoutRecords(List<Write> conditions) {
        return new RequestContent(List.of(), 0, conditions);
    }

    /** Whether all records are deletes, which may use disk space that is closed to puts. */
    boolean onlyDeletes() {
        return putBytes == 0;
    }

    /** Whether any record is a delete or a drop. */
    boolean hasDeletes() {
        return recordBytes > putBytes;
    }

    /** Whether the records are copied before the request joins a group. */
    boolean isLarge() {
        return bytes > WriteRequest.LARGE && count > 0;
    }

    /** The ranges that it drops. */
    List<Bounds> dropped() {
        return dropped;
    }

    private void note(Write write) {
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

    /** Forgets the records if they must be encoded again. */
    void discardIfOutdated() {
        if (outdated) {
            freeCopy();
            copied = null;
            translated = false;
            outdated = false;
        }
    }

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
        if (kept != null) {
            kept.assumptions().forEach(assumed -> decisions.read(assumed.lookup));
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

    KeptExpiries keptExpiries(Storage store) {
        kept = kept == null ? new KeptExpiries(store) : kept;
        return kept;
    }

    // ---- under the lock

    /** Returns false if the request must be prepared again. */
    boolean confirmExpiries(Conditions decisions, GroupQueue groups) {
        if (kept != null) {
            for (KeptExpiries.Assumption assumed : kept.assumptions()) {
                outdated |= !decisions.confirm(assumed, groups);
            }
        }
        return !outdated;
    }

    void addKeysTo(FreedSpace freed) {
        if (copied != null) {
            for (int i = copied.nextKey(0); i < count; i = copied.nextKey(i + 1)) {
                freed.add(copied.high(i), copied.low(i), copied.key(i), !copied.isPut(i), copied.isBlob(i));
            }
            return;
        }
        for (Write write : writes) {
            if (write.dropped == null) {
                freed.add(write.high, write.low, write.key, !write.isPut(), write.isBlob());
            }
        }
    }

    /** Adds the records to a group, and returns it. If it throws, they are in none (I22). */
    WriteGroup addTo(GroupQueue groups, long firstSequence) {
        WriteGroup group;
        if (copied == null) {
            group = groups.groupFor(bytes);
            group.records.addAll(writes, bytes, firstSequence);
        } else {
            copied.number(firstSequence);
            group = groups.addLarge(copied);
            copied = copied.isOffHeap() ? null : copied; // the group frees it, so a retry copies again
        }
        return group;
    }
}
