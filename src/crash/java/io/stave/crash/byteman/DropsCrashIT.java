package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Batch;
import io.stave.Stave;
import io.stave.crashtest.CrashTest;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a {@link CrashTest} takes a drop for one write, and the store's work on it for none. */
@Tag("long")
class DropsCrashIT extends KitFixture {

    private static void oneTable(Stave store, List<String> done) {
        Set<String> keys = strings(store).asMap().keySet();
        if (!done.isEmpty()) {
            assertEquals(2, keys.size(), "half a table");
        }
        if (done.contains("replaced")) {
            assertEquals(Set.of("c", "d"), keys);
        }
    }

    private static CrashTest replacing(boolean atomically) {
        return CrashTest.of((store, done) -> {
                    store.apply(new Batch().put(strings(store), "a", "1").put(strings(store), "b", "1"));
                    done.accept("filled");
                    Batch batch = new Batch();
                    if (atomically) {
                        batch.drop(strings(store));
                    } else {
                        strings(store).drop();
                    }
                    store.apply(batch.put(strings(store), "c", "2").put(strings(store), "d", "2"));
                    done.accept("replaced");
                    store.merge();
                    strings(store).put("c", "3");
                })
                .powerCuts();
    }

    @Test
    void dropAndRefillInOneBatchPasses() {
        replacing(true).only("replay,after write").verify(DropsCrashIT::oneTable);
        assertFinds("all \\d crash states checked", printed);
    }

    @Test
    void dropBeforeTheBatchIsFound() {
        assertFinds("half a table", failure(replacing(false).only("replay"), DropsCrashIT::oneTable));
    }
}
