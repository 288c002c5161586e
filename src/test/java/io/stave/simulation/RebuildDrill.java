package io.stave.simulation;

import static io.stave.simulation.SideStore.BLOB_LENGTH;
import static io.stave.simulation.SideStore.SYNC;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Compression;
import io.stave.Snapshot;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Rebuild;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;

/** Without a MANIFEST, a repair keeps what the other files prove, and warns of exactly what they leave open. */
final class RebuildDrill {

    private static final int KEYS = 40;

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final Repairer repairer;

    private RebuildDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.repairer = new Repairer(run, side);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            RebuildDrill drill = new RebuildDrill(run, dice, side);
            side.open();
            run.ledger.make(
                    Check.REPAIR_WARNINGS,
                    run.inTurn(
                            dice,
                            drill::lostProcess,
                            drill::lostEnd,
                            drill::lostOwnSegments,
                            drill::inheritedBlob,
                            drill::copyOfLostRecord,
                            drill::foreignSegment,
                            drill::foreignOutput,
                            drill::lostListedSegment,
                            drill::cutBetweenRecords,
                            drill::unfinishedOutput,
                            drill::lostHomeOfDrop,
                            drill::keepEachManifest,
                            drill::onlyDrops,
                            drill::compressed,
                            drill::unsyncedLog));
        }
    }

    private static void assertWarns(boolean expected, String text, RepairPlan plan) {
        String warnings = plan.rebuild().warnings().toString();
        assertEquals(expected, warnings.contains(text), warnings);
    }

    private SimulatedDirectory without(String segment) {
        return side.copyWithout("MANIFEST", segment, DamagedFiles.hint(segment));
    }

    /** The first segment of a process names no predecessor, so only a gap in the versions shows that one is missing. */
    private void lostProcess() {
        boolean killed = run.either(dice);
        for (int key = 0; key < 3; key++) {
            side.put(key, side.value(dice.of(10, BLOB_LENGTH)), SYNC); // a blob takes the id before its segment's

            if (killed) {
                side.kill(); // the next open skips versions
            }
            side.reopen();
        }
        side.close();
        RepairPlan whole = repairer.repair(side.copyWithout("MANIFEST"));
        assertWarns(false, "missing", whole);
        assertWarns(false, "written by", whole);
        assertWarns(
                !killed,
                "the one before " + side.newest(2).file(),
                repairer.repair(without(side.newest(1).file())));

        SimulatedDirectory zeroed = without(side.newest(1).file());
        zeroed.damage(side.newest(1).file(), new byte[200]);
        assertEquals(
                List.of(side.newest(1).file()),
                repairer.repair(zeroed).rebuild().unreadable());
    }

    /** MERGED lists the segment that was prepared for the log. */
    private void lostEnd() {
        side.put(0, 10);
        side.put(0, 10);
        side.seal();
        side.putBatch(1, 3, 10);
        side.put(3, 10);
        run.idle(Duration.ofSeconds(2));
        side.mergeSegmentsOf(0);
        side.seal();
        side.put(4, 10);
        side.close();
        String end = side.newest(4).file();
        assertWarns(false, "does not exist", repairer.repair(side.copyWithout("MANIFEST")));
        assertWarns(true, end + " does not exist", repairer.repair(without(end)));
        side.open();
        side.put(5, 10);
        side.close();
        assertWarns(false, "does not exist", repairer.repair(without(end)));
    }

    /** A checkpoint lists the stores that wrote its segments. The blob of an earlier one does not make it foreign. */
    private void inheritedBlob() {
        side.put(0, BLOB_LENGTH);
        side.put(1, 10);
        SimulatedDirectory first = side.checkpoint();
        side.close();
        side.restore(first);
        side.open();
        side.put(1, 10);
        side.store().merge();
        SimulatedDirectory second = side.checkpoint();
        side.close();
        assertTrue(repairer.dryRun(second).isEmpty(), "an intact checkpoint needs a repair");
        side.newest(1).damageIn(second);
        assertNull(repairer.dryRun(second).rebuild());
    }

    /** A restored store has only the hint of what it has written itself. That hint is the only list of the keys. */
    private void lostOwnSegments() {
        side.putAll(10);
        SimulatedDirectory checkpoint = side.checkpoint();
        side.close();
        side.restore(checkpoint);
        side.open();
        side.put(0, 10);
        side.close();
        assertWarns(true, "written by 2 stores", repairer.repair(side.copyWithout("MANIFEST", "MERGED")));
        String name = side.newest(0).file();
        SimulatedDirectory files = side.copyWithout("MANIFEST", name);
        assertWarns(true, "segments are missing: " + name, repairer.repair(files));
        assertTrue(files.subdirectory("quarantine").has(DamagedFiles.hint(name)));
    }

    /** A merge was interrupted, and its input is damaged. */
    private void copyOfLostRecord() {
        side.putAll(10);
        side.put(0, 10);
        side.seal();
        Stored victim = side.newest(5);
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        side.store().merge();
        side.close();
        Disks.addData(side.files, files);
        victim.damageIn(files);
        assertEquals(0, repairer.repair(files).losses().keys());
        repairer.assertRepaired(files, side.versions);

        SimulatedDirectory leftovers = side.copyWithout("MANIFEST");
        leftovers.damage(victim.file(), Disks.read(files.subdirectory("quarantine"), victim.file()));
        assertEquals(
                List.of(new Rebuild.Leftover(victim.file(), "it is obsolete")),
                repairer.repair(leftovers).rebuild().leftovers());
    }

    /** Its name is new, but its versions would hide or replace those of the store. */
    private void foreignSegment() {
        side.putAll(10);
        side.put(0, 10);
        if (run.either(dice)) {
            side.store().merge();
        }
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        try (SideStore other = new SideStore(run, dice, KEYS)) {
            other.open();
            IntStream.range(0, 10).forEach(key -> other.put(key, BLOB_LENGTH)); // these use up file ids
            other.reopen();
            other.put(0, 10);
            other.close();
            Disks.copy(other.files, files, other.newest(0).file());
        }
        assertTrue(repairer.refusal(files).contains("files of the other store"));
    }

    /** The MANIFEST or MERGED still lists the drop, which gets a new record (I18). */
    private void lostHomeOfDrop() {
        boolean hasManifest = run.either(dice);
        side.putBatch(0, 20, 10);
        Stored dropped = side.newest(0);
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 10);
            side.seal();
            side.put(30, 10);
            side.put(30, 10);
            side.seal();
            side.mergeSegmentsOf(30);
            side.kill();
        }
        String home = side.records(side.files).stream()
                .filter(record -> record.kind() == RecordKind.DROP)
                .findAny()
                .orElseThrow()
                .file();
        SimulatedDirectory files = side.copyWithout(home, DamagedFiles.hint(home));
        Disks.deleteIf(!hasManifest, files, "MANIFEST");
        dropped.damageIn(files);
        RepairPlan plan = repairer.repair(files);
        assertEquals(
                List.of(true),
                plan.damages().stream()
                        .filter(damage -> damage.file().equals(dropped.file()))
                        .flatMap(damage -> damage.records().stream())
                        .map(plan::wasDropped)
                        .toList());
        assertTrue(
                side.records(files).stream().anyMatch(record -> record.kind() == RecordKind.DROP),
                "the drop has no record");
        repairer.assertRepaired(files, side.versions);
    }

    /** The quarantine loses no file to a later one of the same name (I20). */
    private void keepEachManifest() {
        side.putAll(10);
        side.close();
        Set<ByteBuffer> damaged = new HashSet<>();
        for (int i = 0; i < 3; i++) {
            side.files.flip("MANIFEST", 70);
            damaged.add(ByteBuffer.wrap(Disks.read(side.files, "MANIFEST")));
            repairer.repair(side.files);
            run.hardware.linked(side.files.subdirectory("quarantine"), "MANIFEST", null); // the store has a new one
        }
        Map<String, ByteBuffer> kept = Disks.contents(side.files.subdirectory("quarantine"));
        assertEquals(Set.of("MANIFEST", "MANIFEST.1", "MANIFEST.2"), kept.keySet());
        assertEquals(damaged, Set.copyOf(kept.values()));
    }

    /** A segment without any key still counts: it hides keys, and closes the gap in the versions. */
    private void onlyDrops() {
        side.putAll(10);
        side.reopen();
        try (Snapshot unused = side.store().snapshot()) {
            side.drop(0, 10);
            side.store().sync();
            side.kill();
        }
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        RepairPlan plan = repairer.repair(files);
        assertTrue(plan.damages().isEmpty() && !plan.hasLosses(), plan::toString);
        repairer.assertRepaired(files, side.versions);
        assertWarns(
                true,
                "segments are missing",
                repairer.repair(without(side.newest(KEYS - 1).file())));
    }

    /** Its header and the second copy of its dictionary can be restored. */
    private void compressed() {
        side.options = side.options.compression(Compression.ZSTD);
        side.reopen();
        side.putAll(100);
        side.put(0, 100);
        side.store().merge();
        side.close();
        String name = side.newest(5).file();
        for (int offset : List.of(10, Disks.read(side.files, name).length - 1)) {
            SimulatedDirectory files = side.copyWithout("MANIFEST", "MERGED", DamagedFiles.hint(name));
            files.flip(name, offset);
            RepairPlan plan = repairer.repair(files);
            assertEquals(
                    List.of(name), plan.damages().stream().map(Damage::file).toList());
            assertFalse(plan.hasLosses(), plan::toString);
            repairer.assertRepaired(files, side.versions);
        }
    }

    /** The new MANIFEST lists the log as sealed, so the repair must fsync what the killed process has not. */
    private void unsyncedLog() {
        side.putAll(10);
        side.kill();
        Disks.delete(side.files, "MANIFEST");
        assertEquals(List.of(), repairer.repair(side.files).damages());
        repairer.assertRepaired(side.files, side.versions);
    }

    /** Its versions are old enough for an origin, but no store writes both before and after its origin. */
    private void foreignOutput() {
        side.putAll(10);
        IntStream.range(0, 12).forEach(key -> side.put(key, BLOB_LENGTH)); // these use up file ids
        side.reopen();
        side.put(0, 10);
        side.close();
        SimulatedDirectory files = side.copyWithout("MANIFEST");
        try (SideStore other = new SideStore(run, dice, KEYS)) {
            other.open();
            other.put(0, BLOB_LENGTH);
            other.put(0, 10);
            other.store().merge();
            other.close();
            Disks.copy(other.files, files, other.newest(0).file());
        }
        assertTrue(repairer.refusal(files).contains("files of the other store"));
    }

    /** MERGED lists it. It counts as missing only if no hint names its keys. */
    private void lostListedSegment() {
        side.putAll(10);
        side.put(0, 10);
        side.store().merge();
        side.seal();
        side.put(0, 10);
        side.close();
        String name = side.newest(1).file();
        SimulatedDirectory zeroed = without(name);
        zeroed.damage(name, new byte[200]);
        for (SimulatedDirectory files : List.of(side.copyWithout("MANIFEST", name), without(name), zeroed)) {
            boolean hinted = files.has(DamagedFiles.hint(name));
            RepairPlan plan = repairer.repair(files);
            assertWarns(true, "segments are missing: " + name, plan);
            assertEquals(hinted ? 0 : 1, plan.rebuild().missingSegments());
            assertEquals(hinted ? KEYS - 1 : 0, plan.losses().keys());
        }
    }

    /** Only the link in the next segment has its length. */
    private void cutBetweenRecords() {
        side.putAll(300);
        side.close();
        Stored first = side.newest(15);
        SimulatedDirectory files = side.copyWithout("MANIFEST", DamagedFiles.hint(first.file()));
        byte[] whole = Disks.read(files, first.file());
        files.damage(first.file(), Arrays.copyOf(whole, first.record().offset()));
        long length = Disks.manifest(side.files)
                .segment(first.segmentId())
                .orElseThrow()
                .length();
        assertEquals(
                List.of(new Damage.Range(first.record().offset(), length)),
                repairer.repair(files).damages().stream()
                        .flatMap(damage -> damage.lost().stream())
                        .toList());
    }

    /** It is set aside. A warning is due only if it has bytes of which none can be read. */
    private void unfinishedOutput() {
        side.putAll(10);
        side.put(0, 10);
        side.seal();
        SimulatedDirectory before = side.copyWithout("MANIFEST");
        side.store().merge();
        side.close();
        Stored copy = side.newest(5);
        for (int length : List.of(SegmentHeader.LENGTH, SegmentHeader.LENGTH + 10, copy.end())) {
            SimulatedDirectory files = Disks.copy(before);
            files.damage(copy.file(), Arrays.copyOf(Disks.read(side.files, copy.file()), length));
            Rebuild rebuild = repairer.repair(files).rebuild();
            String why = length == copy.end() ? "older segments have all its records" : "it has no intact records";
            assertTrue(rebuild.leftovers().contains(new Rebuild.Leftover(copy.file(), why)), rebuild::toString);
            assertEquals(
                    length == SegmentHeader.LENGTH + 10, rebuild.unreadable().contains(copy.file()));
            repairer.assertRepaired(files, side.versions);
        }
    }
}
