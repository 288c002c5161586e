package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.StaveException;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A bad day: a value that has been backed up is damaged or lost, while writes, merges, restarts and the scheduled
 * checkpoint go on. The checkpoint must keep its intact copy (I20). Once the key is overwritten, the damage must block
 * nothing (I23).
 */
final class LastingDamage {

    private static final List<Operation> WORK = List.of(
            Operation.PUT, Operation.LOAD, Operation.DELETE, Operation.MERGE_SOME, Operation.READ, Operation.REOPEN);

    final SimulatedDirectory backup = new SimulatedDirectory();

    private final Simulation run;
    private final Dice dice;
    private final int key;
    private @Nullable Value value;
    private String file = "";

    LastingDamage(Simulation run, Dice dice) {
        this.run = run;
        this.dice = dice;
        this.key = run.workload.key(dice);
    }

    void run() {
        run.promises.endFaultsAndViews(dice);
        if (run.host.faults.disturbance() != null) {
            run.host.restart(dice);
            run.host.heal();
        }
        String obstacle = run.host.faults.hindrance() == null ? backUpAndDamage() : run.host.faults.hindrance();
        if (obstacle != null) {
            run.ledger.skip(Check.LAST_COPY, obstacle);
            return;
        }
        if (dice.oneIn(2)) {
            awaitScrub();
        }
        for (int i = dice.upTo(6); i > 0 && run.history.current()[key] == value; i--) {
            if (dice.oneIn(2)) {
                work();
            }
            update();
        }
        if (run.history.current()[key] == value && dice.oneIn(2)) {
            read();
        }
        if (run.history.current()[key] == value && isInHealth() && dice.oneIn(2)) {
            restart();
        }
        if (run.history.current()[key] == value && dice.oneIn(3)) {
            run.promises.makeDurable();
            SimulatedDirectory copy = run.host.copy();
            if (dice.oneIn(2)) {
                Disks.delete(copy, file);
            }
            run.generations.refusesDamaged(copy, file);
        }
        DamagedRecord.overwrite(run, key, dice);
        run.ledger.make(Check.DEAD_DAMAGE, this::mend);
    }

    /** Returns why it cannot, or null. */
    private @Nullable String backUpAndDamage() {
        byte[] bytes = new byte[dice.of(100, 100, run.host.options().blobThreshold() + 1)];
        new Random(dice.seed() + run.history.lastVersion()).nextBytes(bytes); // unique, and stored as it is
        Writes.make(run, dice, writes -> writes.putOne(run.workload.put(key, bytes, Value.NO_EXPIRY)));
        value = run.history.current()[key];
        run.reader.close();
        run.store().merge(); // finishes drops, whose homes are not merged, and leaves one copy of the record
        StoreInternals.checkpoint(run.host.store(), run.host.access(backup), CheckpointOptions.defaults());
        if (dice.oneIn(2)) {
            Operation.PUT.run(run, dice);
            run.store().merge(); // may move the record to a file that the checkpoint lacks
        }
        run.idle(Duration.ofSeconds(5));
        SimulatedDirectory disk = run.host.disk();
        List<String> holders = Stream.concat(Disks.list(disk, ".seg").stream(), Disks.list(disk, ".blob").stream())
                .filter(name -> Disks.indexOf(disk, name, value.bytes) >= 0)
                .toList();
        if (run.history.current()[key] != value || holders.size() != 1 || !isIndexed(holders.get(0))) {
            return "a value that was replaced or has no hint";
        }
        file = holders.get(0);
        int offset = Disks.indexOf(disk, file, value.bytes);
        if (file.endsWith(".seg")
                && SegmentRecord.list(run.keys, disk, file).stream()
                        .anyMatch(record -> record.kind() == RecordKind.DICTIONARY
                                && record.offset() < offset
                                && offset < record.offset() + record.length())) {
            return "a value that is part of a dictionary";
        }
        run.host.faults.damagedUntilFurtherNotice(file);
        run.hardware.linked(backup, file, null); // a link would share the damage
        if (file.endsWith(".blob") && dice.oneIn(2)) {
            run.log("delete " + file + ", the value of key " + key);
            Disks.delete(disk, file);
        } else {
            run.log("flip a byte in the value of key " + key + " in " + file);
            disk.flip(file, offset + dice.below(value.bytes.length));
        }
        return null;
    }

    /** Without a hint, the store would not open. */
    private boolean isIndexed(String name) {
        String hint = name.replace(".seg", ".hint");
        return name.endsWith(".blob")
                || (!Disks.list(run.host.disk(), hint).isEmpty()
                        && !run.repairs.hasDamagedCache(hint)
                        && run.store().stats().segments().stream()
                                .anyMatch(segment -> segment.fileName().equals(name)
                                        && segment.state() == SegmentStats.State.SEALED));
    }

    /** The current pass may have missed the file, so the next has to end too. */
    private void awaitScrub() {
        Duration period = run.host.options().scrubPeriod();
        boolean soon = !period.isZero()
                && period.toMinutes() == 0
                && run.host.settings().scrub().delayNanos() == 0;
        run.ledger.makeUnless(soon ? null : "no scrub in the next minute", Check.SCRUB, () -> {
            run.idle(period.multipliedBy(2).plusSeconds(5));
            if (!isInHealth()) { // with the shortest steps, the scrub is limited to 60 KB per second
                run.idle(Duration.ofSeconds(2 * run.store().peekStats().space().diskBytes() / 60_000));
            }
            assertReported();
        });
    }

    /** Found damage is stored, so that it outlasts the process. */
    private void restart() {
        if (dice.oneIn(2)) {
            run.promises.makeDurable();
            run.idle(Duration.ofSeconds(5));
            run.host.kill();
        }
        run.host.restartWithoutFaults(dice);
        run.ledger.make(Check.DAMAGE_REPORTED, () -> assertTrue(isInHealth(), "a restart forgets " + file));
    }

    private void work() {
        Operation operation = dice.among(WORK);
        run.tolerating(() -> {
            if (operation == Operation.REOPEN) {
                run.host.restartWithoutFaults(dice);
            } else {
                operation.run(run, dice);
            }
        });
    }

    private void update() {
        CheckpointOptions options =
                CheckpointOptions.defaults().verify(dice.oneIn(2)).link(dice.oneIn(2));
        run.log("update the checkpoint, " + options);
        if (!run.tolerating(() -> StoreInternals.checkpoint(run.host.store(), run.host.access(backup), options))) {
            run.ledger.make(Check.DAMAGE_REPORTED, this::assertReported);
        }
        if (run.history.current()[key] == value) {
            run.ledger.make(Check.LAST_COPY, () -> {
                try (ReadOnlyStave copy = run.host.openReadOnly(backup.afterCrash(CrashState.syncedOnly()))) {
                    run.reads.get(copy, key).check(Window.of(run.history.current(), 0, run.millis()));
                } catch (StaveException e) {
                    throw new AssertionError("the checkpoint has lost its copy of key " + key, e);
                }
            });
        }
    }

    private void read() {
        run.ledger.make(Check.DAMAGE_REPORTED, () -> {
            long hits = run.store().peekStats().cache().hits();
            if (run.tolerating(() -> run.check(store -> run.reads.get(store, key)))) {
                assertTrue(run.store().peekStats().cache().hits() > hits, "a get finds no damage");
            } else {
                assertReported();
            }
        });
    }

    private void assertReported() {
        if (run.history.current()[key] == value) {
            Stats.Damage damage = run.store().peekStats().damage();
            assertTrue(isInHealth(), "health does not report " + file);
            assertTrue(damage.segments() + damage.blobs() > 0 && damage.found() > 0, "no metric reports " + file);
            run.reach(Milestone.DAMAGE_DETECTED);
        }
    }

    private boolean isInHealth() {
        return run.store().health().problems().stream()
                .anyMatch(problem -> problem.contains(file) && problem.contains("are damaged"));
    }

    private void mend() {
        try {
            if (isInHealth() && run.host.options().mergePolicy().isAutomatic() && dice.oneIn(2)) {
                run.idle(Duration.ofSeconds(30));
            } else if (dice.oneIn(2)) {
                run.log("merge");
                assertEquals(List.of(), run.store().merge().damagedSegments());
            } else {
                run.log("checkpoint");
                StoreInternals.checkpoint(
                        run.host.store(), run.host.access(new SimulatedDirectory()), CheckpointOptions.defaults());
            }
        } catch (StaveException e) {
            throw new AssertionError("a dead record blocks the store", e);
        }
        run.idle(Duration.ofSeconds(5));
        assertFalse(isInHealth(), "the store still reports " + file);
        assertEquals(List.of(), Disks.list(run.host.disk(), file), "the damaged file stays");
        run.reader.close(); // one that is behind still shows the damaged record
        run.host.faults.damageIsGone();
        run.reach(Milestone.DAMAGE_MENDED);
    }
}
