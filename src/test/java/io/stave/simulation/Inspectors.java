package io.stave.simulation;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoredRecord;
import io.stave.cli.CommandResult;
import io.stave.engine.io.SimulatedDirectory;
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

    /** The fields of an anomaly in the JSON of {@code stave verify}. */
    private static final Pattern ANOMALY =
            Pattern.compile("\"severity\" *: *\"([\\w-]+)\",\\s*\"file\" *: *\"([^\"]+)\"");

    private final Simulation run;
    private final Path directory;

    private Inspectors(Simulation run, Path directory) {
        this.run = run;
        this.directory = directory;
    }

    static void check(Simulation run) {
        run.promises.makeDurable();
        run.log("stave verify, info and hint show");
        SimulatedDirectory files = run.host.copy();
        RealFiles.use(real -> {
            Inspectors inspectors = new Inspectors(run, real.copyOf(files, "store"));
            run.ledger.make(Check.COMMAND_VERIFY, inspectors::verify);
            // The commands read the system clock, so expiry is left to Promises.readOnlyReports.
            run.ledger.makeUnless(
                    run.configuration.expiringPercent() > 0 ? "expiry" : null,
                    Check.COMMAND_REPORTS,
                    inspectors::compare);
        });
    }

    /** Each anomaly is harmless, or names a file that the simulation has damaged. */
    private void verify() {
        CommandResult result = CommandResult.of("verify", directory, "--json");
        List<String> damaged = ANOMALY.matcher(result.out())
                .results()
                .filter(anomaly -> !anomaly.group(1).equalsIgnoreCase("harmless"))
                .map(anomaly -> anomaly.group(2))
                .toList();
        assertEquals(damaged.isEmpty() ? 0 : 3, result.code(), result::toString);
        for (String file : damaged) {
            // By the system clock no value has expired, so their blobs seem to be missing.
            boolean expired = file.endsWith(".blob")
                    && run.configuration.expiringPercent() > 0
                    && !Files.exists(directory.resolve(file));
            assertTrue(expired || run.repairs.hasDamagedCache(file), result::toString);
        }
    }

    private void compare() {
        long keys = Stream.of(run.history.current()).filter(Objects::nonNull).count();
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
                run.reach(Milestone.HINTS_COMPARED);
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
