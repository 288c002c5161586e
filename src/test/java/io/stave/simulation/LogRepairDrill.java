package io.stave.simulation;

import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Rebuild;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;

/** A repair rewrites a damaged log. It keeps a prefix of the unsynced writes, and revives no deleted key (I4). */
final class LogRepairDrill {

    private static final int KEYS = 30;

    private final Simulation run;
    private final SideStore side;
    private final Repairer repairer;

    private LogRepairDrill(Simulation run, SideStore side) {
        this.run = run;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            LogRepairDrill drill = new LogRepairDrill(run, side);
            side.open();
            side.putAll(100);
            side.seal();
            run.ledger.make(
                    Check.EXACT_REPAIR,
                    run.inTurn(
                            dice,
                            drill::missingSegment,
                            drill::damagedHeader,
                            drill::shortSegmentBeforeDamagedHeader,
                            drill::dropInLog,
                            drill::finishedDrop,
                            drill::deleteBeforeSegment,
                            drill::replacedSegmentPutBack,
                            drill::shortSyncedSegment,
                            drill::trailingZeros,
                            drill::putAndTombstone));
        }
    }

    /** Returns the names of the segments of a log that has a new value for each key, and was never fsynced. */
    private List<String> writeUnsyncedLog() {
        side.stallSeals();
        side.putAll(300);
        side.kill();
        return IntStream.range(0, KEYS)
                .mapToObj(key -> side.newest(key).file())
                .distinct()
                .toList();
    }

    /** The log ends where one of its segments is missing. */
    private void missingSegment() {
        long[] before = side.versions.clone();
        for (String name : writeUnsyncedLog()) {
            long[] expected = IntStream.range(0, KEYS)
                    .mapToLong(key -> side.newest(key).file().compareTo(name) < 0 ? side.versions[key] : before[key])
                    .toArray();
            SimulatedDirectory files = side.copyWithout(name);
            repairer.repairAsForeseen(files);
            repairer.assertRepaired(files, expected);
        }
    }

    /** A damaged header costs no record, since the link after it shows that the previous segment is complete. */
    private void damagedHeader() {
        for (String name : writeUnsyncedLog()) {
            SimulatedDirectory files = side.copy();
            files.flip(name, 20);
            repairer.repairAsForeseen(files);
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** With a damaged header, the link still shows that the previous segment has lost its last record. */
    private void shortSegmentBeforeDamagedHeader() {
        long[] expected = side.versions.clone();
        List<String> log = writeUnsyncedLog();
        int kept = (int) IntStream.range(0, KEYS)
                        .filter(key -> side.newest(key).file().equals(log.get(0)))
                        .count()
                - 1;
        System.arraycopy(side.versions, 0, expected, 0, kept);
        SimulatedDirectory files = side.copy();
        files.damage(
                log.get(0),
                Arrays.copyOf(
                        Disks.read(files, log.get(0)),
                        side.newest(kept).record().offset()));
        files.flip(log.get(1), 20);
        repairer.repair(files);
        repairer.assertRepaired(files, expected);
    }

    /** An unfinished drop that only the log has still hides its keys once the log is rewritten (I18). */
    private void dropInLog() {
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 10);
            side.put(20, side.value(10), SYNC);
            side.kill();
        }
        SimulatedDirectory files = side.copy();
        files.flip(side.newest(20).file(), 20);
        repairer.repair(files);
        repairer.assertRepaired(files, side.versions);
    }

    /** A drop that has ended does not begin again if the hint names all that its segment has lost. */
    private void finishedDrop() {
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 10);
            side.put(20, 10);
        }
        run.idle(Duration.ofMinutes(2));
        side.close();
        SimulatedDirectory files = side.copy();
        side.newest(20).damageIn(files);
        repairer.repair(files);
        assertEquals(List.of(), Disks.manifest(files).unfinishedDrops());
        repairer.assertRepaired(files, side.without(20));
    }

    /** The damaged segment was created before a key was put and deleted. The backup's put stays out (I6). */
    private void deleteBeforeSegment() {
        side.put(4, 10);
        run.idle(Duration.ofSeconds(2));
        side.put(5, side.value(10), SYNC);
        SimulatedDirectory backup = side.copy();
        side.delete(5);
        side.store().merge();
        long older = side.versions[6];
        side.put(6, side.value(10), SYNC);
        side.put(7, side.value(10), SYNC);
        run.idle(Duration.ofSeconds(2));
        side.kill();
        SimulatedDirectory files = side.copy();
        side.newest(6).damageIn(files);
        repairer.repair(files, backup);
        side.versions[6] = older;
        repairer.assertRepaired(files, side.versions);
    }

    /** A replaced segment of the log that is put back counts as obsolete, even without the MANIFEST. */
    private void replacedSegmentPutBack() {
        side.put(5, side.value(10), SYNC);
        side.put(6, side.value(10), SYNC);
        side.kill();
        String name = side.newest(5).file();
        SimulatedDirectory files = side.copy();
        files.flip(name, 20);
        repairer.repair(files);
        Disks.delete(files, "MANIFEST");
        Disks.copy(side.files, files, name);
        Rebuild rebuild = repairer.repair(files).rebuild();
        assertTrue(rebuild.leftovers().contains(new Rebuild.Leftover(name, "it is obsolete")), rebuild::toString);
    }

    /** The link in the next segment shows how much a synced segment has lost, if it is truncated or missing. */
    private void shortSyncedSegment() {
        side.stallSeals();
        side.putAll(300);
        side.store().sync();
        side.put(KEYS - 1, 10);
        side.kill();
        Stored first = side.newest(5);
        List<Stored> records = DamagedFiles.parse(side, side.files, first.file());
        for (int from : List.of(first.record().offset(), SegmentHeader.LENGTH)) {
            SimulatedDirectory files = side.copy();
            files.damage(first.file(), Arrays.copyOf(Disks.read(files, first.file()), from));
            Disks.deleteIf(from == SegmentHeader.LENGTH, files, first.file());
            assertEquals(
                    List.of(new Damage.Range(
                            from, records.get(records.size() - 1).end())),
                    repairer.repair(files).damages().get(0).lost());
        }
    }

    /** Zeros at the end of a sealed segment are a loss, unlike those that are written ahead of the log. */
    private void trailingZeros() {
        side.close();
        Stored last = side.newest(KEYS - 1);
        byte[] content = Disks.read(side.files, last.file());
        Arrays.fill(content, last.record().offset(), content.length, (byte) 0);
        SimulatedDirectory zeroed = side.copy();
        zeroed.damage(last.file(), content);
        assertEquals(Set.of(last.sequence()), repairer.repair(zeroed).losses().versions());
    }

    /** A lost put is no loss if its tombstone is lost too, since the hint names both. */
    private void putAndTombstone() {
        Stored put = side.newest(5);
        side.delete(5);
        side.close();
        SimulatedDirectory files = side.copy();
        put.damageIn(files);
        side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.TOMBSTONE)
                .forEach(tombstone -> tombstone.damageIn(files));
        assertFalse(repairer.repair(files).hasLosses());
        repairer.assertRepaired(files, side.versions);
    }
}
