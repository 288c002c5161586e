package io.stave.crash.byteman;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Changes;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.crashtest.CrashTest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a {@link CrashTest} neither follows nor strikes the other stores that a workload opens. */
@Tag("long")
class OtherStoresCrashIT extends KitFixture {

    /** Returns a store whose versions and fsyncs are ahead of those of the store under test. */
    private static Stave otherStore() {
        Stave other = Stave.open(
                Path.of(System.getProperty("java.io.tmpdir"), "other"),
                Options.defaults().durability(Durability.SYNC));
        for (int i = 0; i < 5; i++) {
            other.put(key(i), new byte[1000]);
        }
        return other;
    }

    private static byte[] key(Object name) {
        return name.toString().getBytes(UTF_8);
    }

    private static void allDoneExist(Stave store, List<String> done) {
        done.forEach(id -> assertTrue(store.contains(key(id)), "lost " + id));
    }

    private static CrashTest unsynced(CrashTest.Workload workload) {
        return CrashTest.of(workload)
                .options(options -> options.durability(Durability.OS))
                .powerCuts();
    }

    @Test
    void changeFeedOfAnotherStoreMakesNothingDurable() {
        CrashTest test = unsynced((store, done) -> {
            try (Stave other = otherStore();
                    Changes.Cursor changes = other.changes(new byte[0]).after(0)) {
                store.put(key("a"), key("a"));
                changes.next(Duration.ofSeconds(30));
                done.accept("a");
            }
        });

        assertFinds("lost a", failure(test.only("replay"), OtherStoresCrashIT::allDoneExist));
    }

    /**
     * The segments of both stores have the same names. A store fsyncs on its own after half a second without writes, so
     * the cut follows the second put: on a loaded machine, the first can take that long to load classes and rules.
     */
    @Test
    void fsyncOfAnotherStoreMakesNothingDurable() {
        CrashTest test = unsynced((store, done) -> {
            otherStore().close();
            for (String id : List.of("a", "b")) {
                store.put(key(id), key(id));
                done.accept(id);
            }
        });

        assertFinds("lost [ab]", failure(test.only("power cut at done 2"), OtherStoresCrashIT::allDoneExist));
    }

    @Test
    void workloadThatWritesOnlyToAnotherStoreWroteNothing() {
        CrashTest test = CrashTest.of((store, done) -> otherStore().close()).only("after write");

        assertFinds("the workload wrote nothing", failure(test, ANYTHING));
    }

    /** The other store commits a higher sequence while the targeted write still waits in the queue. */
    @Test
    void ignoredFailureIsFoundWhileAnotherStoreIsBusy() {
        CrashTest test = CrashTest.of((store, done) -> {
            try (Stave other = otherStore()) {
                try {
                    store.put(key("a"), key("a"));
                } catch (StaveException e) {
                    // The bug.
                }
                other.put(key("b"), key("b"));
                done.accept("a");
            }
        });

        assertFinds("lost a", failure(test.only("write 1 fails"), OtherStoresCrashIT::allDoneExist));
    }

    @Test
    void builtInFaultsDoNotStrikeAnotherStore() {
        CrashTest.of((store, done) -> {
                    try (Stave other = otherStore()) {
                        other.apply(new Batch().put(key(1), key(1)).put(key(2), key(2)));
                        other.snapshot().close();
                    } catch (StaveException e) {
                        done.accept("the other store failed");
                    }
                    store.put(key("a"), key("a"));
                })
                .only("batch: last record not written,snapshot: captured,write fails: segment,leader throws")
                .seed(1)
                .verify(OtherStoresCrashIT::allDoneExist);

        assertFinds("batch: last record not written .* not reached", printed);
        assertFinds("snapshot: captured .* not reached", printed);
        assertFinds("write fails: segment .* ok", printed);
    }
}
