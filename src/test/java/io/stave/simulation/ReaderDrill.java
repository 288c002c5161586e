package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Changes;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryProgress;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.common.Delays;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** A reader in another process, or a follower of the change feed, sees a write no sooner and no later than it may. */
final class ReaderDrill {

    private static final int KEYS = 24;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private ReaderDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            ReaderDrill drill = new ReaderDrill(run, dice, side);

            run.ledger.make(
                    Check.CATCH_UP,
                    run.inTurn(
                            dice,
                            drill::replaceBlob,
                            drill::readAbandonedLog,
                            drill::awaitDeletes,
                            drill::resumeAfterCrashes,
                            drill::keepFollowing,
                            drill::setClockBackForGood));
        }
    }

    /** The old file goes only once a refresh shows the new record, even if no sync marker can be written. */
    private void replaceBlob() {
        side.open();
        side.put(0, BLOB_LENGTH);
        if (run.either(dice)) {
            side.stallSeals();
        }
        run.idle(Duration.ofSeconds(2));
        try (ReadOnlyStave reader = run.host.openReadOnly(side.files)) {
            for (int i = 0; i < 12; i++) {
                side.put(1, dice.upTo(500));
                side.put(0, BLOB_LENGTH);
                if (dice.oneIn(3)) {
                    side.process().beforeSegmentSync = this::refuseMarkers;
                }
                side.put(0, dice.upTo(400));
                side.process().refusesToWrite = name -> false;
                side.process().beforeSegmentSync = () -> {};
                reader.refresh();
                assertEquals(side.versions[0], side.read(reader, 0));
            }
        }
        side.kill();
    }

    /** Only once the put is in the log. It may first fsync an older segment. */
    private void refuseMarkers() {
        if (!Thread.currentThread().getName().startsWith("stave-")
                && side.records(side.files).stream().anyMatch(record -> record.sequence() > side.versions[0])) {
            side.process().refusesToWrite = name -> name.endsWith(".seg");
        }
    }

    /** Unsynced writes show once their writer is gone, also while its successor recovers. */
    private void readAbandonedLog() {
        Delays usual = side.settings.delays();
        side.settings = side.settings.withDelays(new Delays(
                Duration.ofMinutes(1).toNanos(),
                usual.hintCheckNanos(),
                usual.deletionPauseFactor(),
                usual.closeNanos()));
        side.open();
        side.put(0, 10);
        side.assertHolds(side.files, new long[KEYS]);
        side.kill();
        side.assertHolds(side.files, side.versions);
        side.options = side.options.recoveryProgress((phase, done, total) -> {
            if (phase == RecoveryProgress.Phase.INSPECT) {
                Simulation.join(run.scheduler.start(() -> side.assertHolds(side.files, side.versions)));
            }
        });
        side.open();
    }

    /**
     * The version of a cursor passes a drop only with its deletes. Without retention it has none, and says so (I14).
     */
    private void awaitDeletes() {
        boolean followed = run.either(dice);
        side.options =
                side.options.keepChanges(Duration.ofDays(followed ? 1 : 0)).snapshotBytes(64 << 10);
        side.settings = side.settings.withDropStepKeys(2048);
        Stave store = side.open();
        side.putAll(10);
        Changes feed = store.changes(new byte[0]);
        long start = side.versions[KEYS - 1];
        try (Snapshot unused = store.snapshot()) { // delays the tombstones
            side.drop(0, 10);
            long later = side.put(20, 10);
            assertEquals(followed, feed.since() <= start);
            if (followed) {
                try (Changes.Cursor before = feed.after(start);
                        Changes.Cursor after = feed.after(later)) {
                    long last = side.put(21, 10);
                    store.sync();
                    Stream.of(before, after).forEach(ReaderDrill::drain);
                    assertEquals(List.of(start, last), List.of(before.version(), after.version()));
                }
            }
        }
    }

    private static void drain(Changes.Cursor cursor) {
        while (cursor.next(Duration.ZERO) != null) {}
    }

    /** A token from a process that has written nothing outlives it. */
    private void resumeAfterCrashes() {
        side.options = side.options.keepChanges(Duration.ofDays(1));
        side.open();
        side.put(0, side.value(10), SYNC);
        side.kill();
        String token;
        try (Changes.Cursor cursor = side.open().changes(new byte[0]).after(0)) {
            drain(cursor);
            token = cursor.token();
        }
        side.kill();
        side.open();
        side.put(1, side.value(10), SYNC);
        try (Changes.Cursor cursor = side.store().changes(new byte[0]).resume(token)) {
            assertEquals(side.versions[1], cursor.next(Duration.ZERO).version());
        }
    }

    /** A follower extends the retention durably, with one MANIFEST per hour at most. */
    private void keepFollowing() {
        side.open();
        side.putAll(10);
        for (int key = 0; key < 3; key++) {
            side.seal();
            long changes = run.hardware.changes();
            follow();
            assertNotEquals(changes, run.hardware.changes());
            run.scheduler.shiftClock(Duration.ofMinutes(30).toMillis());
            changes = run.hardware.changes();
            follow();
            assertEquals(changes, run.hardware.changes(), "each cursor writes a MANIFEST");
            side.kill();
            run.scheduler.shiftClock(Duration.ofHours(20).toMillis());
            side.open();
            assertTrue(mergeAfterDelete(key) > 0, "a delete is dropped within a day of the last follower");
        }
    }

    private void follow() {
        side.store().changes(new byte[0]).after(side.stats().lastVersion()).close();
    }

    /** Returns the length of the tombstones that stay. */
    private long mergeAfterDelete(int key) {
        side.delete(key);
        side.store().merge();
        return side.stats().space().tombstoneBytes();
    }

    /** After an hour the store accepts the new time, so it does not keep the deletes until the old one comes back. */
    private void setClockBackForGood() {
        Duration period = Duration.ofHours(2);
        side.options = side.options.keepChanges(period);
        side.open();
        side.putAll(10);
        mergeAfterDelete(0);
        run.scheduler.shiftClock(-Duration.ofDays(100).toMillis());
        long both = mergeAfterDelete(1);
        for (int i = 0; i < 4; i++) {
            assertEquals(both, mergeAfterDelete(1));
            run.scheduler.beginStep(dice.seed()); // a step must not last this long
            run.idle(Duration.ofMinutes(i < 3 ? 21 : 0));
        }
        run.scheduler.shiftClock(period.plusMinutes(10).toMillis());
        assertEquals(both, mergeAfterDelete(1)); // this samples the sequence
        run.scheduler.shiftClock(period.plusMinutes(10).toMillis());
        assertEquals(0, mergeAfterDelete(1), "deletes stay");
    }
}
