package io.stave.engine.image;

import io.stave.engine.keydir.CompactKeydir;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/**
 * Decides when the tables of the keydir image are saved. A table's <i>lag</i> is the number of changes to the whole
 * keydir since it was saved, and an open has to read that many records for it.
 *
 * <ul>
 *   <li>Under sustained writes, the tables are saved in batches, evenly spread over a <i>cycle</i> of changes. That
 *       bounds both the replay and the bytes saved per change.
 *   <li>A table that is <i>behind</i>, by a much smaller lag, is saved whenever there is time to spare.
 * </ul>
 *
 * <p>Not thread-safe.
 */
final class SavePolicy {

    /** The tables of a batch share an fsync of the log, which slows unsynced writers if it is frequent. */
    static final int BATCH = 32;

    /** A cycle has 1/N as many changes as there are keys, which saves about 240 bytes per change. */
    private static final int CYCLE_DIVISOR = 8;

    /** This many changes are replayed in a few seconds, so a shorter cycle is not worth its writes. */
    private static final long MIN_CYCLE = 8 << 20;

    /** A table is behind at a lag of 1/N of the keys. */
    private static final int BEHIND_DIVISOR = 64;

    /** For an idle store, a lag of 1/N of the minimum is worth a save. */
    private static final int IDLE_DIVISOR = 8;

    /** A count of changes so far back that the table is overdue, but that cannot overflow. */
    private static final long NEVER = Long.MIN_VALUE / 2;

    /** The count of changes when each table was saved. It starts at 0 when the store is opened. */
    private final long[] savedAt = new long[CompactKeydir.stripes()];

    private final long minLag;

    /** The count of changes that the saves so far have paid for. */
    private long paidUpTo;

    /** Starts without any table. {@code minLag} is the smallest lag that is worth a save. */
    SavePolicy(long minLag) {
        this.minLag = minLag;
        forgetAll();
    }

    void forgetAll() {
        Arrays.fill(savedAt, NEVER);
    }

    /** Records that the open found a table. */
    void found(int table, long lag) {
        savedAt[table] = -lag;
    }

    /** Records that a table was saved after this many changes. */
    void saved(int table, long changes, long keys) {
        savedAt[table] = changes;
        paidUpTo = Math.min(changes, Math.max(paidUpTo, changes - cycle(keys)) + cycle(keys) / savedAt.length);
    }

    private static long cycle(long keys) {
        return Math.max(MIN_CYCLE, keys / CYCLE_DIVISOR);
    }

    /**
     * Returns up to {@code max} tables to save now, the stalest first.
     *
     * @param spareTime whether to include all that are behind
     */
    List<Integer> due(long changes, long keys, boolean spareTime, int max) {
        return due(changes, keys, spareTime, max, minLag);
    }

    /** The same for an idle store. An open reads a whole hint for even a few changes. */
    List<Integer> dueWhenIdle(long changes, long keys, int max) {
        return due(changes, keys, true, max, minLag / IDLE_DIVISOR);
    }

    private List<Integer> due(long changes, long keys, boolean spareTime, int max, long worthSaving) {
        long cycle = cycle(keys);
        List<Integer> behind = new ArrayList<>();
        long overdue = 0;
        for (int table = 0; table < savedAt.length; table++) {
            long lag = changes - savedAt[table];
            if (lag > Math.max(worthSaving, keys / BEHIND_DIVISOR)) {
                behind.add(table);
                overdue += lag > cycle + cycle / 4 ? 1 : 0;
            }
        }
        behind.sort(Comparator.comparingLong(table -> savedAt[table]));
        long paced = (changes - paidUpTo) / (cycle / savedAt.length);
        long owed = spareTime ? max : Math.max(overdue, paced - paced % BATCH);
        return behind.subList(0, (int) Math.min(owed, Math.min(max, behind.size())));
    }
}
