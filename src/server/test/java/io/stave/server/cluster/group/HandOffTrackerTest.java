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
    private void minuteWithoutHandOffs(HandOffTracker tracker) {
        for (int i = 0; i < 60; i++) {
            seconds++;
            tracker.onPeerReports(0);
        }
    }

    @Test
    void leaderRecordsWriteTimesWhileAnyNodeMayHoldHintedHandOffs() {
        try (HandOffStore store = new HandOffStore(directory.resolve("store"))) {
            HandOffTracker tracker = new HandOffTracker(this::nanos, store);
            assertEquals(0, tracker.entryFlags(), "older nodes could not read the flags");
            tracker.setSupported(true);
            assertEquals(ALL, tracker.entryFlags(), "no peer has reported yet");
            minuteWithoutHandOffs(tracker);
            assertEquals(ALWAYS, tracker.entryFlags());
            seconds += 3;
            assertEquals(ALL, tracker.entryFlags(), "the peers' reports are stale");
            minuteWithoutHandOffs(tracker);
            tracker.onPeerReports(Long.MAX_VALUE);
            tracker.onPeerReports(0);
            assertEquals(ALL, tracker.entryFlags(), "a peer recently lost contact with a leader");
            minuteWithoutHandOffs(tracker);
            store.accept("a:1:2", new HandOff(new Delete(TestNodes.key("k")), 1, 1, 1));
            tracker.onPeerReports(0);
            assertEquals(ALL, tracker.entryFlags(), "this node holds a hand-off");
        }
    }

    @Test
    void nodeWarnsPeersSecondsBeforeItAcceptsHintedHandOffs() {
        try (HandOffStore store = new HandOffStore(directory.resolve("store"))) {
            HandOffTracker tracker = new HandOffTracker(this::nanos, store);
            GroupReachability shard = tracker.contact(2);
            assertFalse(shard.isProbeDue(), "the group has not been queried yet");
            assertFalse(shard.isLost());
            assertTrue(shard.isProbeDue());
            seconds += 3;
            assertFalse(tracker.isQuiet());
            assertFalse(shard.isLost());
            seconds += 4;
            assertTrue(shard.isLost());
            shard.heard(shard.now());
            assertFalse(shard.isLost());
            assertTrue(tracker.isQuiet());
        }
    }

    @Test
    void requestsGetALongerTimeoutForTheElectionAfterQuorumRecovery() {
        try (HandOffStore store = new HandOffStore(directory.resolve("store"))) {
            HandOffTracker tracker = new HandOffTracker(this::nanos, store);
            GroupReachability home = tracker.contact(GroupContext.HOME);
            assertTrue(home.isProbeDue());
            seconds += 40;
            assertEquals(2_000, home.timeoutMillis());
            assertTrue(home.isLost());
            tracker.expectLeaders();
            assertEquals(10_000, home.timeoutMillis());
            assertFalse(home.isLost());
            assertTrue(home.isInDoubt(), "the node has learned nothing new about the log");
            assertTrue(home.isSilent(), "a failed recovery can be retried immediately");
            seconds += 7;
            assertTrue(home.isLost(), "no leader was elected");
            seconds += 4;
            assertEquals(2_000, home.timeoutMillis());
        }
    }
}
