package io.stave.crash.store;

import io.stave.Batch;
import io.stave.Codec;
import io.stave.Options;
import io.stave.Stave;
import io.stave.TypedStave;
import io.stave.crashtest.runner.Rule;
import io.stave.engine.Engine;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.RealDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;

/**
 * Keeps replacing a table by one with other keys, each time in a batch that begins with a drop (I18). It has two stores
 * beside the workload's, of which one keeps changes, so that both kinds of purge run.
 */
public final class TableSwaps {

    private static final String PROPERTY = "stave.crash.drops";

    /** JVM option that enables this. */
    public static final String OPTION = "-D" + PROPERTY + "=true";

    static final boolean ENABLED = Boolean.getBoolean(PROPERTY);

    /** The tag of a line with the generation that both stores have acknowledged. */
    public static final String SWAPPED = "SWAPPED";

    private static final int KEYS = 40;
    private static final Options OPTIONS = Options.defaults().segmentLength(4096);

    private TableSwaps() {}

    private static Stave open(Path beside, boolean keepsChanges) throws IOException {
        return Engine.open(
                RealDirectory.create(beside.resolveSibling(keepsChanges ? "drops" : "silent-drops")),
                OPTIONS.keepChanges(Duration.ofDays(keepsChanges ? 1 : 0)),
                EngineSettings.DEFAULT.withDropStepKeys(8));
    }

    private static TypedStave<Long, byte[]> table(Stave store) {
        return store.space("table").typed(Codec.LONG, Codec.BYTES);
    }

    private static List<Long> keysOf(long generation) {
        return LongStream.range(generation * KEYS, (generation + 1) * KEYS)
                .boxed()
                .toList();
    }

    /** The first drop waits until the rules are armed. */
    static void swapUntilEnd(Run run) {
        try (Stave keeping = open(run.settings.store(), true);
                Stave silent = open(run.settings.store(), false)) {
            for (long generation = 0; !run.ended(); generation++) {
                swap(keeping, generation);
                swap(silent, generation);
                Run.print(SWAPPED, Long.toString(generation));
                do {
                    run.pause(5000);
                } while (!Boolean.getBoolean(Rule.ARMED) && !run.ended());
            }
        } catch (IOException | RuntimeException | Error e) {
            run.violation("swap " + e);
        }
    }

    private static void swap(Stave store, long generation) {
        Batch batch = generation == 0 ? new Batch() : new Batch().drop(table(store));
        keysOf(generation).forEach(key -> batch.put(table(store), key, new byte[200]));
        store.apply(batch);
        check(store, generation, generation);
    }

    /** Checks both stores after a crash, after a merge, and after a reopen. */
    public static void verify(Path beside, long acknowledged) throws IOException {
        for (boolean keepsChanges : List.of(true, false, true, false)) {
            try (Stave store = open(beside, keepsChanges)) {
                check(store, acknowledged, acknowledged + 1);
                store.merge();
                check(store, acknowledged, acknowledged + 1);
            }
        }
    }

    private static void check(Stave store, long generation, long orElse) {
        List<Long> found = new ArrayList<>();
        try (var keys = table(store).range(null, null).keys()) {
            keys.forEachRemaining(found::add);
        }
        if (!found.equals(keysOf(generation)) && !found.equals(keysOf(orElse))) {
            throw new AssertionError("generation " + generation + " of the table has the keys " + found);
        }
    }
}
