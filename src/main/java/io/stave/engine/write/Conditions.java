package io.stave.engine.write;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Location;
import io.stave.engine.lock.Mutex;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.ReadPath;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates the preconditions of conditional writes, such as compare-and-set (I2), under the {@link WriteQueue} lock.
 *
 * <p>A condition is checked against the key's latest record, which is either pending in an unpublished group or
 * referenced by the keydir. A result that depends on a pending record is returned only after that group has finished,
 * and is re-evaluated if the group fails. A pending drop counts as a tombstone of each key in its range.
 *
 * <p>The keydir does not store versions, so the version of a published record is read before the lock is taken, which
 * keeps disk reads out of the critical section. Under the lock, that version is still current if the key's location is
 * unchanged, because a location is never reused for another version.
 */
final class Conditions {

    private final ReadPath reads;
    private final ExpiryClock clock;

    private final Mutex lock;

    @GuardedBy("lock")
    private final Location found = new Location();

    @GuardedBy("lock")
    private boolean timeRead;

    @GuardedBy("lock")
    private long now;

    Conditions(ReadPath reads, ExpiryClock clock, Mutex lock) {
        this.lock = lock;
        this.reads = reads;
        this.clock = clock;
    }

    /**
     * The outcome for one write.
     *
     * @param apply whether the write is to be applied
     * @param absent whether to report the key as absent, even if the write is applied
     * @param again whether the key has moved since it was read and must be read again
     * @param dependsOn the group whose pending record determined the outcome, or null
     */
    record Decision(
            boolean apply,
            boolean absent,
            boolean again,
            @Nullable WriteGroup dependsOn) {
        private static final Decision APPLY = new Decision(true, false, false, null);
        private static final Decision REFUSE = new Decision(false, true, false, null);
        static final Decision AGAIN = new Decision(false, false, true, null);

        /** Deletes an expired value, so that it cannot reappear if the clock is set back. */
        private static final Decision REMOVE_EXPIRED = new Decision(true, true, false, null);
    }

    /**
     * Reads what {@link #evaluate} will need, without the lock. A plain delete needs no read unless the record has an
     * expiry.
     */
    void read(Write write) {
        assert !lock.isHeldByCurrentThread();
        if (write.toRead) {
            write.observed = reads.points().observe(write.high, write.low, write.key, !write.verifies);
            write.toRead = false;
        }
    }

    /** Starts evaluating a new request. Called under the lock. */
    @SuppressWarnings("GuardedBy") // the caller holds the same lock through its own field
    void begin() {
        assert lock.isHeldByCurrentThread();
        timeRead = false;
    }

    /** Reads the clock once per request. Otherwise its conditions could jointly see a state that never existed. */
    @SuppressWarnings("GuardedBy") // as above
    long now() {
        assert lock.isHeldByCurrentThread();
        if (!timeRead) {
            now = clock.now();
            timeRead = true;
        }
        return now;
    }

    private boolean expired(long expiry) {
        return expiry != RecordFormat.NO_EXPIRY && now() >= expiry;
    }

    /** Evaluates the condition of one write. Called under the lock. */
    @SuppressWarnings("GuardedBy") // as above
    Decision evaluate(Write write, GroupQueue groups) {
        assert lock.isHeldByCurrentThread();
        if (write.condition == Write.Condition.ALWAYS) {
            return Decision.APPLY;
        }
        GroupQueue.PendingDrop drop = groups.findDrop(write.high, write.low, write.key);
        if (drop != null) {
            boolean applies = write.condition == Write.Condition.VERSION
                    && matches(write, 0)
                    && drop.sequence() <= write.lastDropAllowed;
            return new Decision(applies, !applies, false, drop.group());
        }
        if (write.lastDropAllowed != Long.MAX_VALUE && reads.drops().hide(write.key, write.lastDropAllowed)) {
            return Decision.REFUSE;
        }
        WriteGroup pending = groups.find(write.high, write.low);
        if (pending != null) {
            return evaluatePending(write, pending);
        }
        boolean there = reads.findVisible(write.high, write.low, write.key, found);
        if (write.condition == Write.Condition.PRESENT) {
            if (!there) {
                return Decision.REFUSE;
            }
            if ((found.flags & Location.EXPIRY) == 0) {
                return Decision.APPLY;
            }
        }
        ObservedVersion observed = write.observed;
        if (there ? observed == null || !observed.isAt(found) : observed != null) {
            write.toRead = true;
            return Decision.AGAIN;
        }
        boolean expired = observed != null && expired(observed.expiry());
        if (write.condition == Write.Condition.PRESENT) {
            return expired ? Decision.REMOVE_EXPIRED : Decision.APPLY;
        }
        return matches(write, observed == null || expired ? 0 : observed.version()) ? Decision.APPLY : Decision.REFUSE;
    }

    /** Returns whether an assumed expiry is right. If not, corrects it or requests a read. Called under the lock. */
    @SuppressWarnings("GuardedBy") // as above
    boolean confirm(KeptExpiries.Assumption assumed, GroupQueue groups) {
        assert lock.isHeldByCurrentThread();
        Write key = assumed.lookup;
        WriteGroup pending = groups.find(key.high, key.low);
        long expiry;
        if (groups.findDrop(key.high, key.low, key.key) != null) {
            expiry = KeptExpiries.ABSENT;
        } else if (pending != null) {
            int i = pending.records.find(key.high, key.low);
            expiry = pending.records.isPut(i) ? pending.records.expiry(i) : KeptExpiries.ABSENT;
        } else if (!reads.findVisible(key.high, key.low, key.key, found)) {
            expiry = KeptExpiries.ABSENT;
        } else if ((found.flags & Location.EXPIRY) == 0) {
            expiry = RecordFormat.NO_EXPIRY;
        } else if (key.observed != null && key.observed.isAt(found)) {
            expiry = key.observed.expiry();
        } else {
            key.toRead = true;
            return false;
        }
        long before = assumed.expiry;
        assumed.expiry = expired(expiry) ? KeptExpiries.ABSENT : expiry;
        return assumed.expiry == before;
    }

    private Decision evaluatePending(Write write, WriteGroup group) {
        GroupRecords records = group.records;
        int i = records.find(write.high, write.low);
        boolean put = records.isPut(i);
        boolean expired = put && expired(records.expiry(i));
        if (write.condition == Write.Condition.PRESENT && put) {
            return new Decision(true, expired, false, group);
        }
        boolean applies =
                write.condition == Write.Condition.VERSION && matches(write, put && !expired ? records.sequence(i) : 0);
        return new Decision(applies, !applies, false, group);
    }

    /** Version 0 matches an absent key for a put, but never for a delete. */
    private static boolean matches(Write write, long version) {
        return version == write.expectedVersion && (version != 0 || write.isPut());
    }
}
