package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.engine.backup.CheckpointView;
import io.stave.engine.backup.RunningStore;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Damages a log of several unsealed segments. An open, a reader, a backup and a repair must all end it at the damaged
 * batch if no later fsync vouches for that. Otherwise the first three must refuse it (I4).
 */
final class TornLogDrill {

    private static final int KEYS = 24;
    private static final int CASES = 6;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;

    private TornLogDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            side.open();
            side.stallSeals();
            for (int i = 0; i < 3; i++) {
                side.work(5 + dice.below(20));
                if (dice.oneIn(4)) {
                    side.store().sync();
                }
            }
            side.put(side.anyKey(), 100);
            side.kill();
            for (int i = 0; i < CASES; i++) {
                run.ledger.make(Check.EXACT_RECOVERY, new TornLogDrill(run, dice, side)::damage);
            }
            run.ledger.make(Check.EXACT_REPAIR, new TornLogDrill(run, dice, side)::loseSegment);
            run.ledger.make(Check.EXACT_REPAIR, new TornLogDrill(run, dice, side)::damageHeader);
        }
    }

    private static List<Stored> unsealedRecords(DamagedFiles log) {
        return log.all().filter(record -> !log.listed(record.file()).isSealed()).toList();
    }

    private void damage() {
        DamagedFiles log = new DamagedFiles(run, dice, side, side.files);
        List<Stored> records = unsealedRecords(log);
        int index = dice.below(records.size());
        Stored victim = records.get(index);
        if (victim.sequence() == 0) {
            return;
        }
        boolean zeroed = victim.record().offset() > SegmentHeader.LENGTH
                && log.withData().contains(log.segments.higherKey(victim.file()) + "")
                && dice.oneIn(3);
        run.log((zeroed ? "lose all from " : "damage ") + victim);
        if (zeroed) { // only the link of the next segment shows that something is missing
            byte[] content = Disks.read(log.files, victim.file());
            Arrays.fill(content, victim.record().offset(), content.length, (byte) 0);
            log.files.damage(victim.file(), content);
        } else {
            victim.damageIn(log.files);
        }
        boolean synced = isSynced(log, victim, later -> !(zeroed && later.file().equals(victim.file())));
        if (synced) {
            assertThrows(CorruptionException.class, () -> side.open(log.files).close());
            assertThrows(
                    CorruptionException.class,
                    () -> run.host.openReadOnly(log.files).close());
            assertThrows(CorruptionException.class, () -> backUp(log.files));
            assertTrue(new RepairReport(run).dryRun(log.files).changesSegments());
            return;
        }
        while (index > 0 && records.get(index - 1).record().continues()) {
            index--;
        }
        checkCut(log, records.subList(index, records.size()));
    }

    /** A repair keeps the segments behind a missing one only if they show that it had been fsynced. */
    private void loseSegment() {
        DamagedFiles log = new DamagedFiles(run, dice, side, side.files);
        List<Stored> records = unsealedRecords(log);
        String name = dice.among(records).file();
        boolean synced = records.stream()
                .filter(record -> record.file().compareTo(name) > 0)
                .anyMatch(later -> later.kind() == RecordKind.SYNC_MARKER
                        || log.listed(later.file()).length() > 0);
        Predicate<Stored> isGone = record -> records.contains(record)
                && (synced ? record.file().equals(name) : record.file().compareTo(name) >= 0);
        long[] expected = new ExpectedRepair(log, KEYS, isGone, Set.of()).versions;
        run.log("delete " + name);
        Disks.delete(log.files, name);
        assertThrows(CorruptionException.class, () -> side.open(log.files).close());
        Repairer repairer = new Repairer(run, side);
        assertTrue(repairer.repair(log.files).hasLosses(), "the loss is not reported");
        repairer.assertRepaired(log.files, expected);
    }

    /** That loses no record, unless the link is lost too, and no fsync shows that the log has reached the segment. */
    private void damageHeader() {
        DamagedFiles log = new DamagedFiles(run, dice, side, side.files);
        List<Stored> records = unsealedRecords(log);
        String name = dice.among(records).file();
        Stored first = log.segments.get(name).get(0);
        boolean losesLink = run.either(dice) && first.sequence() == 0 && first.kind() != RecordKind.SYNC_MARKER;
        boolean synced = isSynced(log, first, later -> true);
        Predicate<Stored> isGone =
                record -> losesLink && !synced && record.file().compareTo(name) >= 0;
        long[] expected = new ExpectedRepair(log, KEYS, isGone, Set.of()).versions;
        run.log("damage the header of " + name + (losesLink ? ", and its link" : ""));
        log.files.flip(name, 20);
        if (losesLink) {
            first.damageIn(log.files);
        }
        Repairer repairer = new Repairer(run, side);
        RepairPlan plan = repairer.repair(log.files);
        assertTrue(losesLink || !plan.hasLosses(), plan::toString);
        repairer.assertRepaired(log.files, expected);
    }

    /** Whether the MANIFEST or a readable marker shows that a record of the log has been fsynced. */
    private static boolean isSynced(DamagedFiles log, Stored record, Predicate<Stored> isReadable) {
        return log.listed(record.file()).length() >= record.end()
                || log.all()
                        .dropWhile(earlier -> !earlier.equals(record))
                        .filter(later -> !log.listed(later.file()).isSealed() && isReadable.test(later))
                        .anyMatch(later -> vouchesFor(later, record, log))
                || log.segments.tailMap(record.file(), false).keySet().stream()
                        .anyMatch(later -> log.listed(later).length() > 0);
    }

    private static boolean vouchesFor(Stored marker, Stored record, DamagedFiles log) {
        return marker.kind() == RecordKind.SYNC_MARKER
                && (!marker.file().equals(record.file())
                        || RecordFormat.sequence(
                                        SegmentRecord.content(log.files, marker.file()),
                                        marker.record().offset())
                                >= record.end());
    }

    private void checkCut(DamagedFiles log, List<Stored> cut) {
        Stored first = cut.get(0);
        long[] expected = new ExpectedRepair(log, KEYS, cut::contains, Set.of()).versions;
        assertTrue(new RepairReport(run).dryRun(log.files).isEmpty(), "a torn tail needs no repair");
        side.assertHolds(backUp(log.files), expected);
        checkRebuild(log, first, expected);
        long last = cut.stream().mapToLong(Stored::sequence).max().orElseThrow();
        List<String> dropped = cut.stream()
                .map(Stored::file)
                .filter(name -> !name.equals(first.file()))
                .distinct()
                .toList();
        try (Stave store = side.open(log.files)) {
            side.assertHolds(store, expected);
            RecoveryReport report = store.recoveryReport();
            assertEquals(dropped, report.droppedSegments());
            assertEquals(first.file(), report.cuts().get(0).fileName());
            assertEquals(first.record().offset(), report.cuts().get(0).offset());
            assertTrue(dropped.stream().noneMatch(log.files::has), "a dropped segment stays");
            assertTrue(store.put(new byte[1], new byte[1]) > last, "a version is used again");
        }
    }

    /** Without the MANIFEST, a repair cuts the log in the same place, and says so. */
    private void checkRebuild(DamagedFiles log, Stored first, long[] expected) {
        SimulatedDirectory files = Disks.copy(log.files);
        Disks.delete(files, "MANIFEST");
        RepairPlan plan = new Repairer(run, side).repair(files);
        side.assertHolds(files, expected);
        for (Damage damage : plan.damages()) {
            if (damage.file().equals(first.file())) {
                assertEquals(first.record().offset(), damage.cut().from());
                assertTrue(plan.rebuild().warnings().toString().contains("torn tail"));
            }
        }
    }

    /** Returns the files of the view that a backup would copy. */
    private SimulatedDirectory backUp(SimulatedDirectory files) {
        SimulatedDirectory copy = new SimulatedDirectory();
        try (CheckpointView view = RunningStore.of(run.host.access(files)).open()) {
            for (String name : view.list()) {
                assertTrue(view.exists(name));
                try (ReadableFile file = view.open(name)) {
                    ByteBuffer content = ByteBuffer.allocate((int) file.length());
                    file.read(content, 0);
                    copy.damage(name, content.array());
                }
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return copy;
    }
}
