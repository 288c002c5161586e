package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.KeyRecord;
import io.stave.engine.repair.Rebuild;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SalvagedRestore;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.engine.segments.Drops;
import io.stave.simulation.DamagedFiles.Stored;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** One case of a {@link RepairDrill}: damages a copy of its store, repairs that, and compares it with the expected. */
final class RepairCase {

    /** The content of the files that an earlier repair has left in the quarantine. */
    private static final byte[] EARLIER = {1, 2, 3};

    private final Simulation run;
    private final Dice dice;
    private final RepairDrill drill;
    private final SideStore side;
    private final DamagedFiles damaged;
    private SimulatedDirectory quarantine = new SimulatedDirectory();

    private final List<Generation> backups = new ArrayList<>();
    private boolean spares;

    /** Whether a backup with its MANIFEST has a segment that this store has written itself. */
    private boolean hasOwnBackup;

    /** Whether a backup lacks its MANIFEST or is of the store that this one was restored from. */
    private boolean unproven;

    /** The sequences of which a backup or a spare segment has an intact record that the repair must take. */
    private final Set<Long> supplied = new HashSet<>();

    /** Those that it may take, if it can tell that they are this store's. */
    private final Set<Long> offered = new HashSet<>();

    private final List<Stored> offeredDeletes = new ArrayList<>();
    private final Set<String> suppliedBlobs = new HashSet<>();

    /** A second one follows an interrupted repair. */
    private final List<RepairPlan> plans = new ArrayList<>();

    RepairCase(Simulation run, Dice dice, RepairDrill drill) {
        this.run = run;
        this.dice = dice;
        this.drill = drill;
        this.side = drill.side;
        this.damaged = new DamagedFiles(run, dice, side, side.files);
    }

    void run() {
        run.log("damage a copy of the drill's store");
        damage();
        if (dice.oneIn(3)) {
            offerBackups();
        } else if (!drill.beforeMerges.isEmpty() && damaged.files.has("MERGED") && dice.oneIn(3)) {
            offerSpares();
        }
        SimulatedDirectory before = damaged.files.afterCrash(CrashState.everything());
        boolean salvages = !drill.killed && !spares && backups.isEmpty() && dice.oneIn(6);
        boolean alone = !spares && backups.isEmpty();
        RepairPlan foreseen = alone && dice.oneIn(4) ? new Repairer(run, side).dryRun(before) : null;
        SimulatedDirectory repaired = salvages ? salvage(before) : repair(before);
        RepairPlan plan = plans.get(0);
        ExpectedReport findings = new ExpectedReport(drill, damaged, plan);
        if (foreseen != null && !salvages) {
            run.ledger.make(Check.REPAIR_REPORT, () -> findings.agreesWith(foreseen));
        }
        if (!backups.isEmpty()) {
            run.ledger.make(Check.REPAIR_REPORT, () -> refusesOnlyIfIdIsLost(plan));
        }
        if (!salvages) {
            SimulatedDirectory kept = quarantine.afterCrash(CrashState.syncedOnly());
            run.ledger.make(Check.REPAIR_REPORT, () -> findings.keepsEvidence(repaired, kept, plans.size() > 1));
        }
        long[] found = open(repaired);
        ExpectedRepair expected = expected(this::isGone);
        run.ledger.make(Check.EXACT_REPAIR, () -> compare(found, expected));
        run.ledger.make(Check.REPAIR_REPORT, () -> {
            findings.reportsLosses(expected, found, alone, !unproven && !drill.restored);
            if (alone) {
                findings.locatesDamage();
            }
        });
        if (alone && !salvages) {
            run.ledger.make(Check.REPAIR_WARNINGS, findings::warns);
        }
        if (spares && damaged.lost.isEmpty() && plan.rebuild() != null) {
            run.ledger.make(Check.REPAIR_REPORT, findings::setsSparesAside);
        }
        if (drill.ownCheckpoints > 0 && !salvages && plans.size() == 1 && dice.oneIn(3)) {
            PreservedBackup.check(run, dice, side, drill.checkpoints.get(0), repaired, found, plan);
        }
    }

    /** The command does not carry out a plan that would give a restored store the id of its source. */
    private void refusesOnlyIfIdIsLost(RepairPlan plan) {
        boolean lost = !plan.manifest().storeId().equals(damaged.manifest.storeId());
        if (!lost || hasOwnBackup) { // otherwise only a backup from between two restores causes a refusal
            boolean refused = SimulatedRepair.isAmbiguous(Disks.copy(damaged.files), plan, backups);
            assertEquals(lost, refused, "the repair is refused");
        }
    }

    // ---- the damage

    private void damage() {
        // A kill may have left the inputs of a merge. Other cases put those back on purpose.
        Stream.of(".seg", ".hint")
                .flatMap(kind -> Disks.list(damaged.files, kind).stream())
                .filter(name -> !damaged.segments.containsKey(name.replace(".hint", ".seg")))
                .forEach(damaged::delete);
        List<String> candidates = new ArrayList<>(damaged.withData());
        if (candidates.size() > 1 && dice.oneIn(2)) {
            damaged.loseManifest();
            if (dice.oneIn(4)) {
                damaged.delete("MERGED");
            }
        }
        if (dice.oneIn(4)) {
            damaged.damageBlob();
        }
        for (int i = dice.of(0, 1, 1, 1, 1, 2); i > 0 && candidates.size() > 1; i--) {
            String name = candidates.remove(dice.below(candidates.size()));
            if (dice.oneIn(3)) {
                damaged.delete(DamagedFiles.hint(name));
            }
            // The expected state allows for one cut.
            if (!damaged.mayBeCut(name) || damaged.lost.keySet().stream().noneMatch(damaged::mayBeCut)) {
                damaged.damageSegment(name);
            }
        }
        damaged.destroyUnverifiable();
    }

    private boolean offersDiverged() {
        return drill.diverged != null && !damaged.lostManifest;
    }

    private void offerBackups() {
        if (offersDiverged()) {
            run.log("offer the backup of a diverged copy");
            side.records(drill.diverged).forEach(record -> offer(record, false));
            backups.add(new Generation("diverged", run.host.access(drill.diverged)));
        }
        List<DamagedFiles> copies = new ArrayList<>();
        for (SimulatedDirectory checkpoint : drill.checkpoints) {
            DamagedFiles backup = new DamagedFiles(run, dice, side, checkpoint);
            run.log("offer backup " + copies.size());
            copies.add(backup);
            if (dice.oneIn(3) && !backup.withData().isEmpty()) {
                backup.damageSegment(dice.among(backup.withData()));
            } else if (dice.oneIn(4)) {
                backup.damageBlob();
            } else if (dice.oneIn(6)) {
                backup.loseManifest();
            }
        }
        damaged.regainsId = hasLostItsId() && regainsId(copies.subList(0, drill.ownCheckpoints));
        boolean identified = damaged.regainsId || !hasLostItsId();
        for (int i = 0; i < copies.size(); i++) {
            DamagedFiles backup = copies.get(i);
            boolean own = i < drill.ownCheckpoints && !backup.lostManifest;
            boolean proven = own && identified;
            hasOwnBackup |= own && backup.segments.keySet().stream().anyMatch(name -> isOwnIn(backup, name));
            backup.all().filter(record -> !backup.isLost(record)).forEach(record -> offer(record, proven));
            Disks.list(backup.files, ".blob").stream().filter(backup::hasBlob).forEach(suppliedBlobs::add);
            backups.add(new Generation("backup " + i, run.host.access(backup.files)));
        }
    }

    /** A restored store that has only its source's files left cannot tell its backups from those of another restore. */
    private boolean hasLostItsId() {
        return drill.restored
                && damaged.lostManifest
                && !damaged.files.has("MERGED")
                && ownSegments().noneMatch(damaged.files::has);
    }

    /** A hint identifies the store's newest backup, which then supplies an intact segment of the store's own. */
    private boolean regainsId(List<DamagedFiles> own) {
        return ownSegments().map(DamagedFiles::hint).anyMatch(damaged.files::has)
                && own.stream().filter(backup -> !backup.lostManifest).limit(1).anyMatch(this::hasIntactOwnSegment);
    }

    private boolean hasIntactOwnSegment(DamagedFiles backup) {
        return backup.segments.keySet().stream()
                .filter(name -> !backup.lost.containsKey(name))
                .anyMatch(name -> isOwnIn(backup, name));
    }

    private boolean isOwnIn(DamagedFiles backup, String segment) {
        return backup.listed(segment).storeId().equals(damaged.manifest.storeId());
    }

    private Stream<String> ownSegments() {
        return damaged.segments.keySet().stream().filter(damaged::isOwn);
    }

    /** The inputs of a merge, as in a copy that was made while it ran. */
    private void offerSpares() {
        SimulatedDirectory earlier = dice.among(drill.beforeMerges);
        for (String name : Disks.list(earlier, ".seg")) {
            if (!damaged.segments.containsKey(name) && !dice.oneIn(4)) {
                run.log("put " + name + " back");
                damaged.files.damage(name, Disks.read(earlier, name));
                DamagedFiles.parse(side, earlier, name)
                        .forEach(record -> offer(record, record.blob().isEmpty() || damaged.hasBlob(record.blob())));
                spares = true;
            }
        }
    }

    private void offer(Stored record, boolean proven) {
        offered.add(record.sequence());
        if (record.kind() == RecordKind.TOMBSTONE || record.kind() == RecordKind.DROP) {
            offeredDeletes.add(record);
        }
        if (proven) {
            supplied.add(record.sequence());
        }
        unproven |= !proven;
    }

    // ---- the repair

    private SimulatedDirectory salvage(SimulatedDirectory source) {
        run.log("salvage it");
        SimulatedDirectory target = new SimulatedDirectory();
        try {
            plans.add(SalvagedRestore.run(
                    new Generation("damaged", run.host.access(source)),
                    List.of(),
                    run.host.access(target),
                    (done, total) -> {}));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        run.repairs.record(plans.get(0));
        return target.afterCrash(CrashState.syncedOnly());
    }

    private SimulatedDirectory repair(SimulatedDirectory found) {
        if (dice.oneIn(2)) {
            quarantine.refuseLinks();
        }
        List<String> earlier = dice.oneIn(3) ? List.copyOf(damaged.lost.keySet()) : List.of();
        for (String name : earlier) {
            Stream.of(name, name + ".1").forEach(taken -> quarantine.damage(taken, EARLIER));
        }
        SimulatedDirectory files = found;
        if (dice.oneIn(3)) {
            repair(files, true);
            files = files.afterCrash(Disks.anyCrash(files, dice));
            quarantine = quarantine.afterCrash(CrashState.syncedOnly());
        }
        repair(files, false);
        run.ledger.make(
                Check.REPAIR_REPORT,
                () -> assertEquals(
                        2L * earlier.size(),
                        Collections.frequency(Disks.contents(quarantine).values(), ByteBuffer.wrap(EARLIER)),
                        "files of an earlier repair"));
        return files.afterCrash(dice.of(CrashState.syncedOnly(), CrashState.everything()));
    }

    private void repair(SimulatedDirectory files, boolean crashes) {
        ProcessDirectory process = run.host.access(files);
        try {
            SimulatedRepair.run(process, run.host.access(quarantine), backups, plan -> {
                plans.add(plan);
                run.repairs.record(plan);
                if (crashes) {
                    process.dieSoon(dice, 120);
                }
            });
        } catch (IOException | StoreIOException e) {
            run.ledger.failed(Check.NO_EXCEPTION, process.isDead() ? "a killed process" : null, "a repair", e);
        }
        run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), process.held(), "after a repair"));
    }

    /** Deletes the keys whose blobs are lost, as the command does, and returns the version of each key. */
    private long[] open(SimulatedDirectory repaired) {
        long[] found = new long[side.versions.length];
        try (Stave store = side.open(repaired)) {
            for (KeyRecord put : plans.get(plans.size() - 1).losses().blobs()) {
                store.delete(put.key(), put.version(), WriteOptions.defaults());
            }
        }
        try (Stave store = side.open(repaired)) {
            run.ledger.make(Check.EXACT_REPAIR, () -> {
                Arrays.setAll(found, key -> read(store, key));
                long last = damaged.all().mapToLong(Stored::sequence).max().orElse(0);
                boolean cut = damaged.lost.keySet().stream().anyMatch(damaged::mayBeCut);
                assertTrue(store.put(new byte[] {1}, new byte[1]) > last, "a version is used again");
                assertTrue(
                        cut
                                || spares
                                || plans.size() > 1
                                || store.health().problems().isEmpty(),
                        store.health()::describe);
            });
        }
        return found;
    }

    private long read(Stave store, int key) {
        try {
            return side.read(store, key);
        } catch (CorruptionException e) {
            // A write that the open has cut off may have replaced a blob.
            assertTrue(Faults.isMissingBlob(e) && !store.recoveryReport().cuts().isEmpty(), e::toString);
            store.delete(side.keys.key(key));
            return 0;
        }
    }

    // ---- the result

    private boolean isGone(Stored record) {
        return damaged.isLost(record) && !supplied.contains(record.sequence());
    }

    private ExpectedRepair expected(Predicate<Stored> isGone) {
        return new ExpectedRepair(damaged, side.versions.length, isGone, suppliedBlobs);
    }

    private void compare(long[] found, ExpectedRepair expected) {
        for (String segment : damaged.lost.keySet()) {
            if (damaged.mayBeCut(segment) && !isCertified(segment)) {
                Set<Stored> cut = cutOff(segment);
                Predicate<Stored> isCut = record -> cut.contains(record) && !supplied.contains(record.sequence());
                ExpectedRepair shorter = expected(isCut.or(this::isGone));
                List<Integer> wrong = differences(found, shorter);
                if (wrong.isEmpty()) {
                    return;
                }
                run.log("if the log is cut in " + segment + ", " + describe(wrong.get(0), found, shorter));
            }
        }
        for (int key : differences(found, expected)) {
            throw new AssertionError(describe(key, found, expected));
        }
    }

    private String describe(int key, long[] found, ExpectedRepair expected) {
        return "key " + key + " has version " + found[key] + ", expected " + expected.versions[key] + ". Its records: "
                + damaged.all()
                        .filter(record -> record.appliesTo(key))
                        .map(record -> record.kind() + " " + record.sequence() + " in " + record.file()
                                + (damaged.isLost(record) ? " (lost)" : ""))
                        .toList();
    }

    private List<Integer> differences(long[] found, ExpectedRepair expected) {
        return IntStream.range(0, found.length)
                .filter(key -> found[key] != expected.versions[key] && !isPermitted(key, found[key], expected))
                .boxed()
                .toList();
    }

    private boolean isPermitted(int key, long version, ExpectedRepair expected) {
        boolean hasLostRecord = damaged.allLost()
                .anyMatch(lost -> isGone(lost)
                        && lost.appliesTo(key)
                        && (offered.contains(lost.sequence()) || lost.kind() == RecordKind.DROP));
        if (hasLostRecord && (version == 0 || version == side.versions[key] || version > expected.versions[key])) {
            return true; // another file has had that record
        }
        if (side.drops && damaged.lostManifest && version == 0 && expected.versions[key] != side.versions[key]) {
            return true; // MERGED may list a drop that hides the older value
        }
        boolean isLost = damaged.allLost().anyMatch(lost -> isGone(lost) && lost.appliesTo(key));
        if (version == 0
                && isLost
                && offeredDeletes.stream()
                        .anyMatch(delete -> delete.appliesTo(key) && delete.sequence() > expected.versions[key])) {
            return true; // another file has had a delete between the older value and the lost one
        }
        Drops listed = Drops.of(damaged.manifest.unfinishedDrops(), 0);
        if (version == 0 && listed.hide(KeyBytes.of(side.keys.key(key)), expected.versions[key])) {
            return true; // the MANIFEST may still list a drop whose record has been merged away
        }
        if (!backups.isEmpty() && offersDiverged() && expected.isLost(key) && version == side.versions[key]) {
            return true;
        }
        boolean mayBeMerged = plans.stream()
                .anyMatch(plan -> plan.rebuild() != null
                        && plan.rebuild().warnings().toString().contains(Rebuild.MAY_BE_MERGED));
        // Such a segment may have a deleted value, or one between the older value and the lost one.
        boolean fromMerged = expected.versions[key] == 0 || (isLost && version > expected.versions[key]);
        return (mayBeMerged && fromMerged && offered.contains(version))
                || plans.stream()
                        .flatMap(plan -> plan.unconfirmed().stream())
                        .anyMatch(put -> put.version() == version && !expected.isNewerThan(key, version));
    }

    /** Whether an intact sync marker shows that the damaged bytes were durable. */
    private boolean isCertified(String segment) {
        int end = damaged.lost.get(segment).stream().mapToInt(Stored::end).max().orElse(0);
        ByteBuffer content = SegmentRecord.content(side.files, segment);
        return !damaged.lostHeaders.contains(segment)
                && damaged.segments.get(segment).stream()
                        .anyMatch(marker -> marker.kind() == RecordKind.SYNC_MARKER
                                && !damaged.isLost(marker)
                                && RecordFormat.sequence(
                                                content, marker.record().offset())
                                        >= end);
    }

    /** The records from the damaged batch to the end of the log. */
    private Set<Stored> cutOff(String segment) {
        List<Stored> records = damaged.segments.get(segment);
        List<Stored> lost = damaged.lost.get(segment);
        int first = lost.isEmpty() ? 0 : records.indexOf(lost.get(0));
        while (first > 0 && records.get(first - 1).record().continues()) {
            first--;
        }
        Set<Stored> cut = new HashSet<>(records.subList(first, records.size()));
        damaged.segments.tailMap(segment, false).forEach((later, itsRecords) -> {
            if (damaged.mayBeCut(later) && Disks.header(side.files, later).baseSequence() > 0) {
                cut.addAll(itsRecords);
            }
        });
        return cut;
    }
}
