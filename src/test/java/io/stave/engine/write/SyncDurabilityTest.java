package io.stave.engine.write;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.NEVER_IDLE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.log.PeriodicSync;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests when writes are acknowledged and become visible (I1, I2). The fsync is blocked at a gate, and no write may
 * overtake it.
 */
class SyncDurabilityTest {

    private static final WriteOptions OS = WriteOptions.defaults().durability(Durability.OS);
    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final byte[] OTHER = "other".getBytes(UTF_8);

    @TempDir
    Path path;

    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void open() throws IOException {
        open(Options.defaults().mergePolicy(MergePolicy.manual()));
    }

    private void open(Options options) throws IOException {
        directory = new GateDirectory(RealDirectory.create(path));
        store = Engine.open(directory, options, NEVER_IDLE);
    }

    @AfterEach
    void close() throws Exception {
        Background.start(store::close).join();
    }

    private static byte[] value(int i) {
        return ("value " + i).getBytes(UTF_8);
    }

    private int forces() {
        return directory.count(FileOp.FORCE, GateDirectory::segment);
    }

    /** Creates the segment first, so that all later fsyncs belong to write groups. */
    private GateDirectory.Gate holdForces() {
        store.put("first".getBytes(UTF_8), value(0));
        return directory.hold(FileOp.FORCE, GateDirectory::segment);
    }

    @Test
    void putIsNotAcknowledgedOrVisibleBeforeFsync() throws Exception {
        long before = store.put(KEY, value(1));
        GateDirectory.Gate gate = holdForces();
        Background<Long> put = Background.run(() -> store.put(KEY, value(2)));
        gate.awaitArrivals(1);
        assertFalse(put.done());
        assertArrayEquals(value(1), store.get(KEY));
        assertEquals(before, store.getEntry(KEY).version());
        assertEquals(before, store.<Long>read(KEY, (value, version) -> version));
        directory.open(gate);
        assertEquals(put.join(), store.getEntry(KEY).version());
        assertArrayEquals(value(2), store.get(KEY));
    }

    @Test
    void newKeyIsNotVisibleBeforeFsync() throws Exception {
        GateDirectory.Gate gate = holdForces();
        Background<Long> put = Background.run(() -> store.put(KEY, value(1)));
        gate.awaitArrivals(1);
        assertNull(store.get(KEY));
        assertNull(store.getEntry(KEY));
        assertFalse(store.contains(KEY));
        assertEquals(1, store.stats().keys());
        directory.open(gate);
        put.join();
        assertTrue(store.contains(KEY));
    }

    @Test
    void deleteIsNotAcknowledgedOrVisibleBeforeFsync() throws Exception {
        store.put(KEY, value(1));
        GateDirectory.Gate gate = holdForces();
        Background<Long> delete = Background.run(() -> store.delete(KEY));
        gate.awaitArrivals(1);
        assertFalse(delete.done());
        assertTrue(store.contains(KEY));
        assertArrayEquals(value(1), store.get(KEY));
        directory.open(gate);
        assertTrue(delete.join() > 0);
        assertNull(store.get(KEY));
    }

    @Test
    void futureDoesNotCompleteBeforeFsync() throws Exception {
        GateDirectory.Gate gate = holdForces();
        CompletableFuture<Long> put = store.putAsync(KEY, value(1));
        gate.awaitArrivals(1);
        assertFalse(put.isDone());
        assertNull(store.get(KEY));
        directory.open(gate);
        assertEquals(put.get(10, TimeUnit.MINUTES), store.getEntry(KEY).version());
    }

    /** Writers queue behind a blocked fsync, and one more covers them all. */
    @Test
    void concurrentWritersShareOneFsync() throws Exception {
        GateDirectory.Gate gate = holdForces();
        Background<Long> leader = Background.run(() -> store.put(KEY, value(1)));
        gate.awaitArrivals(1);
        int held = forces();
        List<Background<Long>> followers = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            byte[] key = ("key " + i).getBytes(UTF_8);
            followers.add(Background.run(() -> store.put(key, value(1))).awaitParkedOn(WriteRequest.class));
        }
        List<CompletableFuture<Long>> futures = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            futures.add(store.putAsync(("async " + i).getBytes(UTF_8), value(1)));
        }
        directory.open(gate);
        leader.join();
        for (Background<Long> follower : followers) {
            follower.join();
        }
        for (CompletableFuture<Long> future : futures) {
            future.get(10, TimeUnit.MINUTES);
        }
        assertEquals(held + 1, forces());
    }

    /** A group is published as a whole, so a less durable write waits for a more durable one in it. */
    @Test
    void unsyncedWriteWaitsForSyncWriteInTheSameGroup() throws Exception {
        GateDirectory.Gate gate = holdForces();
        Background<Long> leader = Background.run(() -> store.put(OTHER, value(1)));
        gate.awaitArrivals(1);
        Background<Long> strong = Background.run(() -> store.put(KEY, value(1))).awaitParkedOn(WriteRequest.class);
        Background<Long> weak =
                Background.run(() -> store.put(KEY, value(2), OS)).awaitParkedOn(WriteRequest.class);
        assertNull(store.get(KEY));
        int held = forces();
        directory.open(gate);
        leader.join();
        assertTrue(strong.join() < weak.join());
        assertArrayEquals(value(2), store.get(KEY));
        assertEquals(held + 1, forces(), "the sync write is fsynced although an unsynced one follows it");
    }

    /** An OS write that arrives while a SYNC write of the same key is being synced must not be published first. */
    @Test
    void unsyncedWriteDoesNotOvertakeASyncWrite() throws Exception {
        GateDirectory.Gate gate = holdForces();
        Background<Long> strong = Background.run(() -> store.put(KEY, value(1)));
        gate.awaitArrivals(1);
        Background<Long> weak =
                Background.run(() -> store.put(KEY, value(2), OS)).awaitParkedOn(WriteRequest.class);
        assertFalse(weak.done());
        assertNull(store.get(KEY));
        directory.open(gate);
        assertTrue(strong.join() < weak.join());
        assertArrayEquals(value(2), store.get(KEY));
    }

    /** A record is never more durable than an earlier one, so syncing only its own segment is not enough. */
    @Test
    void fsyncCoversAllEarlierSegments() throws Exception {
        close();
        open(Options.defaults()
                .mergePolicy(MergePolicy.manual())
                .segmentLength(4096)
                .durability(Durability.OS));
        store.put(OTHER, new byte[4000]);
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, "0000000000000001.seg"::equals);
        store.put(OTHER, new byte[4000]);
        store.put(OTHER, new byte[4000]);
        gate.awaitArrivals(1); // the sealer
        Background<Long> put = Background.run(
                        () -> store.put(KEY, value(1), WriteOptions.defaults().durability(Durability.SYNC)))
                .awaitWaiting();
        assertFalse(put.done());
        assertNull(store.get(KEY));
        directory.open(gate);
        put.join();
        assertArrayEquals(value(1), store.get(KEY));
        assertTrue(directory.count(FileOp.FORCE, "0000000000000002.seg"::equals) >= 2, "the header, then the records");
    }

    @Test
    void osDurabilityFsyncsOnlyWhenASegmentIsSealed() throws Exception {
        close();
        open(Options.defaults().mergePolicy(MergePolicy.manual()).durability(Durability.OS));
        for (int i = 0; i < 1000; i++) {
            store.put(KEY, value(i));
            store.delete(KEY);
        }
        assertEquals(1, forces(), "the header of the first segment");
        assertEquals(0, store.stats().commits().forces());
        store.merge();
        assertEquals(2, forces());
    }

    @Test
    void explicitSyncFsyncsUnderAnyDurability() throws Exception {
        close();
        open(Options.defaults().mergePolicy(MergePolicy.manual()).durability(Durability.OS));
        store.put(KEY, value(1));
        int before = forces();
        store.sync();
        assertEquals(before + 1, forces());
        store.sync();
        assertEquals(before + 1, forces(), "there was nothing to sync");
        store.putAsync(KEY, value(2)).get(10, TimeUnit.MINUTES);
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        Background<Boolean> sync = Background.start(store::sync);
        gate.awaitArrivals(1);
        assertFalse(sync.done());
        directory.open(gate);
        sync.join();
        assertEquals(before + 2, forces());
    }

    /** An inline store checks a deadline only once, when it is set. */
    @Test
    void intervalDurabilitySyncsPendingWrites() throws Exception {
        close();
        directory = new GateDirectory(RealDirectory.create(path));
        store = Engine.open(directory, Options.defaults().mergePolicy(MergePolicy.manual()), INLINE);
        PeriodicSync intervals = StoreInternals.periodicSync(store);
        store.put(KEY, value(1), OS);
        int before = forces();
        intervals.request(TimeUnit.HOURS.toNanos(1));
        assertEquals(before, forces());
        intervals.request(1);
        assertEquals(before + 1, forces(), "a short sync interval is not delayed by a long one");
        store.put(KEY, value(2), OS);
        intervals.request(1);
        assertEquals(before + 2, forces());
    }

    /** Such writes are acknowledged immediately, while the interval's fsync is still running. */
    @Test
    void writesDuringIntervalFsyncAreSyncedByTheNext() throws Exception {
        close();
        open(Options.defaults()
                .mergePolicy(MergePolicy.manual())
                .durability(Durability.interval(Duration.ofMillis(1))));
        store.put(KEY, value(0));
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, GateDirectory::segment);
        store.put(KEY, value(1));
        gate.awaitArrivals(1);
        store.put(KEY, value(2));
        assertArrayEquals(value(2), store.get(KEY));
        int held = forces();
        directory.open(gate);
        Background.await(() -> forces() > held);
    }
}
