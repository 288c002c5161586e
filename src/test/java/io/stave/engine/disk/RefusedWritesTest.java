package io.stave.engine.disk;

import static io.stave.engine.disk.SmallDisk.MANUAL;
import static io.stave.engine.disk.SmallDisk.VALUE;
import static io.stave.engine.disk.SmallDisk.batch;
import static io.stave.engine.disk.SmallDisk.key;
import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.QuietLog;
import io.stave.engine.write.WriteRequest;
import java.io.InputStream;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a write which does not fit fails alone. The writes queue up behind a held fsync. */
@ExtendWith(QuietLog.class)
class RefusedWritesTest {

    private final SimulatedDirectory disk = SmallDisk.of(2 << 20);
    private final GateDirectory directory = new GateDirectory(disk);
    private final Stave store = Engine.open(directory, MANUAL.durability(Durability.SYNC), THREADED);
    private GateDirectory.Gate gate;
    private CompletableFuture<Long> first;

    @BeforeEach
    void holdFsync() throws InterruptedException {
        store.put(key(-1), VALUE);
        gate = directory.hold(GateDirectory.FileOp.FORCE, GateDirectory::segment);
        first = store.putAsync(key(-2), key(0));
        gate.awaitArrivals(1);
    }

    @AfterEach
    void close() {
        directory.open(gate);
        store.close();
    }

    private static StoreFullException refusal(CompletableFuture<?> write) {
        return assertInstanceOf(
                StoreFullException.class,
                assertThrows(CompletionException.class, write::join).getCause());
    }

    @Test
    void endlessStreamLeavesRoomForOtherPuts() {
        Options options = MANUAL.blobThreshold(20_000).blobChunkLength(4096);
        try (Stave other = Engine.open(SmallDisk.of(2 << 20), options, INLINE)) {
            long[] minSpare = {Long.MAX_VALUE};
            InputStream endless = new InputStream() {
                @Override
                public int read() {
                    return 0;
                }

                @Override
                public int read(byte[] into, int offset, int length) {
                    minSpare[0] = Math.min(minSpare[0], other.health().disk().spareBytes());
                    return Math.min(length, 4096);
                }
            };
            StoreFullException full = assertThrows(StoreFullException.class, () -> other.put(key(0), endless));
            assertTrue(minSpare[0] > 2 * VALUE.length, minSpare[0] + " bytes were left");
            assertTrue(full.usable().orElseThrow() > 1 << 20, full.getMessage());
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void oversizedBatchFailsAloneAndInOrder(boolean onlyDeletes) {
        Batch oversized = batch(0, onlyDeletes ? 0 : 200);
        for (int i = 0; i < 20; i++) {
            oversized.delete(new byte[60_000]);
        }
        var batch = store.applyAsync(oversized);
        var put = store.putAsync(key(1), VALUE);
        var delete = store.deleteAsync(key(-1));
        assertFalse(batch.isDone());
        directory.open(gate);
        refusal(batch);
        assertTrue(first.join() < put.join() && put.join() < delete.join());
    }

    @Test
    void writesInFlightCountAgainstTheSpace() throws Exception {
        var fitting = store.putAsync(key(1), new byte[1 << 20]);
        Background<Long> second =
                Background.run(() -> store.put(key(2), new byte[1 << 20])).awaitParkedOn(WriteRequest.class);
        var small = store.putAsync(key(3), VALUE);
        directory.open(gate);
        assertThrows(StoreFullException.class, second::join);
        assertTrue(fitting.join() < small.join());
    }

    @Test
    void smallWritesSurviveALargeOneWhoseSpaceAnotherProgramTakes() throws Exception {
        var large = store.putAsync(key(1), new byte[1 << 20]);
        Background<Long> put = Background.run(() -> store.put(key(2), VALUE)).awaitParkedOn(WriteRequest.class);
        Background<Long> delete = Background.run(() -> store.delete(key(-1))).awaitParkedOn(WriteRequest.class);
        disk.capacity(1 << 20);
        directory.open(gate);
        refusal(large);
        assertTrue(put.join() > 0 && delete.join() > 0);
    }

    @Test
    void writeThatWasAdmittedInVainCountsAsTheFirstRefusal() {
        var large = store.putAsync(key(1), new byte[1 << 20]);
        disk.capacity(1 << 20);
        directory.open(gate);
        refusal(large);
        assertThrows(StoreFullException.class, () -> store.putAsync(key(1), new byte[1 << 20]));
    }

    /**
     * The put joins a group on an earlier reading of the free space. The leader takes a new one for its first append.
     */
    @Test
    void putThatFreesSpaceIsMeasuredAfterTheLeaderRefusesIt() {
        directory.open(gate);
        store.put(key(1), new byte[3000]);
        store.close();
        SimulatedDirectory copy = disk.afterCrash(CrashState.everything());
        try (Stave reopened = Engine.open(copy, MANUAL, INLINE)) {
            copy.capacity(copy.used() + copy.free() - reopened.health().disk().spareBytes());
            reopened.put(key(1), new byte[2000]);
            assertThrows(StoreFullException.class, () -> reopened.put(key(2), new byte[3000]));
        }
    }

    @Test
    void numbersIncludeWhatTheRecordsNeedLater() {
        directory.open(gate);
        first.join();
        byte[] key = new byte[50_000];
        byte[] value = new byte[(int) store.health().disk().spareBytes() - 75_000];
        StoreFullException full = assertThrows(StoreFullException.class, () -> store.put(key, value));
        assertTrue(full.needed().orElseThrow() > full.usable().orElseThrow(), full::getMessage);
        assertTrue(
                full.getMessage().contains("take " + new Batch().put(key, value).bytes()), full::getMessage);
    }
}
