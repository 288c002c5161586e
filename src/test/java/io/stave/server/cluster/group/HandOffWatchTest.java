package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.TestNodes;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.replica.codec.TransactionForm;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.HandOff;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Leaders have the times of deletes noted before any node takes a write without them, and until all have none. */
class HandOffWatchTest {

    private static final int ALWAYS = TransactionForm.NOTES_CONDITIONS;
    private static final int ALL = ALWAYS | TransactionForm.NOTES_TIMES;

    @TempDir
    private Path directory;

    private long seconds = 1_000;

    private long nanos() {
        return TimeUnit.SECONDS.toNanos(seconds);
    }

    /** Lets a minute pass, in which all others say that they take none. */
    private void calmMinute(HandOffWatch watch) {
        for (int i = 0; i < 60; i++) {
            seconds++;
            watch.othersAreCalm(0);
        }
    }

    @Test
    void timesAreNotedUnlessAllNodesAreCalm() {
        try (HandOffStore store = new HandOffStore(directory.resolve("store"))) {
            HandOffWatch watch = new HandOffWatch(this::nanos, store);
            assertEquals(0, watch.notes(), "older nodes could not read it");
            watch.known(true);
            assertEquals(ALL, watch.notes(), "nobody has said anything yet");
            calmMinute(watch);
            assertEquals(ALWAYS, watch.notes());
            seconds += 3;
            assertEquals(ALL, watch.notes(), "what they have said is old");
            calmMinute(watch);
            watch.othersAreCalm(Long.MAX_VALUE);
            watch.othersAreCalm(0);
            assertEquals(ALL, watch.notes(), "one was in doubt just now");
            calmMinute(watch);
            store.take("a:1:2", new HandOff(new Delete(TestNodes.key("k")), 1, 1, 1));
            watch.othersAreCalm(0);
            assertEquals(ALL, watch.notes(), "this node has one itself");
        }
    }

    @Test
    void aNodeIsInDoubtSecondsBeforeItTakesWrites() {
        try (HandOffStore store = new HandOffStore(directory.resolve("store"))) {
            HandOffWatch watch = new HandOffWatch(this::nanos, store);
            Contact shard = watch.contact(2);
            assertFalse(shard.isDue(), "nobody has wanted to know");
            assertFalse(shard.isLost());
            assertTrue(shard.isDue());
            seconds += 3;
            assertFalse(watch.isCalm());
            assertFalse(shard.isLost());
            seconds += 4;
            assertTrue(shard.isLost());
            shard.heard(shard.now());
            assertFalse(shard.isLost());
            assertTrue(watch.isCalm());
        }
    }

    @Test
    void afterARecoveryRequestsWaitForTheElection() {
        try (HandOffStore store = new HandOffStore(directory.resolve("store"))) {
            HandOffWatch watch = new HandOffWatch(this::nanos, store);
            Contact home = watch.contact(GroupContext.HOME);
            assertTrue(home.isDue());
            seconds += 40;
            assertEquals(2_000, home.patienceMillis());
            assertTrue(home.isLost());
            watch.expectLeaders();
            assertEquals(10_000, home.patienceMillis());
            assertFalse(home.isLost());
            assertTrue(home.isInDoubt(), "the node knows no more of the log than before");
            assertTrue(home.isSilent(), "a recovery that has failed can be repeated at once");
            seconds += 7;
            assertTrue(home.isLost(), "nobody was elected");
            seconds += 4;
            assertEquals(2_000, home.patienceMillis());
        }
    }
}
