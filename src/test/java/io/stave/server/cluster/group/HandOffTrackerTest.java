package io.stave.server.cluster.group;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.server.cluster.TestNodes;
import io.stave.server.cluster.node.HandOffStore;
import io.stave.server.replica.codec.TransactionCodec;
import io.stave.server.service.Command.Delete;
import io.stave.server.service.HandOff;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that leaders record delete times before any node accepts a hand-off, and until no node holds one. */
class HandOffTrackerTest {

    private static final int ALWAYS = TransactionCodec.NOTES_CONDITIONS;
    private static final int ALL = ALWAYS | TransactionCodec.NOTES_TIMES;

    @TempDir
    private Path directory;

    private long seconds = 1_000;

    private long nanos() {
        return TimeUnit.SECONDS.toNanos(seconds);
    }

    /** Advances one minute, during which all peers report that they accept no hand-offs. */
    private void calmMinute(HandOffTracker watch) {
        for (int i = 0; i < 60; i++) {
            seconds++;
            watch.onPeerReports(0);
        }
    }

    @Test
    void timesAreRecordedUnlessAllNodesAreCalm() {
        try (HandOffStore store = new HandOffStore(directory.resolve("store"))) {
            HandOffTracker watch = new HandOffTracker(this::nanos, store);
            assertEquals(0, watch.entryFlags(), "older nodes could not read it");
            watch.setSupported(true);
            assertEquals(ALL, watch.entryFlags(), "nobody has said anything yet");
            calmMinute(watch);
            assertEquals(ALWAYS, watch.entryFlags());
            seconds += 3;
            assertEquals(ALL, watch.entryFlags(), "what they have said is old");
            calmMinute(watch);
            watch.onPeerReports(Long.MAX_VALUE);
            watch.onPeerReports(0);
            assertEquals(ALL, watch.entryFlags(), "one was in doubt just now");
            calmMinute(watch);
            store.accept("a:1:2", new HandOff(new Delete(TestNodes.key("k")), 1, 1, 1));
            watch.onPeerReports(0);
            assertEquals(ALL, watch.entryFlags(), "this node has one itself");
        }
    }

    @Test
    void nodeSignalsDoubtSecondsBeforeAcceptingHandOffs() {
        try (HandOffStore store = new HandOffStore(directory.resolve("store"))) {
            HandOffTracker watch = new HandOffTracker(this::nanos, store);
            GroupReachability shard = watch.contact(2);
            assertFalse(shard.isProbeDue(), "nobody has wanted to know");
            assertFalse(shard.isLost());
            assertTrue(shard.isProbeDue());
            seconds += 3;
            assertFalse(watch.isQuiet());
            assertFalse(shard.isLost());
            seconds += 4;
            assertTrue(shard.isLost());
            shard.heard(shard.now());
            assertFalse(shard.isLost());
            assertTrue(watch.isQuiet());
        }
    }

    @Test
    void requestsWaitForTheElectionAfterARecovery() {
        try (HandOffStore store = new HandOffStore(directory.resolve("store"))) {
            HandOffTracker watch = new HandOffTracker(this::nanos, store);
            GroupReachability home = watch.contact(GroupContext.HOME);
            assertTrue(home.isProbeDue());
            seconds += 40;
            assertEquals(2_000, home.timeoutMillis());
            assertTrue(home.isLost());
            watch.expectLeaders();
            assertEquals(10_000, home.timeoutMillis());
            assertFalse(home.isLost());
            assertTrue(home.isInDoubt(), "the node knows no more of the log than before");
            assertTrue(home.isSilent(), "a recovery that has failed can be repeated at once");
            seconds += 7;
            assertTrue(home.isLost(), "nobody was elected");
            seconds += 4;
            assertEquals(2_000, home.timeoutMillis());
        }
    }
}
