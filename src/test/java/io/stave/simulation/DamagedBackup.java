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
            for (RecordChecks.Check check : checks(files).segments()) {
                boolean blobs = SegmentRecord.list(run.keys, files, check.name()).stream()
                        .anyMatch(record -> record.kind() == RecordKind.BLOB);
                assertEquals(blobs, scan(files, check), "whether it refers to blobs");
            }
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
        RecordChecks checks = checks(files);
        checks.segments().forEach(check -> passes(files, check, damaged));
        try {
            if (damaged.isEmpty()) {
                checks.blobs(Set.copyOf(files.list()), check -> passes(files, check, damaged))
                        .forEach(check -> passes(files, check, damaged));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return damaged;
    }

    private static RecordChecks checks(SimulatedDirectory files) {
        try (ReadableFile manifest = files.open(RecordChecks.MANIFEST)) {
            return new RecordChecks(manifest);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean passes(SimulatedDirectory files, RecordChecks.Check check, List<String> damaged) {
        try {
            scan(files, check);
            return true;
        } catch (CorruptionException e) {
            damaged.add(check.name());
            return false;
        }
    }

    private static boolean scan(SimulatedDirectory files, RecordChecks.Check check) {
        try (ReadableFile file = files.open(check.name())) {
            return check.scan().run(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
