package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.cli.CommandResult;
import io.stave.engine.backup.Restore;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.repair.HintRebuild;
import io.stave.engine.repair.RepairPlan;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Runs the commands that copy and mend a store, on real copies of its files. They read the system clock, so runs with
 * expiry leave them out.
 */
final class Operator {

    private static final int DAMAGE_FOUND = 3;
    private static final int USES = 5;

    private interface Task {
        void run() throws IOException;
    }

    private final Simulation run;
    private final RealFiles real;
    private final Dice dice;

    private Operator(Simulation run, RealFiles real, Dice dice) {
        this.run = run;
        this.real = real;
        this.dice = dice;
    }

    static boolean suits(Configuration configuration) {
        return configuration.expiringPercent() == 0 && configuration.keys() <= 200;
    }

    /** Takes a checkpoint of the store, and then restores it, salvages it, or repairs the store from it. */
    static void useCheckpoint(Simulation run, Dice dice) {
        useCheckpoint(run, dice.below(USES), dice);
    }

    /** The same for a store that has just been filled, with each use in turn. */
    static void drill(Simulation run, Dice dice) {
        IntStream.range(0, 10).forEach(i -> Operation.PUT.run(run, dice));
        useCheckpoint(run, run.inTurn(USES, dice), dice);
    }

    private static void useCheckpoint(Simulation run, int use, Dice dice) {
        if (!run.mayUseRealFiles() || !run.repairs.quiesce(false)) {
            return;
        }
        run.log("stave checkpoint, restore, repair and hint rebuild");
        SimulatedDirectory files = run.host.copy();
        Dice own = dice.split();
        RealFiles.use(real -> {
            Operator operator = new Operator(run, real, own);
            operator.check(() -> operator.useCheckpoint(real.copyOf(files, "store"), use));
        });
    }

    /** The command must do to real files what the simulated repair has done. */
    static void repeatRepair(Simulation run, SimulatedDirectory damaged, RepairPlan plan, Value[] repaired, Dice dice) {
        run.log("stave repair");
        Dice own = dice.split();
        RealFiles.use(real -> {
            Operator operator = new Operator(run, real, own);
            operator.check(() -> operator.repeatRepair(real.copyOf(damaged, "store"), plan, repaired));
        });
    }

    private void check(Task task) {
        run.ledger.make(Check.COMMANDS, () -> {
            try {
                task.run();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }

    private void repeatRepair(Path store, RepairPlan plan, Value[] repaired) throws IOException {
        List<Path> before = list(store, "");
        stave(plan.isEmpty() ? 0 : DAMAGE_FOUND, "repair", "--dry-run", store);
        if (plan.hasLosses() || plan.rebuild() != null) {
            stave(DAMAGE_FOUND, "repair", "--no-loss", store);
        }
        if (plan.hasLosses()) {
            try (Stave other = Stave.open(real.path("other"))) {
                other.put(run.keys.key(0), new byte[1]);
                other.checkpoint(real.path("foreign"));
            }
            CommandResult refusal = CommandResult.of("repair", "--from", real.path("foreign"), store);
            assertTrue(refusal.code() != 0 && refusal.err().contains("another store"), refusal::toString);
        }
        assertTrue(list(store, "").containsAll(before), "a refused repair has deleted files");
        String report = stave(0, "repair", "--json", store);
        assertTrue(report.matches("(?s).*\"lostKeys\" *: *" + plan.losses().keys() + "\\b.*"), report);
        stave(0, "repair", "--dry-run", store);
        // The record of a blob that a truncated write had replaced is back without its file.
        compare(store, repaired, key -> repaired[key] != null || run.history.current()[key] == null);
    }

    private void useCheckpoint(Path store, int use) throws IOException {
        Path checkpoint = real.path("checkpoint");
        try (Stave writer = Stave.open(store)) {
            writer.checkpoint(checkpoint, CheckpointOptions.defaults().link(false));
        }
        switch (use) {
            case 0 -> restore(checkpoint);
            case 1 -> salvage(checkpoint);
            case 2 -> repairFrom(checkpoint, store);
            case 3 -> repairFromPreserved(checkpoint, store);
            default -> rebuildHints(store);
        }
    }

    private void restore(Path checkpoint) throws IOException {
        boolean links = dice.oneIn(2);
        CheckpointReport second = Restore.asCheckpoint(checkpoint, real.path("second"), links);
        assertEquals(0, links ? second.copied() : second.linked());
        Path restored = real.path("restored");
        stave(0, "restore", second.directory(), restored);
        assertFalse(Files.exists(restored.resolve("CHECKPOINT")));
        assertTrue(CommandResult.of("restore", checkpoint, restored).code() != 0, "a restore over a store");
        stave(0, "verify", restored);
        compare(restored, run.history.current(), key -> true);
        Files.move(checkpoint.resolve("MANIFEST"), checkpoint.resolve("CHECKPOINT.tmp"));
        CommandResult refusal = CommandResult.of("restore", checkpoint, real.path("third"));
        String reason = list(checkpoint, ".seg").isEmpty() ? "is not a store" : "was interrupted";
        assertTrue(refusal.err().contains(reason), refusal::toString);
    }

    private void salvage(Path checkpoint) throws IOException {
        int key = damageValue(checkpoint);
        if (key >= 0) {
            Path restored = real.path("restored");
            stave(DAMAGE_FOUND, "restore", checkpoint, restored);
            stave(DAMAGE_FOUND, "restore", "--salvage", checkpoint, restored);
            stave(0, "verify", restored);
            compare(restored, run.history.current(), other -> other != key);
        }
    }

    private void repairFrom(Path checkpoint, Path store) throws IOException {
        if (damageValue(store) >= 0) {
            stave(DAMAGE_FOUND, "verify", store);
            if (dice.oneIn(2)) {
                Files.delete(store.resolve("MANIFEST"));
            }
            stave(0, "repair", "--from", checkpoint, store);
            stave(0, "verify", store);
            compare(store, run.history.current(), key -> true);
        }
    }

    /** Only a checkpoint that an update has preserved still has the segments. */
    private void repairFromPreserved(Path checkpoint, Path store) throws IOException {
        Restore.asCheckpoint(checkpoint, real.path("preserved"), false);
        Files.move(real.path("preserved"), checkpoint.resolve("before-repair-1"));
        for (Path segment : list(checkpoint, ".seg")) {
            Files.delete(segment);
        }
        repairFrom(checkpoint, store);
    }

    private void rebuildHints(Path store) throws IOException {
        List<Path> hints = list(store, ".hint");
        if (hints.isEmpty()) {
            return;
        }
        Path hint = dice.among(hints);
        Files.write(hint, new byte[dice.upTo(200)]);
        stave(DAMAGE_FOUND, "hint", "verify", store);
        try (HintRebuild rebuild = HintRebuild.open(store)) {
            assertThrows(IllegalArgumentException.class, () -> rebuild.rebuild(Integer.MAX_VALUE));
            stave(4, "hint", "rebuild", store);
        }
        stave(0, "hint", "rebuild", store);
        stave(0, "hint", "verify", store);
        compare(store, run.history.current(), key -> true);
    }

    /** Flips a bit in the record of a live value, and returns its key, or -1 if there is none. */
    private int damageValue(Path directory) throws IOException {
        SimulatedDirectory files = new SimulatedDirectory();
        for (Path segment : list(directory, ".seg")) {
            byte[] content = Files.readAllBytes(segment);
            files.damage("segment", content);
            for (SegmentRecord record : SegmentRecord.list(run.keys, files, "segment")) {
                if (record.kind().scope() == RecordKind.Scope.KEY && isLive(record) && dice.oneIn(3)) {
                    content[record.offset() + dice.below(record.length())] ^= 1;
                    Files.write(segment, content);
                    return record.first();
                }
            }
        }
        return -1;
    }

    private boolean isLive(SegmentRecord record) {
        Value value = record.hasKeys() ? run.history.current()[record.first()] : null;
        return value != null && value.minVersion == record.sequence() && value.maxVersion == record.sequence();
    }

    private void compare(Path store, Value[] state, IntPredicate keys) {
        try (ReadOnlyStave copy = Stave.openReadOnly(store)) {
            IntStream.range(0, state.length)
                    .filter(keys)
                    .forEach(key -> assertArrayEquals(
                            state[key] == null ? null : state[key].bytes, copy.get(run.keys.key(key)), "key " + key));
        }
    }

    private static String stave(int exitCode, Object... arguments) {
        CommandResult result = CommandResult.of(arguments);
        assertEquals(exitCode, result.code(), () -> List.of(arguments) + ": " + result);
        return result.out();
    }

    private static List<Path> list(Path directory, String suffix) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.filter(file -> file.toString().endsWith(suffix) && !file.endsWith("OWNER"))
                    .sorted()
                    .toList();
        }
    }
}
