package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Change;
import io.stave.Changes;
import io.stave.ChangesLostException;
import io.stave.Stave;
import java.time.Duration;
import java.util.stream.IntStream;

/** Merges keep deletes for the change feed as long as the options say, and no longer. */
final class RetentionDrill {

    private static final int KEYS = 20;

    private RetentionDrill() {}

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            boolean chosen = dice.oneIn(2);
            boolean followed = dice.oneIn(2);
            Duration period = chosen ? Duration.ofHours(2) : Duration.ofDays(1);
            side.options = chosen ? side.options.keepChanges(period) : side.options;
            side.open();
            side.putAll(100);
            long start = side.versions[KEYS - 1];
            if (followed) {
                side.store().changes(new byte[0]).after(start).close();
            }
            int deletes = 1 + dice.below(KEYS / 2);
            if (dice.oneIn(3)) {
                side.drop(0, deletes);
            } else {
                IntStream.range(0, deletes).forEach(side::delete);
            }
            run.idle(Duration.ofSeconds(2));
            for (int quarter = 0; quarter < 7; quarter++) {
                if (dice.oneIn(3)) {
                    side.store().sync();
                    dice.<Runnable>of(side::kill, side::close).run();
                    side.open();
                }
                side.put(KEYS - 1, 100);
                side.store().merge();
                boolean kept = (chosen || followed) && quarter < 4;
                if (kept || quarter == 6 || !(chosen || followed)) {
                    run.log("after " + quarter + " quarters of " + period);
                    run.ledger.make(Check.RETENTION, () -> check(side, start, kept ? deletes : -1, followed));
                }
                run.scheduler.shiftClock(period.toMillis() / 4);
                if (!kept && !(chosen || followed)) {
                    break;
                }
            }
            side.check();
            if (chosen) {
                run.ledger.make(Check.RETENTION, () -> setClockBack(run, side, period));
            }
        }
    }

    /** That does not shorten the period. */
    private static void setClockBack(Simulation run, SideStore side, Duration period) {
        side.delete(KEYS - 1);
        side.store().merge();
        run.scheduler.shiftClock(-Duration.ofDays(100).toMillis());
        side.store().merge();
        assertTrue(side.stats().space().tombstoneBytes() > 0, "a delete is dropped early");
        run.scheduler.shiftClock(Duration.ofDays(100).plus(period.dividedBy(2)).toMillis());
        side.store().merge();
        assertTrue(side.stats().space().tombstoneBytes() > 0, "a delete is dropped once the clock is corrected");
    }

    /** Reading the feed extends the default retention, but not for the deletes that it has already. */
    private static void check(SideStore side, long start, int deletes, boolean follows) {
        Stave store = side.store();
        long bytes = store.stats().space().tombstoneBytes();
        assertEquals(
                deletes > 0,
                bytes > 0,
                () -> deletes > 0
                        ? "a merge has dropped " + deletes + " deletes before their retention period has ended"
                        : "a merge has kept " + bytes + " bytes of tombstones that no feed needs");
        if (deletes < 0) {
            assertTrue(store.changes(new byte[0]).since() > start);
            assertThrows(ChangesLostException.class, () -> countDeletes(store, start));
        } else if (follows) {
            assertEquals(deletes, countDeletes(store, start));
        }
    }

    private static int countDeletes(Stave store, long start) {
        store.sync();
        int deletes = 0;
        try (Changes.Cursor cursor = store.changes(new byte[0]).after(start)) {
            for (Change change; (change = cursor.next(Duration.ZERO)) != null; ) {
                deletes += change.deleted() ? 1 : 0;
            }
        }
        return deletes;
    }
}
