package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.CorruptionException;
import io.stave.engine.backup.RecordChecks;
import io.stave.engine.backup.SimulatedRestore;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** Damages a downloaded backup. Its verification must name that file, and a restore must write nothing. */
final class DamagedBackup {

    private DamagedBackup() {}

    static void check(Simulation run, SimulatedDirectory files, Dice dice) {
        run.ledger.make(Check.DAMAGED_BACKUP, () -> {
            assertEquals(List.of(), damagedFiles(files));
            String name = damage(run, files, dice);
            if (!name.isEmpty()) {
                assertEquals(List.of(name), damagedFiles(files));
                SimulatedDirectory target = new SimulatedDirectory();
                CorruptionException refusal = assertThrows(
                        CorruptionException.class,
                        () -> SimulatedRestore.run(run.host.access(files), run.host.access(target)));
                assertEquals(name, refusal.file());
                assertEquals(List.of(), Disks.list(target, ""));
            }
        });
    }

    /** Returns the name of the file, or nothing if the backup is empty. */
    private static String damage(Simulation run, SimulatedDirectory files, Dice dice) {
        List<String> blobs = Disks.list(files, ".blob");
        // A blob whose value has expired is not needed.
        if (!blobs.isEmpty() && run.configuration.expiringPercent() == 0 && !run.includes(Operation.DROP)) {
            String name = dice.among(blobs);
            files.flip(name, dice.below(Disks.read(files, name).length));
            return name;
        }
        for (String name : Disks.list(files, ".seg")) {
            List<SegmentRecord> records = SegmentRecord.list(run.keys, files, name).stream()
                    .filter(record -> record.kind().scope() != RecordKind.Scope.SEGMENT)
                    .toList();
            if (!records.isEmpty() && dice.oneIn(2)) {
                SegmentRecord victim = dice.among(records);
                files.flip(name, victim.offset() + dice.below(victim.length()));
                return name;
            }
        }
        return "";
    }

    private static List<String> damagedFiles(SimulatedDirectory files) {
        List<String> damaged = new ArrayList<>();
        try (ReadableFile manifest = files.open(RecordChecks.MANIFEST)) {
            RecordChecks checks = new RecordChecks(manifest);
            checks.segments().forEach(check -> passes(files, check, damaged));
            if (damaged.isEmpty()) {
                checks.blobs(Set.copyOf(files.list()), check -> passes(files, check, damaged))
                        .forEach(check -> passes(files, check, damaged));
            }
            return damaged;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean passes(SimulatedDirectory files, RecordChecks.Check check, List<String> damaged) {
        try (ReadableFile file = files.open(check.name())) {
            check.scan().run(file);
            return true;
        } catch (CorruptionException e) {
            damaged.add(check.name());
            return false;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
