package io.stave.simulation;

import static io.stave.simulation.Repairer.unconfirmed;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import io.stave.Compression;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A repair searches each backup that may have a lost record, and takes that record once and only if it is its own. */
final class BackupSearchDrill {

    private static final int KEYS = 30;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Repairer repairer;

    private BackupSearchDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            BackupSearchDrill drill = new BackupSearchDrill(run, dice, side);
            side.open();
            side.putAll(100);
            run.ledger.make(
                    Check.EXACT_REPAIR,
                    run.inTurn(
                            dice,
                            drill::tombstoneAfterOutput,
                            drill::overlappingGaps,
                            drill::singleRecord,
                            drill::partialSupply,
                            drill::finishedDrop,
                            drill::dropOfFork,
                            drill::sameSegmentInOlderBackup,
                            drill::longerLogInNextCopy,
                            drill::namedTombstoneInGap,
                            drill::unreadableOutput,
                            drill::missingCompressedSegment,
                            drill::incomparableRecordOfOtherStore,
                            drill::expiringValue,
                            drill::intactRecordHeader));
        }
    }

    private SimulatedDirectory withoutSegmentOf(int key) {
        String name = side.newest(key).file();
        return side.copyWithout(name, DamagedFiles.hint(name));
    }

    private Stored firstTombstone() {
        return side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.TOMBSTONE)
                .findFirst()
                .orElseThrow();
    }

    private void mergeAndClose() {
        side.put(0, 10);
        side.store().merge();
        side.close();
    }

    /** A put that comes from a backup brings its tombstone along, although that is newer than the lost output (I6). */
    private void tombstoneAfterOutput() {
        side.delete(5);
        SimulatedDirectory backup = side.checkpoint();
        side.store().merge();
        side.put(6, 10);
        side.close();
        SimulatedDirectory files = withoutSegmentOf(7);
        repairer.repair(files, backup);
        repairer.assertRepaired(files, side.versions);
    }

    /** A value that the log has lost is certain, even if the range of a damaged output covers its version too. */
    private void overlappingGaps() {
        side.put(0, 10);
        side.store().merge();
        IntStream.of(1, 2, 3).forEach(key -> side.put(key, 10));
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        SimulatedDirectory files = side.copyWithout(
                DamagedFiles.hint(side.newest(2).file()),
                DamagedFiles.hint(side.newest(7).file()));
        IntStream.of(2, 3, 7, 8).forEach(key -> side.newest(key).damageIn(files));
        IntStream.of(3, 8).forEach(key -> side.newest(key).damageIn(backup)); // so that no whole file is copied
        assertEquals(List.of(side.versions[7]), unconfirmed(repairer.repair(files, backup)));
    }

    /** The lost record is both the first and the last of its segment, in the store and in the backup. */
    private void singleRecord() {
        side.seal();
        side.put(5, 10);
        SimulatedDirectory backup = side.checkpoint();
        side.mergeSegmentsOf(5);
        side.close();
        for (SimulatedDirectory files : List.of(side.copyWithout(side.newest(5).file()), withoutSegmentOf(5))) {
            repairer.repair(files, backup);
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** What the backup lacks is still reported as lost, and a drop from after the backup still hides its keys. */
    private void partialSupply() {
        SimulatedDirectory backup = side.checkpoint();
        side.put(6, 10);
        side.store().merge();
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(20, 25);
            side.seal();
            side.kill();
        }
        SimulatedDirectory files = side.copy();
        IntStream.of(5, 6).forEach(key -> side.newest(key).damageIn(files));
        RepairPlan plan = repairer.repair(files, backup);
        assertEquals(Set.of(side.versions[6]), plan.losses().versions());
        assertEquals(
                List.of(false),
                plan.damages().stream()
                        .flatMap(damage -> damage.records().stream())
                        .map(plan::wasDropped)
                        .toList());
        repairer.assertRepaired(files, side.without(6));
    }

    /** The backup has lost a tombstone of a finished drop too, so the record of that drop must hide the key (I18). */
    private void finishedDrop() {
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 5);
        }
        run.idle(Duration.ofMinutes(2));
        SimulatedDirectory backup = side.checkpoint();
        side.close();
        Stored victim = firstTombstone();
        SimulatedDirectory files = side.copyWithout(victim.file(), DamagedFiles.hint(victim.file()));
        victim.damageIn(backup);
        repairer.repair(files, backup);
        repairer.assertRepaired(files, side.versions);
    }

    /** A fork has used the version of a lost put for a drop, which must hide no key of the store (I21). */
    private void dropOfFork() {
        side.close();
        SimulatedDirectory backup;
        try (SideStore fork = side.fork();
                Snapshot unused = fork.store().snapshot()) {
            fork.drop(0, 10);
            backup = fork.checkpoint();
        }
        long[] before = side.versions.clone();
        side.open();
        IntStream.of(20, 21).forEach(key -> side.put(key, 10));
        side.close();
        SimulatedDirectory files = withoutSegmentOf(20);
        repairer.repair(files, backup);
        repairer.assertRepaired(files, before);
    }

    /** Both backups list the same segment. The older one supplies what is damaged or missing in the newer one. */
    private void sameSegmentInOlderBackup() {
        SimulatedDirectory older = side.checkpoint();
        Stored original = side.newest(7);
        mergeAndClose();
        for (boolean isMissing : List.of(false, true)) {
            SimulatedDirectory newer = Disks.copy(older);
            original.damageIn(newer);
            Disks.deleteIf(isMissing, newer, original.file());
            SimulatedDirectory files =
                    side.copyWithout(DamagedFiles.hint(side.newest(7).file()));
            side.newest(7).damageIn(files);
            repairer.repair(files, newer, older);
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** An unsealed segment that is intact in one copy of the directory may have more records in the next. */
    private void longerLogInNextCopy() {
        side.seal();
        side.put(1, 10);
        side.store().sync();
        SimulatedDirectory shorter = side.copy();
        side.put(2, 10);
        side.store().sync();
        SimulatedDirectory longer = side.copy();
        side.put(1, 10);
        mergeAndClose();
        SimulatedDirectory files = side.copy();
        side.newest(2).damageIn(files);
        Stream.of(shorter, longer).forEach(copy -> Disks.delete(copy, "MANIFEST"));
        repairer.repair(files, shorter, longer);
        repairer.assertRepaired(files, side.versions);
    }

    /** A tombstone that a hint names is recreated, and not taken from the backup as well (I3). */
    private void namedTombstoneInGap() {
        side.seal();
        side.delete(5);
        side.put(6, 10);
        SimulatedDirectory backup = side.checkpoint();
        side.mergeSegmentsOf(6);
        side.mergeSegmentsOf(7);
        side.close();
        SimulatedDirectory files = withoutSegmentOf(7);
        firstTombstone().damageIn(files);
        repairer.repair(files, backup);
        repairer.assertRepaired(files, side.versions);
    }

    /** Without the MANIFEST and MERGED, an unreadable file may have been one of several outputs of a merge. */
    private void unreadableOutput() {
        side.putAll(300);
        IntStream.of(0, 1, 15, KEYS - 1).forEach(key -> side.put(key, 10));
        SimulatedDirectory backup = side.checkpoint();
        side.store().merge();
        side.close();
        String name = side.newest(20).file();
        SimulatedDirectory files = side.copyWithout("MANIFEST", "MERGED", DamagedFiles.hint(name));
        files.damage(name, new byte[500]);
        repairer.repair(files, backup);
        repairer.assertRepaired(files, side.versions);
    }

    /** Without the MANIFEST, a missing segment may have been compressed, so another length shows no fork. */
    private void missingCompressedSegment() {
        side.put(0, 100);
        SimulatedDirectory backup = side.checkpoint();
        side.options = side.options.compression(Compression.ZSTD);
        side.reopen();
        side.store().merge();
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST", side.newest(5).file());
        assertEquals(KEYS, repairer.repair(files, backup).unconfirmed().size());
        repairer.assertRepaired(files, side.versions);
    }

    /** Where no byte of a lost record can be compared, the same key and version in another store prove nothing. */
    private void incomparableRecordOfOtherStore() {
        SimulatedDirectory own = side.checkpoint();
        SimulatedDirectory unrelated;
        try (SideStore other = new SideStore(run, dice, KEYS)) {
            other.open();
            other.putAll(100);
            other.putAll(100);
            unrelated = other.checkpoint();
        }
        side.putAll(100);
        for (Compression compression : List.of(Compression.NONE, Compression.ZSTD)) {
            side.options = side.options.compression(compression);
            side.reopen();
            mergeAndClose();
            Stored victim = side.newest(5);
            for (String lost : List.of("MANIFEST", victim.file(), DamagedFiles.hint(victim.file()))) {
                SimulatedDirectory files = side.copy();
                victim.destroyIn(files);
                Disks.delete(files, "MANIFEST", "MERGED", lost);
                repairer.repair(files, unrelated, own);
                try (Stave store = side.open(files)) {
                    assertNotEquals(victim.sequence(), side.read(store, 5));
                }
            }
        }
    }

    /** The checksum of a damaged record confirms its copy without a MANIFEST, also if it has an expiry. */
    private void expiringValue() {
        side.put(5, side.value(100), WriteOptions.defaults().timeToLive(Duration.ofDays(1)));
        SimulatedDirectory backup = side.checkpoint();
        side.mergeSegmentsOf(5);
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        side.newest(5).damageIn(files);
        assertFalse(repairer.repair(files, backup).hasLosses());
        repairer.assertRepaired(files, side.versions);
    }

    /** The header of the lost record is intact, so its checksum shows that a backup without a history is a fork's. */
    private void intactRecordHeader() {
        side.close();
        SimulatedDirectory backup;
        try (SideStore fork = side.fork()) {
            fork.putAll(100);
            backup = fork.checkpoint();
        }
        Disks.delete(backup, "MANIFEST");
        side.open();
        side.putAll(100);
        side.close();
        Stored victim = side.newest(5);
        SimulatedDirectory files = side.copy();
        files.flip(victim.file(), victim.record().offset() + RecordFormat.HEADER_LENGTH);
        repairer.repair(files, backup);
        repairer.assertRepaired(files, side.without(5));
    }
}
