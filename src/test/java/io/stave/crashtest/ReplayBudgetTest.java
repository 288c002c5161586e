package io.stave.crashtest;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.crash.byteman.KitFixture;
import io.stave.crash.byteman.Layers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the replay of a default run leaves out when it has no time, and that it says so. */
@Tag("long")
class ReplayBudgetTest extends KitFixture {

    private static void replay(CrashTest.Workload workload, CrashTest.Check check) throws Exception {
        Application application = new Application(
                workload, options -> options.durability(Durability.OS), List.of(), Duration.ofMinutes(1));
        new Campaign(application, check, Faults.load(List.of(), "", false), 1)
                .run("test", new Selection(false, List.of(Replay.NAME), null), Duration.ZERO);
    }

    @Test
    void largeWorkloadIsSampledWithEveryCallSite() throws Exception {
        List<Long> seen = new ArrayList<>();
        replay(
                (store, done) -> {
                    for (int i = 1; i <= 6000; i++) {
                        String key = "key " + i;
                        Layers.call(i == 4242 ? 1 : 0, () -> strings(store).put(key, ""));
                    }
                },
                (store, done) -> seen.add(store.stats().keys()));

        assertFinds("^Crash test: test \\(a SAMPLE of 5 of 6,001 crash states checked\\)", printed);
        assertTrue(seen.containsAll(List.of(0L, 4241L, 4242L, 6000L)), seen::toString);
        assertNothingIsLeft();
    }

    @Test
    void failuresLikeADismissedOneAreCountedAsUndecided() throws Exception {
        String count = directory.resolve("count").toString();
        replay(
                (store, done) -> {
                    for (int i = 0; i < 10; i++) {
                        strings(store).put("key " + i, "");
                        Files.writeString(Path.of(count), Integer.toString(i + 1));
                    }
                },
                (store, done) -> {
                    long keys = store.stats().keys();
                    assertTrue(keys == 0 || keys == Long.parseLong(Files.readString(Path.of(count))));
                });

        assertFinds(
                "a SAMPLE of 3 of 11 crash states checked, of which 2 failed .* left 8 similar .* UNDECIDED", printed);
        assertNothingIsLeft();
    }
}
