package io.stave.engine.write;

import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Location;
import io.stave.engine.log.GroupRecords;
import io.stave.engine.read.ObservedVersion;
import io.stave.engine.read.ReadPath;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether the condition of a write holds (I2), under the lock of the {@link WriteQueue}.
 *
 * <p>The newest record of the key counts. It may be pending, in a group that is not published yet; otherwise the keydir
 * points at it. An answer that rests on a pending record is given only after that group has ended, and decided again if
 * the group failed.
 *
 * <p>The keydir does not know versions. The version of a published record is read before the lock is taken, so that no
 * writer waits for a disk. Under the lock it still holds if the key is at the same location: no location is ever used
 * for two versions.
 */
final class Conditions {

    private final ReadPath reads;
    private final ExpiryClock clock;

    // Guarded by the lock.
    private final Location found = new Location();
    private boolean timeRead;
    private long now;

    Conditions(ReadPath reads, ExpiryClock clock) {
        this.reads = reads;
        this.clock = clock;
    }

    /**
     * The outcome for one write.
     *
     * @param apply its condition holds
     * @param absent the caller is told that the key was absent, though the write may be applied
     * @param again the key has moved since it was read, so it must be read again
     * @param dependsOn the group whose pending record decided, or null if none did
     */
    record Decision(
            boolean apply,
            boolean absent,
            boolean again,
            @Nullable WriteGroup dependsOn) {
        private static final Decision APPLY = new Decision(true, false, false, null);
        private static final Decision REFUSE = new Decision(false, true, false, null);
        static final Decision AGAIN = new Decision(false, false, true, null);

        /** A delete of what has expired: the clock may be set back, and the key must not return then. */
        private static final Decision REMOVE_EXPIRED = new Decision(true, true, false, null);
    }

    /**
     * Reads what {@link #judge} will need, without the lock. For a delete it is enough that the record exists, unless
     * it expires.
     */
    void read(Write write) {
        if (write.toRead) {
            write.observed =
                    reads.observe(write.high, write.low, write.key, write.condition == Write.Condition.PRESENT);
            write.toRead = false;
        }
    }

    /** Starts to decide another request. Under the lock. */
    void begin() {
        timeRead = false;
    }

    /** All conditions of a request are decided by one time, or together they might see a state that never existed. */
    private boolean expired(long expiry) {
        if (expiry == RecordFormat.NO_EXPIRY) {
            return false;
        }
        if (!timeRead) {
            now = clock.now();
            timeRead = true;
        }
        return now >= expiry;
    }

    /** Decides one write. Under the lock. */
    Decision judge(Write write, GroupQueue groups) {
        if (write.condition == Write.Condition.ALWAYS) {
            return Decision.APPLY;
        }
        WriteGroup pending = groups.find(write.high, write.low);
        if (pending != null) {
            return judgeByPending(write, pending);
        }
        boolean there = reads.findPublished(write.high, write.low, write.key, found);
        if (write.condition == Write.Condition.PRESENT) {
            if (!there) {
                return Decision.REFUSE;
            }
            if ((found.flags & Location.EXPIRY) == 0) {
                return Decision.APPLY;
            }
        }
        ObservedVersion observed = write.observed;
        if (there ? observed == null || !observed.liesAt(found) : observed != null) {
            write.toRead = true;
            return Decision.AGAIN;
        }
        boolean expired = observed != null && expired(observed.expiry());
        if (write.condition == Write.Condition.PRESENT) {
            return expired ? Decision.REMOVE_EXPIRED : Decision.APPLY;
        }
        return matches(write, observed == null || expired ? 0 : observed.version()) ? Decision.APPLY : Decision.REFUSE;
    }

    private Decision judgeByPending(Write write, WriteGroup group) {
        GroupRecords records = group.records;
        int i = records.find(write.high, write.low);
        boolean put = !records.isTombstone(i);
        boolean expired = put && expired(records.expiry(i));
        if (write.condition == Write.Condition.PRESENT && put) {
            return new Decision(true, expired, false, group);
        }
        boolean applies =
                write.condition == Write.Condition.VERSION && matches(write, put && !expired ? records.sequence(i) : 0);
        return new Decision(applies, !applies, false, group);
    }

    /** An absent key, version 0, can be put but not deleted. */
    private static boolean matches(Write write, long version) {
        return version == write.expectedVersion && (version != 0 || write.isPut());
    }
}
