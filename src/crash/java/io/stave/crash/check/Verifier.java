package io.stave.crash.check;

import io.stave.Options;
import io.stave.RecoveryReport;
import io.stave.Stave;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * Reopens a store after a crash and checks it against its history: immediately, after a merge, and after a second
 * reopen that uses hint files.
 */
public final class Verifier {

    /** The verifier's own keys, which no writer uses. */
    private static final int PROBE = 999_000_000;

    private static final int PROBES = 20;

    private Verifier() {}

    /**
     * Verifies the store in place and closes it.
     *
     * @return its recovery report
     * @throws AssertionError if its contents are wrong
     */
    public static RecoveryReport verify(Path directory, Options options, History history) throws IOException {
        RecoveryReport found;
        try (Stave store = Stave.open(directory, options)) {
            found = store.recoveryReport();
            history.verify(store, "after the crash");
            probe(store, history);
            store.merge();
            history.verify(store, "after a merge");
        }
        try (Stave store = Stave.open(directory, options)) {
            RecoveryReport report = store.recoveryReport();
            check(report.clean() && report.segmentsScanned() == 0, "not clean after a close: " + report.describe());
            check(report.strayFilesDeleted().isEmpty(), "stray files after a close: " + report.describe());
            history.verify(store, "after a clean reopen");
        }
        return found;
    }

    /**
     * Verifies a copy of the crashed store in {@code scratch}. The next run recovers the original and must reach the
     * same state (I10).
     */
    public static RecoveryReport verifyCopy(Path directory, Path scratch, Options options, History history)
            throws IOException {
        Files.createDirectory(scratch);
        try (Stream<Path> files = Files.list(directory)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                Files.copy(file, scratch.resolve(file.getFileName()));
            }
        }
        RecoveryReport found;
        try (Stave store = Stave.open(scratch, options)) {
            found = store.recoveryReport();
            history.verify(store, "in a copy, after the crash");
            store.merge();
            history.verify(store, "in a copy, after a merge");
        }
        Scratch.deleteAll(scratch);
        return found;
    }

    /** Checks that puts, overwrites, conditional writes and deletes work and can be read back. */
    private static void probe(Stave store, History history) {
        for (int i = 0; i < PROBES; i++) {
            int number = PROBE + i;
            byte[] key = Values.key(number);
            long put = store.put(key, Values.value(number, 1, 100));
            long replaced = store.compareAndSet(key, put, Values.value(number, 2, 4000));
            check(Values.count(number, store.get(key)) == 2, "a probe was not read back");
            long deleted = store.delete(key);
            check(put != 0 && replaced > put && deleted > replaced && !store.contains(key), "a probe failed");
            history.issued(put, "a probe");
            history.issued(replaced, "a probe");
            history.issued(deleted, "a probe");
        }
    }

    private static void check(boolean holds, String otherwise) {
        if (!holds) {
            throw new AssertionError(otherwise);
        }
    }
}
