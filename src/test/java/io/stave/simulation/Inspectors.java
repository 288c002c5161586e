package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoredRecord;
import io.stave.cli.CommandResult;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Runs the commands that inspect a store on a copy of its files, and compares their reports with the model. */
final class Inspectors {

    private final Path directory;
    private boolean comparedHints;

    private Inspectors(Path directory) {
        this.directory = directory;
    }

    /** The commands read the system clock, so a run with expiry is left to {@link Promises#readOnlyReports}. */
    static void check(Simulation run) {
        if (run.configuration.expiringPercent() > 0) {
            return;
        }
        run.promises.makeDurable();
        run.log("stave verify, info and hint show");
        SimulatedDirectory files = run.host.copy();
        long keys = Stream.of(run.history.current()).filter(Objects::nonNull).count();
        // On a thread that is not controlled, since real files have real threads. The simulation stands still.
        try {
            boolean[] compared = {false};
            Background.start(() -> {
                        compared[0] = inspect(files, keys);
                    })
                    .join();
            run.reachIf(compared[0], Milestone.HINTS_COMPARED);
        } catch (Exception e) {
            throw new AssertionError(e);
        }
    }

    /** Returns whether {@code hint show} has printed any live bytes. */
    private static boolean inspect(SimulatedDirectory files, long keys) throws IOException {
        Path directory = Files.createTempDirectory("stave-simulation");
        try {
            for (String name : files.list()) {
                Files.write(directory.resolve(name), files.content(name));
            }
            Inspectors inspectors = new Inspectors(directory);
            inspectors.compare(keys);
            return inspectors.comparedHints;
        } finally {
            for (String name : files.list()) {
                Files.deleteIfExists(directory.resolve(name));
            }
            Files.delete(directory);
        }
    }

    private void compare(long keys) {
        CommandResult verified = CommandResult.of("verify", directory);
        assertTrue(verified.code() == 0 || verified.out().contains("hint"), verified::toString);
        String info = CommandResult.of("info", directory, "--json").out();
        assertEquals(keys, numbers(info, "keys").get(0), "the keys in 'stave info'");
        String hints = CommandResult.of("hint", "show", directory, "--json").out();
        Map<Long, Long> live = liveBytesBySegment();
        assertEquals(
                live.values().stream().mapToLong(Long::longValue).sum(),
                numbers(info, "live").get(0),
                "the live bytes in 'stave info'");
        for (String hint : hints.split("\"segment\"")) {
            for (long shown : numbers(hint, "liveBytes")) { // none for a segment that the MANIFEST does not list
                comparedHints = true;
                long id = numbers(hint, "id").get(0);
                assertEquals(live.getOrDefault(id, 0L), shown, () -> "the live bytes in 'hint show' " + id);
            }
        }
    }

    /** {@link Promises#readOnlyReports} compares this walk with the model. */
    private Map<Long, Long> liveBytesBySegment() {
        Map<Long, Long> live = new HashMap<>();
        try (ReadOnlyStave store = Stave.openReadOnly(directory)) {
            store.walk(record -> {
                if (record.fate() == StoredRecord.Fate.LIVE) {
                    live.merge(record.segmentId(), (long) record.length(), Long::sum);
                }
            });
        }
        return live;
    }

    private static List<Long> numbers(String json, String field) {
        return Pattern.compile("\"" + field + "\" *: *(\\d+)")
                .matcher(json)
                .results()
                .map(match -> Long.parseLong(match.group(1)))
                .toList();
    }
}
