package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.OldHints;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.Generation;
import io.stave.engine.repair.KeyRecord;
import io.stave.engine.repair.Rebuild;
import io.stave.engine.repair.RepairPlan;
import io.stave.engine.repair.SimulatedRepair;
import io.stave.simulation.Observation.Found;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Damages and deletes files. A cache may go without a trace, and any other loss must be reported by the repair. */
final class Repairs {

    private static final List<String> CACHES =
            List.of(".hint", ".table", "SUMMARY", "BACKLOG", "STATS", "MERGED", "SCRUB");

    private static final Options MANUAL = Configuration.plainOptions().mergePolicy(MergePolicy.manual());

    private final Simulation run;
    private final Set<String> damagedCaches = new HashSet<>();
    private final Set<Value> revived = new HashSet<>();
    private boolean lostCaches;

    /** How many repairs have rebuilt a MANIFEST. */
    int rebuilds;

    /** A repair leaves a segment alone that the MANIFEST does not list, so a later one may still find its damage. */
    final Set<String> injuredSegments = new HashSet<>();

    Repairs(Simulation run) {
        this.run = run;
    }

    /** Between a close and an open, deletes or damages files on which no content may depend. */
    void loseCaches(Dice dice) {
        run.promises.countsAgree(dice);
        run.host.heal();
        run.host.close(dice);
        SimulatedDirectory disk = run.host.disk();
        run.reader.close();
        run.reports.image(run.host.copy(), Set.of());
        lostCaches = true;
        List<String> present = CACHES.stream()
                .filter(kind -> !Disks.list(disk, kind).isEmpty())
                .toList();
        for (int i = present.isEmpty() ? 0 : dice.upTo(3); i > 0; i--) {
            String kind = dice.among(present);
            List<String> names = Disks.list(disk, kind);
            if (dice.oneIn(2)) {
                run.log("delete *" + kind);
                names.forEach(name -> Disks.delete(disk, name));
            } else if (kind.equals(".hint") && run.host.faults.shortage() == null && dice.oneIn(2)) {
                names.stream().filter(name -> dice.oneIn(2)).forEach(name -> downgrade(disk, name));
            } else if (!names.isEmpty()) {
                String name = dice.among(names);
                damagedCaches.add(name);
                flip(disk, name, dice);
            }
        }
        run.host.open(dice);
        run.check(store -> run.reads.all("read all", store));
        run.promises.countsAgree(dice);
    }

    /** In an open store. Scans and merges must then read its segment. */
    void damageHint(Dice dice) {
        run.host.heal();
        SimulatedDirectory disk = run.host.disk();
        List<String> hints = Disks.list(disk, ".hint");
        if (!hints.isEmpty()) {
            String name = dice.among(hints);
            lostCaches = true;
            damagedCaches.add(name);
            flip(disk, name, dice);
            dice.of(Operation.READ_ALL, Operation.MERGE, Operation.MERGE_SOME, Operation.DROP)
                    .run(run, dice);
        }
    }

    /** An operator deletes the segment that is being written. The store must have restored it a few seconds later. */
    void deleteActiveSegment(Dice dice) {
        run.promises.endFaultsAndViews(dice);
        if (run.host.faults.hindrance() != null || run.configuration.windows()) {
            return;
        }
        run.reader.close();
        Operation.PUT.run(run, dice);
        // An earlier segment, or one with a hint, may be in the middle of its seal.
        run.store().stats().segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.ACTIVE)
                .filter(segment -> segment.maxVersion() >= run.history.lastVersion())
                .max(Comparator.comparingLong(SegmentStats::maxVersion))
                .filter(segment -> Disks.list(run.host.disk(), "").stream()
                        .noneMatch(name -> name.startsWith(HintFile.name(segment.id()))))
                .ifPresent(segment -> {
                    run.log("delete " + segment.fileName());
                    Disks.delete(run.host.disk(), segment.fileName());
                    run.reach(Milestone.ACTIVE_SEGMENT_DELETED);
                });
        if (dice.oneIn(2)) {
            run.idle(Duration.ofSeconds(5));
            run.host.kill();
        }
        run.host.restartWithoutFaults(dice);
        Operation.READ_ALL.run(run, dice);
    }

    /** Returns the name of the file, or nothing if there is no intact one that the MANIFEST needs. */
    String damageHintOrTable(SimulatedDirectory files, Dice dice) {
        Stream<String> hints = Disks.list(files, ManifestFile.NAME).isEmpty()
                ? Stream.empty()
                : Disks.manifest(files).segments().stream()
                        .filter(ListedSegment::isSealed)
                        .flatMap(segment -> Disks.list(files, HintFile.name(segment.id())).stream());
        List<String> names = (dice.oneIn(2) ? hints : Disks.list(files, ".table").stream())
                .filter(name -> !hasDamagedCache(name))
                .toList();
        if (names.isEmpty()) {
            return "";
        }
        String name = dice.among(names);
        lostCaches = true;
        damagedCaches.add(name);
        flip(files, name, dice);
        return name;
    }

    private void downgrade(SimulatedDirectory disk, String hint) {
        try {
            OldHints.replace(disk, hint);
            run.log("rewrite " + hint + " in the first format");
        } catch (IOException | BadHintException e) {
            Disks.delete(disk, hint); // it was damaged
        }
    }

    /** Whether a cache with this name was ever damaged, which a checkpoint need not notice. */
    boolean hasDamagedCache(String name) {
        return damagedCaches.contains(name);
    }

    boolean hasLostCaches() {
        return lostCaches;
    }

    /** Prefers the ends, where headers and the newest records are. */
    void flip(SimulatedDirectory disk, String name, Dice dice) {
        int length = Disks.read(disk, name).length;
        if (length > 0) {
            int offset = dice.of(dice.below(length), length - dice.upTo(length), dice.upTo(length) - 1);
            run.log("flip byte " + offset + " of " + name);
            disk.flip(name, offset);
        }
    }

    /** Makes all writes durable, and may let the store seal what it can. Returns false if it has failed. */
    boolean quiesce(boolean waits) {
        run.host.heal();
        run.backups.awaitAll();
        run.promises.makeDurable();
        if (waits) {
            run.idle(Duration.ofSeconds(1));
        }
        return !run.host.needsRestart();
    }

    /** Damages the data or the MANIFEST, repairs the store, and continues with what is left. */
    void damageAndRepair(Dice dice) {
        if (dice.oneIn(4)) {
            run.generations.create(dice);
        }
        damageAndRepair(dice, !run.generations.isEmpty() && !dice.oneIn(4));
    }

    void damageAndRepair(Dice dice, boolean hasBackups) {
        boolean scheduled = dice.oneIn(2);
        byte[] earlierManifest = Disks.read(run.host.copy(), ManifestFile.NAME);
        if (scheduled) {
            run.backups.checkpoint(dice);
        }
        if (dice.oneIn(2)) {
            dice.among(Operation.LEAVE_WORK).run(run, dice);
        }
        if (!quiesce(dice.oneIn(4))) {
            return;
        }
        if (dice.oneIn(3)) {
            run.host.kill();
        }
        run.host.close(dice);
        SimulatedDirectory damaged = run.host.copy();
        StoreId before = Disks.manifest(damaged).storeId();
        Injury injury = new Injury(run, damaged, dice);
        if (injury.isEmpty() && !injury.hasLostManifest() && dice.oneIn(2)) {
            injury.putBackManifest(earlierManifest);
        }
        // Without its MANIFEST, a store that was rolled back looks like one that has lost its newest segments.
        boolean mends = hasBackups
                && (run.generations.knowsStore() || !(injury.hasLostManifest() || injury.hasStaleManifest()));
        Iterable<Generation> backups = mends ? run.generations.all() : List.of();
        List<RepairPlan> plans = new ArrayList<>();
        if (dice.oneIn(2)) {
            openDamaged(damaged.afterCrash(CrashState.everything()), injury);
        }
        if (!injury.isEmpty() && !injury.hasLostManifest() && dice.oneIn(2)) {
            run.backups.supplyMergedSegments(damaged, injury);
        }
        SimulatedDirectory original = damaged.afterCrash(CrashState.everything());
        SimulatedDirectory quarantine = new SimulatedDirectory();
        if (dice.oneIn(3)) {
            quarantine.refuseLinks();
        }
        RepairReport report = new RepairReport(run);
        if (dice.oneIn(3)) {
            report.namesInjury(report.dryRun(damaged), injury);
        }
        SimulatedDirectory files =
                dice.oneIn(3) ? crashWhileRepairing(damaged, quarantine, backups, plans, dice) : damaged;
        RepairPlan plan = repair(files, quarantine, backups);
        plans.add(plan);
        if (!mends) {
            report.namesInjury(plans.get(0), injury);
            report.locatesInjury(plans.get(0), injury, original);
        }
        if (dice.oneIn(2)) {
            report.isComplete(original, files, quarantine.afterCrash(CrashState.syncedOnly()));
        }
        Value[] state = finish(files, plans, injury);
        if (mends) {
            run.generations.checkMended(state, injury);
        } else if (plans.size() == 1 && dice.oneIn(4) && run.mayUseRealFiles()) {
            Operator.repeatRepair(run, original, plan, state, dice);
        }
        for (Damage damage : plan.losses().keys() > 0 && plans.size() == 1 ? plan.damages() : List.<Damage>of()) {
            if (injury.touches(damage.file())
                    && damage.records() != null
                    && !damage.records().isEmpty()) {
                run.ledger.make(Check.STRAY_FILE, () -> putBack(files, damage.file(), injury));
            }
        }
        addExpired(files, state);
        // A stale MANIFEST whose last segments are gone is a rollback. And only its MANIFEST named a restored store
        // that had written nothing.
        boolean rolledBack = injury.hasStaleManifest()
                && plans.get(0).rebuild() == null
                && !plans.get(0).damages().isEmpty();
        if (rolledBack || !before.equals(Disks.manifest(files).storeId())) {
            run.backups.chooseNewDirectory();
        } else {
            run.backups.repaired(state);
        }
        run.history.restart(state);
        run.host.makeRoomFor(files);
        run.host.replaceDisk(files);
        run.host.open(dice);
        if (scheduled) {
            run.backups.checkpoint(dice);
        }
    }

    /** Deletes the keys whose blobs are lost, as the command does, and returns the new state. */
    Value[] finish(SimulatedDirectory files, List<RepairPlan> plans, Injury injury) {
        try (Stave repaired = Engine.open(run.host.access(files), MANUAL, run.host.settings())) {
            for (KeyRecord put : plans.get(plans.size() - 1).losses().blobs()) {
                repaired.delete(put.key(), put.version(), WriteOptions.defaults());
            }
            return compare(repaired, plans, injury);
        }
    }

    /** The operator starts the application first. */
    void openDamaged(SimulatedDirectory files, Injury injury) {
        SimulatedDirectory before = files.afterCrash(CrashState.everything());
        ProcessDirectory process = run.host.access(files);
        run.ledger.make(Check.DAMAGED_OPEN, () -> {
            try (Stave store = Engine.open(process, MANUAL.createIfMissing(false), run.host.settings())) {
                for (int key = 0; key < run.keys.count(); key++) {
                    readDamaged(store, key, injury);
                }
            } catch (CorruptionException | StoreIOException | StoreFailedException e) {
                run.log("refused: " + e.getMessage());
                assertTrue(
                        injury.hasLostManifest() || injury.hasStaleManifest() || !injury.isEmpty(),
                        () -> "an intact store is refused: " + e);
                for (String name : Disks.list(before, ".seg")) {
                    assertTrue(
                            !injury.touches(name) || Arrays.equals(Disks.read(before, name), Disks.read(files, name)),
                            name);
                }
            }
        });
        run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), process.held(), "after an open of damaged files"));
    }

    private void readDamaged(Stave store, int key, Injury injury) {
        long from = run.millis();
        try {
            Observation seen = run.reads.get(store, key);
            Window expected = Window.of(run.history.current(), from, run.millis());
            if (!seen.fits(expected) && (store.recoveryReport().cuts().isEmpty() || !injury.follows(key))) {
                seen.check(expected);
            }
        } catch (CorruptionException e) {
            assertTrue(
                    injury.blocksTable(e.file())
                            || injury.held(key)
                            || injury.follows(key)
                            || run.host.faults.lapsedBlob(e) != null,
                    () -> "key " + key + " is intact: " + e);
        }
    }

    /** An older value that is back may have expired, and then shows only once the clock is set back. */
    void addExpired(SimulatedDirectory files, Value[] state) {
        if (run.configuration.expiringPercent() == 0) {
            return;
        }
        try (ReadOnlyStave copy = run.host.openBeforeAnyExpiry(files)) {
            for (int key = 0; key < state.length; key++) {
                try {
                    Entry entry = copy.getEntry(run.keys.key(key));
                    if (entry != null && Value.of(entry).isExpiredAt(run.millis())) {
                        assertTrue(run.workload.wasWritten(key, entry.value()), "a value that was never written");
                        state[key] = Value.of(entry);
                    }
                } catch (StoreIOException e) {
                    assertTrue(Faults.isMissingBlob(e), e::toString);
                }
            }
        }
    }

    /** The operator finds the intact segment after the repair, and copies it into the store. */
    private void putBack(SimulatedDirectory repaired, String segment, Injury injury) {
        SimulatedDirectory files = repaired.afterCrash(CrashState.everything());
        run.log("put " + segment + " back");
        files.damage(segment, injury.originals.get(segment));
        try (Stave store = Engine.open(run.host.access(files), MANUAL, run.host.settings())) {
            store.merge();
            String health = run.lie.apply(store).health().describe();
            assertTrue(health.contains(segment), () -> segment + " is not reported: " + health);
        }
        assertArrayEquals(injury.originals.get(segment), Disks.read(files, segment));
    }

    /** Returns the files that a power cut leaves. The repair has announced its plan before it changes any. */
    private SimulatedDirectory crashWhileRepairing(
            SimulatedDirectory files,
            SimulatedDirectory quarantine,
            Iterable<Generation> backups,
            List<RepairPlan> announced,
            Dice dice) {
        ProcessDirectory process = run.host.access(files);
        int calls = dice.upTo(150);
        run.log("repair, with a power cut after " + calls + " calls");
        try {
            SimulatedRepair.run(process, run.host.access(quarantine), backups, plan -> {
                announced.add(plan);
                process.dieAfter(calls);
            });
        } catch (IOException | StoreIOException e) {
            assertTrue(process.isDead(), e::toString);
        }
        return files.afterCrash(CrashState.random(dice.seed()));
    }

    private RepairPlan repair(SimulatedDirectory files, SimulatedDirectory quarantine, Iterable<Generation> backups) {
        ProcessDirectory process = run.host.access(files);
        try {
            RepairPlan plan = SimulatedRepair.run(process, run.host.access(quarantine), backups, announced -> {});
            run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), process.held(), "after a repair"));
            record(plan);
            return plan;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void record(RepairPlan plan) {
        run.log("repair: "
                + plan.damages().stream()
                        .map(damage -> damage.file() + " " + damage.reason())
                        .toList() + ", " + plan.losses().keys() + " keys lost"
                + (plan.rebuild() == null
                        ? ""
                        : ", rebuilt: " + plan.rebuild().leftovers()
                                + plan.rebuild().warnings()));
        plan.copies().forEach(copy -> run.log(copy.file() + " is from " + copy.generation()));
        run.reach(Milestone.REPAIRED);
        run.reachIf(!plan.copies().isEmpty(), Milestone.FILE_FROM_BACKUP);
        run.reachIf(plan.damages().stream().anyMatch(damage -> damage.backup() != null), Milestone.RECORD_FROM_BACKUP);
        run.reachIf(plan.rebuild() != null, Milestone.MANIFEST_REBUILT);
        rebuilds += plan.rebuild() == null ? 0 : 1;
        run.reachIf(plan.losses().keys() > 0, Milestone.REPAIR_LOST_KEYS);
    }

    /** Returns the new state. The injury must explain each difference from the model, and the plans must report it. */
    Value[] compare(Stave repaired, List<RepairPlan> plans, Injury injury) {
        Set<Integer> named = plans.stream().flatMap(this::namedKeys).collect(Collectors.toSet());
        // The open truncates damage after the last sync marker.
        boolean cut = !repaired.recoveryReport().cuts().isEmpty()
                || plans.stream().flatMap(plan -> plan.damages().stream()).anyMatch(damage -> damage.cut() != null);
        boolean unnamed = plans.stream().anyMatch(Repairs::hasUnnamedLoss);
        boolean dropsLost =
                plans.stream().anyMatch(plan -> !plan.mayHaveHeldDrops().isEmpty());
        Value[] state = run.history.current().clone();
        int changed = 0;
        for (int key = 0; key < state.length; key++) {
            long from = run.millis();
            Entry entry;
            try {
                entry = repaired.getEntry(run.keys.key(key));
            } catch (CorruptionException e) {
                // A truncated write may have replaced a blob, whose record is back without it.
                if (!cut || !injury.follows(key) || !Faults.isMissingBlob(e)) {
                    run.host.excuse(e);
                }
                repaired.delete(run.keys.key(key));
                state[key] = null;
                changed++;
                continue;
            }
            Observation seen = new Observation("after a repair");
            seen.key(key, Found.of(entry));
            Window before = Window.of(run.history.current(), from, run.millis());
            if (seen.fits(before)) {
                run.ledger.make(Check.REPAIR, () -> {});
                changed += entry == null && state[key] != null ? 1 : 0;
                continue;
            }
            boolean reported = unnamed || named.contains(key) || (entry != null && dropsLost);
            String fault = reported && injury.held(key)
                    ? "a damaged record"
                    : cut && injury.follows(key)
                            ? "a damaged end of the log"
                            : whyInDoubt(key, injury.held(key), entry, plans);
            run.ledger.failed(
                    Check.REPAIR,
                    fault,
                    "key " + key + " is " + Found.of(entry) + ", expected " + before.describe(key),
                    null);
            assertTrue(entry == null || run.workload.wasWritten(key, entry.value()), "a value that was never written");
            changed++;
            state[key] = entry == null ? null : Value.of(entry);
            if (entry != null) {
                revived.add(state[key]);
            }
        }
        // A key whose tombstone or drop is lost too seems to have had a value.
        Stream<Integer> withoutProof = Stream.concat(plans.get(0).losses().blobs().stream(), undecided(plans.get(0)))
                .map(put -> run.keys.indexOf(put.key()));
        Stream<Integer> withoutTombstone = plans.get(0).damages().stream()
                .filter(damage -> damage.records() == null && !damage.lost().isEmpty())
                .flatMap(damage -> named.stream().filter(key -> injury.hadTombstone(damage.file(), key)));
        long deleted = (dropsLost || cut ? named.stream() : Stream.concat(withoutProof, withoutTombstone))
                .filter(key -> run.history.current()[key] == null)
                .count();
        assertTrue(plans.get(0).losses().keys() <= changed + deleted, "intact keys are reported as lost");
        return state;
    }

    private static Stream<KeyRecord> undecided(RepairPlan plan) {
        return plan.rebuild() == null ? Stream.empty() : plan.rebuild().undecided().stream();
    }

    private static boolean hasSupplier(RepairPlan plan) {
        return plan.damages().stream().anyMatch(damage -> damage.reason().contains("replace lost ones"));
    }

    private static boolean hasUnnamedLoss(RepairPlan plan) {
        return (plan.rebuild() != null && plan.rebuild().missingSegments() > 0)
                || plan.damages().stream()
                        .anyMatch(damage ->
                                damage.records() == null && !damage.lost().isEmpty());
    }

    /**
     * Without the list of segments, a repair cannot always tell the leftovers of a merge from the store. And a supplier
     * may have the tombstone of a value that an earlier repair has brought back.
     */
    private @Nullable String whyInDoubt(int key, boolean wasHeld, @Nullable Entry entry, List<RepairPlan> plans) {
        for (RepairPlan plan : plans) {
            if (entry == null && revived.contains(run.history.current()[key]) && hasSupplier(plan)) {
                return "a value that an earlier repair has brought back";
            }
            Stream<KeyRecord> doubtful = entry != null ? plan.unconfirmed().stream() : undecided(plan);
            boolean warned =
                    plan.rebuild() != null && !plan.rebuild().unreadable().isEmpty();
            boolean mayBeMerged = entry != null
                    && plan.rebuild() != null
                    && lostCaches
                    && plan.rebuild().warnings().stream().anyMatch(text -> text.startsWith(Rebuild.MAY_BE_MERGED));
            if ((warned && (entry != null || wasHeld))
                    || mayBeMerged
                    || doubtful.anyMatch(record -> run.keys.indexOf(record.key()) == key)) {
                return "a lost list of segments";
            }
        }
        return null;
    }

    private Stream<Integer> namedKeys(RepairPlan plan) {
        Stream<byte[]> lost = plan.damages().stream()
                .flatMap(damage -> damage.records() == null ? Stream.empty() : damage.records().stream())
                .map(Damage.LostRecord::key);
        Stream<byte[]> doubtful = Stream.of(
                        plan.unconfirmed(),
                        plan.losses().blobs(),
                        undecided(plan).toList())
                .flatMap(List::stream)
                .map(KeyRecord::key);
        return Stream.concat(lost, doubtful).map(run.keys::indexOf);
    }
}
