package io.stave.crash.byteman;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Stave;
import io.stave.TransactionHandle;
import io.stave.crashtest.CrashTest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a {@link CrashTest} takes the commit of a handle for one write, with the durability of that commit. */
@Tag("long")
class HandlesCrashIT extends KitFixture {

    private static void bothOrNeither(Stave store, List<String> done) {
        assertEquals(strings(store).get("a"), strings(store).get("b"), "half a transaction");
        assertTrue(done.isEmpty() || strings(store).contains("a"), "lost the commit");
        assertFalse(strings(store).contains("rolled back"));
    }

    private static CrashTest committing(boolean sync, boolean doneFirst) {
        return CrashTest.of((store, done) -> {
                    try (TransactionHandle discarded = store.begin();
                            TransactionHandle tx = store.begin()) {
                        discarded.on(strings(store)).put("rolled back", "1");
                        tx.on(strings(store)).put("a", "1");
                        tx.on(strings(store)).put("b", "1");
                        if (doneFirst) {
                            done.accept("commit");
                        }
                        Durability durability = sync ? Durability.SYNC : Durability.OS;
                        CompletableFuture.runAsync(() -> tx.commit(durability)).join();
                        if (!doneFirst) {
                            done.accept("commit");
                        }
                    }
                })
                .options(options -> options.durability(Durability.OS))
                .powerCuts();
    }

    @Test
    void durableCommitOnAnotherThreadPasses() {
        committing(true, false)
                .only("replay,after write,write 1 fails,batch: last record")
                .verify(HandlesCrashIT::bothOrNeither);
        assertFinds("batch: last record.* ok|after write.* ok", printed);
    }

    @Test
    void commitWithoutAnFsyncIsFound() {
        CrashTest test = committing(false, false).only("replay");
        assertFinds("lost the commit", failure(test, HandlesCrashIT::bothOrNeither));
    }

    @Test
    void reportBeforeTheCommitIsFound() {
        CrashTest test = committing(true, true).only("replay");
        assertFinds("lost the commit", failure(test, HandlesCrashIT::bothOrNeither));
    }
}
