package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.KeyRecord;
import io.stave.engine.repair.Rebuild;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Compares what the repair of a {@link RepairCase} reports with what was done to the files: no less, and no more. */
final class ExpectedReport {

    private final RepairDrill drill;
    private final DamagedFiles damaged;
    private final RepairPlan plan;
    private final boolean mayCut;
    private final boolean allNamed;

    ExpectedReport(RepairDrill drill, DamagedFiles damaged, RepairPlan plan) {
        this.drill = drill;
        this.damaged = damaged;
        this.plan = plan;
        this.mayCut = damaged.lost.keySet().stream().anyMatch(damaged::mayBeCut);
        this.allNamed = damaged.lost.keySet().stream().allMatch(damaged::isNamed);
    }

    /** Whatever leaves the store is in the quarantine, and nothing that the MANIFEST does not list stays. */
    void keepsEvidence(SimulatedDirectory repaired, SimulatedDirectory quarantine, boolean interrupted) {
        List<byte[]> kept = Disks.list(quarantine, "").stream()
                .map(name -> Disks.read(quarantine, name))
                .toList();
        for (String name : Disks.list(damaged.files, "")) {
            byte[] content = Disks.read(damaged.files, name);
            boolean data = name.endsWith(".seg") || name.endsWith(".blob");
            boolean leaves = !repaired.has(name) || !Arrays.equals(content, Disks.read(repaired, name));
            boolean needed = (data && leaves)
                    || (name.equals("MANIFEST") && damaged.lostManifest)
                    || (name.endsWith(".hint")
                            && damaged.lost.containsKey(name.replace(".hint", ".seg"))
                            && !repaired.has(name));
            assertTrue(!needed || kept.stream().anyMatch(copy -> Arrays.equals(copy, content)), name + " is not kept");
        }
        if (interrupted) {
            return; // the next open deletes or reports what is left
        }
        for (String name : plan.changesSegments() ? Disks.list(quarantine, ".seg") : List.<String>of()) {
            boolean hasUndecided = plan.rebuild() != null
                    && plan.rebuild().undecided().stream()
                            .anyMatch(key -> key.file().equals(name));
            assertTrue(
                    !repaired.has(name) || damaged.lost.containsKey(name) || hasUndecided,
                    () -> "intact, but in the quarantine: " + name);
        }
        for (KeyRecord put : plan.losses().blobs()) {
            assertEquals(damaged.files.has(put.file()), quarantine.has(put.file()), put.file());
        }
        for (Damage damage : plan.damages()) {
            boolean stays = repaired.has(damage.file()) || repaired.has(DamagedFiles.hint(damage.file()));
            assertFalse(stays && damage.backup() == null, () -> damage.file() + " or its hint stays");
        }
    }

    /**
     * @param alone whether the repair had no other files than the store's
     * @param certain whether it is known which records it takes from them
     */
    void reportsLosses(ExpectedRepair expected, long[] found, boolean alone, boolean certain) {
        boolean lostDrop = damaged.allLost().anyMatch(record -> record.kind() == RecordKind.DROP);
        if (!mayCut && !lostDrop && !isUnattributed() && (alone || (certain && allNamed && !damaged.lostManifest))) {
            assertEquals(expected.lostKeys(), plan.losses().keys(), "lost keys");
            IntStream.range(0, found.length)
                    .filter(key -> expected.isLost(key) && !damaged.lostManifest && allNamed)
                    .forEach(key ->
                            assertTrue(plan.losses().versions().contains(drill.side.versions[key]), "key " + key));
        }
        boolean differs = !Arrays.equals(found, drill.side.versions);
        if (differs && !mayCut) {
            assertTrue(plan.mayLoseRecords(), "a loss is not recorded");
            assertTrue(plan.hasLosses() || damaged.lostManifest, "a loss is not reported");
        }
        if (!differs && allNamed && !damaged.lostManifest && plan.rebuild() == null && (alone || certain)) {
            assertFalse(plan.hasLosses() || plan.mayLoseRecords(), "nothing is lost");
        }
        if (alone) {
            assertEquals(List.of(), plan.unconfirmed(), "values in doubt");
        }
    }

    void agreesWith(RepairPlan dryRun) {
        assertEquals(
                plan.damages().stream().map(Damage::file).toList(),
                dryRun.damages().stream().map(Damage::file).toList());
        assertEquals(plan.losses().versions(), dryRun.losses().versions());
        assertEquals(plan.mayHaveHeldDrops(), dryRun.mayHaveHeldDrops());
    }

    /** For a repair without other files. */
    void locatesDamage() {
        assertEquals(damaged.lostManifest, plan.rebuild() != null, "the MANIFEST is rebuilt");
        for (Damage damage : plan.damages()) {
            boolean unsealed = !damaged.segments.containsKey(damage.file()) || damaged.mayBeCut(damage.file());
            // The link of a segment without a header is taken to describe the previous one, even if that was unused.
            boolean mistaken = !damaged.withData().contains(damage.file())
                    && damaged.lostHeaders.stream()
                            .anyMatch(name -> name.equals(damaged.segments.higherKey(damage.file())));
            assertTrue(
                    damaged.lost.containsKey(damage.file())
                            || (unsealed && (damage.lost().isEmpty() || mistaken)),
                    damage::toString);
        }
        for (String name : damaged.lost.keySet()) {
            if (!damaged.mayBeCut(name) && !(isUnattributed() && !damaged.files.has(name))) {
                Damage damage = plan.damages().stream()
                        .filter(one -> one.file().equals(name))
                        .findAny()
                        .orElseThrow(() -> new AssertionError(name + " is not reported"));
                compare(damage, damaged.segments.get(name), damaged.lost.get(name));
            }
        }
        assertEquals(List.of(), plan.hints());
        assertEquals(
                plan.damages().isEmpty()
                        && !damaged.lostManifest
                        && plan.losses().keys() == 0,
                plan.isEmpty());
    }

    /** Without the MANIFEST, a hint counts only if its store has written a segment that is still there. */
    private boolean isUnattributed() {
        return damaged.lostManifest && drill.restored;
    }

    private void compare(Damage damage, List<Stored> records, List<Stored> lost) {
        assertEquals(keyRecords(records).count() - keyRecords(lost).count(), damage.kept(), damage::toString);
        BitSet reported = new BitSet();
        damage.lost().forEach(range -> reported.set((int) range.from(), (int) range.to()));
        for (Stored record : records) {
            int bytes = reported.get(record.record().offset(), record.end()).cardinality();
            if (record.kind() != RecordKind.DICTIONARY) {
                assertEquals(
                        lost.contains(record) ? record.record().length() : 0, bytes, () -> record + " in " + damage);
            }
        }
        if (!damaged.isNamed(damage.file())) {
            assertEquals(damage.lost().isEmpty(), damage.records() != null, damage::toString);
            return;
        }
        // A hint may leave out what a newer record of the same segment supersedes.
        List<Long> named =
                damage.records().stream().map(Damage.LostRecord::version).toList();
        assertTrue(keyRecords(lost).map(Stored::sequence).toList().containsAll(named), damage::toString);
        keyRecords(lost)
                .filter(record -> keyRecords(records)
                        .noneMatch(other ->
                                other.record().first() == record.record().first()
                                        && other.sequence() > record.sequence()))
                .forEach(record -> assertTrue(named.contains(record.sequence()), () -> record + " is not named"));
    }

    private static Stream<Stored> keyRecords(List<Stored> records) {
        return records.stream().filter(record -> record.kind().scope() == RecordKind.Scope.KEY);
    }

    /** For a rebuild that has lost no record. */
    void setsSparesAside() {
        List<String> leftovers =
                plan.rebuild().leftovers().stream().map(Rebuild.Leftover::file).toList();
        for (String name : Disks.list(damaged.files, ".seg")) {
            boolean hasKeys = keyRecords(DamagedFiles.parse(drill.side, damaged.files, name))
                    .findAny()
                    .isPresent();
            assertTrue(
                    !hasKeys || damaged.segments.containsKey(name) != leftovers.contains(name),
                    () -> name + " and the leftovers " + leftovers);
        }
        assertEquals(List.of(), plan.damages());
        assertEquals(List.of(), plan.unconfirmed());
    }

    /** For a repair without other files. */
    void warns() {
        for (String name : damaged.lost.keySet()) {
            warnsOfLostDrop(name);
        }
        assertTrue(damaged.lostManifest || damaged.lost.keySet().containsAll(plan.mayHaveHeldDrops()) || mayCut);
        Rebuild rebuild = plan.rebuild();
        if (rebuild == null) {
            return;
        }
        String warnings = rebuild.warnings().toString();
        boolean hasList = damaged.files.has("MERGED");
        assertEquals(!hasList, warnings.contains("no MERGED file"), warnings);
        assertFalse(warnings.contains("does not record") || warnings.contains("checkpoint"), warnings);
        List<String> deleted = damaged.lost.keySet().stream()
                .filter(name -> !damaged.files.has(name))
                .toList();
        if (hasList || drill.beforeMerges.isEmpty()) {
            // Lost records that no hint names look like a missing segment.
            boolean lostDrops =
                    damaged.allLost().anyMatch(record -> record.kind().scope() == RecordKind.Scope.RANGE);
            assertTrue(!allNamed || lostDrops || drill.restored || rebuild.missingSegments() == 0, warnings);
        }
        for (String name : deleted) {
            if (!damaged.isNamed(name) && isFollowedByLog(name)) {
                assertTrue(rebuild.missingSegments() > 0 && plan.hasLosses(), () -> name + " is missing: " + warnings);
            }
        }
        for (String name : damaged.lost.keySet()) {
            boolean destroyed = damaged.files.has(name)
                    && damaged.lostHeaders.contains(name)
                    && damaged.lost.get(name).equals(damaged.segments.get(name));
            if (destroyed && !damaged.isNamed(name)) {
                boolean located = plan.damages().stream()
                        .anyMatch(damage ->
                                damage.file().equals(name) && !damage.lost().isEmpty());
                assertTrue(located || rebuild.unreadable().contains(name), warnings);
            }
        }
        assertTrue(damaged.lost.keySet().containsAll(rebuild.unreadable()), warnings);
        assertEquals(List.of(), rebuild.undecided());
        long writers = damaged.withData().stream()
                .map(name -> damaged.listed(name).storeId())
                .distinct()
                .count();
        assertTrue(drill.restored || !warnings.contains(" stores, "), warnings);
        assertTrue(hasList || writers == 1 || !damaged.lost.isEmpty() || warnings.contains(" stores, "), warnings);
    }

    /** Whether the next segment is an intact part of the log, and no merge can explain the gap before it. */
    private boolean isFollowedByLog(String name) {
        String next = damaged.segments.higherKey(name);
        return drill.beforeMerges.isEmpty()
                && !drill.restored
                && damaged.lost.size() == 1
                && next != null
                && damaged.withData().contains(next);
    }

    private void warnsOfLostDrop(String name) {
        List<Stored> lost = damaged.lost.get(name);
        boolean suspect = plan.mayHaveHeldDrops().contains(name);
        boolean isListed = !damaged.lostManifest && damaged.listed(name).isSealed();
        if (!Disks.header(drill.side.files, name).allowsDrops() && !damaged.lostHeaders.contains(name)) {
            assertFalse(suspect, () -> name + " allows no drops");
        } else if (isListed && (allNamed || damaged.manifest.drops() == null)) {
            assertFalse(suspect, () -> "the MANIFEST has the drops of " + name);
        } else if (damaged.isNamed(name)
                && lost.size() == 1
                && lost.get(0).sequence() == 0
                && !damaged.lostHeaders.contains(name)
                && lost.get(0).kind() != RecordKind.DICTIONARY) {
            assertFalse(suspect, () -> "a drop is longer than what " + name + " has lost");
        } else if (!mayCut && (damaged.lostManifest ? !damaged.files.has("MERGED") : !damaged.isNamed(name))) {
            boolean lostDrop = lost.stream()
                    .anyMatch(record -> record.kind() == RecordKind.DROP
                            && damaged.manifest.unfinishedDrops().stream()
                                    .noneMatch(drop -> drop.sequence() == record.sequence()));
            assertTrue(suspect || !lostDrop, () -> name + " has lost a drop");
        }
    }
}
