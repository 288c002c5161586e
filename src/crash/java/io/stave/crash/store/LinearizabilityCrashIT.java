package io.stave.crash.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Entry;
import io.stave.Stave;
import io.stave.TestDepth;
import io.stave.crash.check.Call;
import io.stave.crash.check.Journal;
import io.stave.crash.check.Linearizability;
import io.stave.crash.check.Values;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Scratch;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Repeatedly kills a process whose clients share a few keys of one store, and checks that the whole history is
 * linearizable across all crashes. {@code -Dstave.crash.histories=1000} runs a campaign.
 */
@Tag("long")
@Tag("proof")
class LinearizabilityCrashIT {

    private static final int CLIENTS = 6;
    private static final int MIN_RUN_MILLIS = 50;
    private static final int MAX_RUN_MILLIS = 500;

    private final int kills = Integer.getInteger("stave.crash.histories", TestDepth.of(2, 20, 500));
    private final long seed = Long.getLong("stave.crash.seed", System.nanoTime());
    private final SplittableRandom random = new SplittableRandom(seed);

    @Test
    void historiesAreLinearizableAcrossCrashes() throws Exception {
        Scratch scratch = Scratch.create("history");
        Settings settings = Settings.of(scratch.resolve("store"), scratch.directory("journals-0"), seed)
                .clients(CLIENTS);
        List<Call> history = new ArrayList<>();
        for (int cycle = 1; cycle <= kills; cycle++) {
            settings = settings.epoch(cycle, scratch.directory("journals-" + cycle));
            runAndKill(settings);
            history.addAll(Call.read(Journal.read(settings.journals()), System.nanoTime()));
        }
        look(settings, history);
        List<String> violations = Linearizability.violations(history);
        long lost = history.stream().filter(call -> !call.completed()).count();
        assertTrue(
                violations.isEmpty(),
                () -> "Seed " + seed + ", evidence in " + scratch.path() + ":\n  " + String.join("\n  ", violations));
        System.out.println("Linearizable: " + history.size() + " calls of " + CLIENTS + " clients for " + Client.KEYS
                + " keys, " + kills + " kills, " + lost + " calls without a response. Seed " + seed);
        assertTrue(history.size() > 10L * kills, "too few calls were made");
        scratch.delete();
    }

    private void runAndKill(Settings settings) throws Exception {
        try (Jvm child = Jvm.start(Workload.class, List.of(), settings.toArguments())) {
            child.await(Run.killableAfter(settings));
            Thread.sleep(random.nextInt(MIN_RUN_MILLIS, MAX_RUN_MILLIS));
            assertEquals(Jvm.KILLED, child.kill(), child::output);
            for (String word : List.of(Run.VIOLATION, Run.ERROR, Run.STOPPED)) {
                assertFalse(child.printed(word), child::output);
            }
        }
    }

    /** Adds a final read of every key after the last crash. */
    private static void look(Settings settings, List<Call> history) {
        try (Stave store = Stave.open(settings.store(), settings.options())) {
            for (int key = 0; key < Client.KEYS; key++) {
                long start = System.nanoTime();
                Entry entry = store.getEntry(Values.key(key));
                long version = entry == null ? Stave.NO_VERSION : entry.version();
                long value = entry == null ? 0 : Values.count(key, entry.value());
                history.add(new Call(Call.Kind.GET, key, -key, 0, start, System.nanoTime(), true, version, value));
            }
        }
    }
}
