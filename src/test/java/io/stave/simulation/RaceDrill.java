package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Snapshot;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.repair.Damage;
import io.stave.engine.repair.RepairPlan;
import io.stave.simulation.DamagedFiles.Stored;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/** The writer changes the files at the worst moment for another process, which takes a backup or plans a repair. */
final class RaceDrill {

    private static final int KEYS = 30;
    private static final Duration SETTLE = Duration.ofSeconds(3);

    private final Simulation run;
    private final Dice dice;
    private final SideStore side;
    private final ProcessDirectory other;

    private RaceDrill(Simulation run, Dice dice, SideStore side) {
        this.run = run;
        this.dice = dice;
        this.side = side;
        this.other = run.host.access(side.files);
    }

    static void run(Simulation run, Dice dice) {
        try (SideStore side = new SideStore(run, dice, KEYS)) {
            RaceDrill drill = new RaceDrill(run, dice, side);
            side.open();
            side.putAll(300);
            side.seal();
            run.ledger.make(
                    Check.GENERATION,
                    run.inTurn(
                            dice,
                            drill::replaceBlobs,
                            drill::mergeInputs,
                            drill::finishDrop,
                            drill::mergeDuringDryRun));
        }
    }

    private void assertBackupIsCurrent() {
        side.assertHolds(BackupDrill.backUpAndRestore(run, other, new SimulatedTree()), side.versions);
    }

    private void rewriteAll() {
        IntStream.range(1, KEYS).forEach(key -> side.put(key, 300));
        side.store().merge();
        run.idle(SETTLE);
    }

    /** Each blob is gone just before it is opened, so the backup has to follow the log further. */
    private void replaceBlobs() {
        side.options = side.options.segmentLength(64 << 10);
        side.reopen();
        side.put(0, SideStore.BLOB_LENGTH);
        AtomicInteger left = new AtomicInteger(2 + dice.below(2));
        other.onOpen = name -> {
            if (name.endsWith(".blob") && left.getAndDecrement() > 0) {
                side.put(0, SideStore.BLOB_LENGTH);
                run.idle(SETTLE);
            }
        };
        assertBackupIsCurrent();
    }

    /** A listed segment is gone, so the backup starts again. */
    private void mergeInputs() {
        String input = side.newest(KEYS - 1).file();
        other.onOpen = name -> {
            if (name.equals(input) && side.files.has(input)) {
                rewriteAll();
            }
        };
        assertBackupIsCurrent();
    }

    /** The log ends a drop without tombstones, because a merge has removed puts that the backup holds (I18). */
    private void finishDrop() {
        side.settings = side.settings.withDropStepKeys(2); // a smaller drop would write tombstones
        side.reopen();
        List<Long> inputs = IntStream.range(0, KEYS)
                .mapToObj(key -> side.newest(key).segmentId())
                .distinct()
                .toList();
        try (Snapshot snapshot = side.store().snapshot()) {
            side.drop(0, KEYS - 1);
            run.idle(SETTLE);
            String log = side.records(side.files).stream()
                    .map(Stored::file)
                    .max(String::compareTo)
                    .orElseThrow();
            AtomicBoolean merged = new AtomicBoolean();
            other.onOpen = name -> {
                if (name.equals(log) && !merged.getAndSet(true)) {
                    snapshot.close();
                    side.store().merge(inputs);
                    run.idle(SETTLE);
                }
            };
            assertBackupIsCurrent();
            assertTrue(merged.get());
            assertEquals(0, side.stats().unfinishedDrops());
            assertTrue(side.records(side.files).stream().noneMatch(record -> record.kind() == RecordKind.TOMBSTONE));
        }
    }

    /** Every inspection misses the segments that it expects. Only real damage is reported. */
    private void mergeDuringDryRun() {
        boolean damaged = run.either(dice);
        Stored victim = side.newest(0);
        if (damaged) {
            victim.damageIn(side.files);
        }
        AtomicBoolean listed = new AtomicBoolean();
        other.onOpen = name -> {
            if (name.equals("MANIFEST")) {
                listed.set(true);
            } else if (name.endsWith(".hint") && listed.getAndSet(false)) {
                rewriteAll();
            }
        };
        RepairPlan plan = new Repairer(run, side).dryRun(other);
        assertEquals(
                damaged ? List.of(victim.file()) : List.of(),
                plan.damages().stream().map(Damage::file).toList());
        assertEquals(
                damaged ? Set.of(victim.sequence()) : Set.of(), plan.losses().versions());
        assertEquals(List.of(), plan.unconfirmed());
    }
}
