package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stats;
import io.stave.WriteOptions;
import io.stave.engine.common.Delays;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.FileHeader;
import io.stave.engine.keydir.SavedTable;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * An open takes its keydir from the image, the hints or the segments. Whichever it is, the store has the same
 * statistics afterwards, and can be used while the load goes on.
 */
final class ReopenDrill {

    private static final int KEYS = 48;
    private static final int EXPIRING = 8;
    private static final Duration LIFETIME = Duration.ofHours(1);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private ReopenDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            ReopenDrill drill = new ReopenDrill(run, dice, side);
            int source = run.inTurn(4, dice);
            side.blobs = true;
            side.settings = side.settings.withImageKeys(source < 2 ? 2 : side.settings.imageKeys());
            side.open();
            side.work(80);
            IntStream.range(0, EXPIRING)
                    .forEach(i -> side.store()
                            .put(
                                    expiring(i),
                                    new byte[50],
                                    WriteOptions.defaults().timeToLive(LIFETIME)));
            if (dice.oneIn(2)) {
                side.store().merge();
            }
            side.work(40);
            side.seal();
            run.idle(Duration.ofSeconds(20));
            run.ledger.make(Check.REOPEN, () -> {
                drill.compareStatistics(source);
                if (source < 2) {
                    drill.readDamagedTables();
                }
                drill.useDuringLoad(source < 2);
                drill.expire();
                if (source == 0) {
                    drill.checkSkippedHints();
                }
            });
        }
    }

    private static byte[] expiring(int number) {
        return new byte[] {0, (byte) number};
    }

    private void compareStatistics(int source) {
        Stats before = side.stats();
        side.close();
        List<String> hints = Disks.list(side.files, ".hint");
        String table = source == 1 ? dice.among(Disks.list(side.files, ".table")) : "";
        if (source == 1) {
            run.repairs.flip(side.files, table, dice);
        } else if (source == 3) {
            hints.forEach(hint -> Disks.delete(side.files, hint));
        }
        Stats after = side.open().stats();
        RecoveryReport report = side.store().recoveryReport();
        assertEquals(before.keys(), report.recordsRecovered() > 0 ? after.keys() : 0);
        assertEquals(before.blobs(), after.blobs());
        for (SegmentStats was : before.segments()) {
            SegmentStats is = after.segments().stream()
                    .filter(one -> one.id() == was.id())
                    .findAny()
                    .orElse(was);
            assertEquals(was.liveBytes(), is.liveBytes(), is::toString);
            // A hint leaves out the tombstones that its own segment supersedes.
            long needed = side.records(side.files, was.fileName()).stream()
                    .filter(record -> record.first() < record.end())
                    .collect(Collectors.toMap(SegmentRecord::first, record -> record, (older, newer) -> newer))
                    .values()
                    .stream()
                    .filter(record -> record.kind() == RecordKind.TOMBSTONE)
                    .mapToLong(SegmentRecord::length)
                    .sum();
            assertTrue(needed <= is.tombstoneBytes() && is.tombstoneBytes() <= was.tombstoneBytes(), is::toString);
        }
        assertEquals(source < 2, report.keydirRestored(), report::toString);
        assertEquals(source == 3 ? hints.size() : 0, report.segmentsScanned(), report::toString);
        assertTrue(source == 1 || report.segmentsFromHints() == (source == 2 ? hints.size() : 0), report::toString);
        assertEquals(
                source == 3
                        ? before.segments().stream()
                                .filter(one -> one.state() == SegmentStats.State.SEALED)
                                .mapToLong(SegmentStats::length)
                                .sum()
                        : 0,
                report.bytesScanned());
        assertFalse(report.duration().isNegative() || report.duration().toMinutes() > 0, report::toString);
        side.check();
        run.idle(Duration.ofSeconds(20));
        hints.forEach(hint -> assertTrue(side.files.has(hint), () -> hint + " is not rebuilt"));
        assertEquals(
                List.of(),
                side.process().held().stream()
                        .filter(name -> name.contains(".table"))
                        .toList());
        side.reopen();
        assertNull(side.store().recoveryReport().keydirRejected(), "a damaged table stays");
    }

    /** The open checks only the header of a table. A lookup that meets a damaged block waits for its stripe. */
    private void readDamagedTables() {
        run.idle(Duration.ofSeconds(20));
        Stats before = side.stats();
        side.close();
        int share = dice.of(1, 4);
        for (String table : Disks.list(side.files, ".table")) {
            if (Disks.read(side.files, table).length > SavedTable.BLOCK_LENGTH && dice.oneIn(share)) {
                side.files.flip(table, SavedTable.BLOCK_LENGTH + 10);
            }
        }
        side.open();
        if (dice.oneIn(2)) {
            side.check();
        }
        Stats after = side.stats();
        assertEquals(before.keys(), after.keys());
        assertEquals(before.space().liveBytes(), after.space().liveBytes());
        side.check();
        run.idle(Duration.ofSeconds(20));
    }

    /** Writes, merges and checkpoints do not wait for a load that pauses, and leave no blob behind. */
    private void useDuringLoad(boolean hasImage) {
        for (int i = 0; i < 3; i++) {
            if (dice.oneIn(2)) {
                side.kill();
            }
            side.reopen();
            try (Snapshot snapshot = side.store().snapshot()) {
                long[] seen = side.versions.clone();
                side.work(dice.upTo(40));
                side.assertHolds(snapshot, seen);
            }
            switch (dice.below(hasImage ? 4 : 2)) {
                case 0 -> side.store().merge();
                case 1 -> side.assertHolds(side.checkpoint(), side.versions);
                case 2 -> side.reopen();
                default -> run.idle(Duration.ofSeconds(3));
            }
            side.check();
            Stats stats = side.stats();
            run.idle(Duration.ofSeconds(3));
            List<String> blobs = side.liveBlobs(side.files);
            assertEquals(blobs, Disks.list(side.files, ".blob"));
            assertEquals(blobs.size(), stats.blobs().count());
            assertEquals(
                    LongStream.of(side.versions).filter(version -> version != 0).count() + EXPIRING, stats.keys());
        }
    }

    private void expire() {
        long keys = side.stats().keys();
        side.close();
        run.scheduler.shiftClock(LIFETIME.toMillis());
        side.open();
        run.idle(Duration.ofSeconds(30));
        Stats swept = side.store().peekStats();
        assertEquals(keys - EXPIRING, swept.keys(), "expired keys stay");
        assertEquals(EXPIRING * RecordFormat.length(2, 50, true), swept.space().expiredBytes());
        side.reopen();
        run.idle(Duration.ofSeconds(5));
        // The keys of a table that was not saved again are swept, and counted, a second time.
        long remembered = side.store().peekStats().space().expiredBytes();
        long expired = swept.space().expiredBytes();
        assertTrue(expired <= remembered && remembered < 2 * expired, () -> remembered + " expired bytes");
    }

    /** The hints that the image makes unnecessary are verified once the application has had time to start. */
    private void checkSkippedHints() {
        Delays usual = Delays.DEFAULT;
        side.settings = side.settings.withDelays(usual);
        side.seal();
        run.idle(Duration.ofSeconds(30));
        side.close();
        String hint = Disks.list(side.files, ".hint").get(0);
        side.files.flip(hint, FileHeader.LENGTH + 10);
        byte[] damaged = Disks.read(side.files, hint);
        side.open();
        run.idle(Duration.ofNanos(usual.hintCheckNanos()).minusSeconds(20));
        assertArrayEquals(damaged, Disks.read(side.files, hint), "the hints are verified early");
        run.idle(Duration.ofSeconds(30));
        assertFalse(Arrays.equals(damaged, Disks.read(side.files, hint)), "a damaged hint stays");
    }
}
