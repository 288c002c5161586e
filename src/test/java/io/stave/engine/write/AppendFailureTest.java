package io.stave.engine.write;

import static io.stave.engine.support.TestSettings.NEVER_IDLE;
import static io.stave.engine.support.TestSettings.THREADED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveException;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that a failed append leaves no trace, also fails the writes queued after it, and does not stop the store (I8).
 */
@ExtendWith(QuietLog.class)
class AppendFailureTest {

    /** Manual merges, so that only the test's writer writes to segments. */
    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());

    private static final WriteOptions OS = WriteOptions.defaults().durability(Durability.OS);
    private static final byte[] VALUE = "value".getBytes(UTF_8);

    @TempDir
    Path path;

    private GateDirectory directory;
    private Stave store;

    @BeforeEach
    void open() throws IOException {
        directory = new GateDirectory(RealDirectory.create(path));
        store = Engine.open(directory, OPTIONS, NEVER_IDLE);
    }

    @AfterEach
    void close() throws Exception {
        Background.start(store::close).join();
    }

    private static byte[] key(int i) {
        return ("key " + i).getBytes(UTF_8);
    }

    private static IOException full() {
        return new NoSpaceException("a segment", null);
    }

    /** Fails the next write to a segment, and only that one. Returns whether that write has failed by now. */
    private AtomicBoolean failNextWrite(IOException failure) {
        AtomicBoolean done = new AtomicBoolean();
        directory.rule((act, name, position, length) -> {
            // Ignore zero fills and preallocation, whose failures have no effect.
            if (act == FileOp.WRITE
                    && GateDirectory.segment(name)
                    && !Thread.currentThread().getName().equals("stave-roll")
                    && position > 0
                    && (position + length) % 4096 != 0 // zero fills end on a page boundary
                    && done.compareAndSet(false, true)) {
                throw failure;
            }
        });
        return done;
    }

    @Test
    void fullDiskFailsTheWriteButNotTheStore() {
        store.put(key(1), VALUE);
        failNextWrite(full());
        assertThrows(StoreFullException.class, () -> store.put(key(1), "other".getBytes(UTF_8)));
        assertArrayEquals(VALUE, store.get(key(1)));
        long version = store.put(key(2), new byte[5000]);
        assertEquals(version, store.getEntry(key(2)).version());
    }

    @Test
    void ioErrorFailsTheWriteButNotTheStore() {
        store.put(key(1), VALUE);
        failNextWrite(new IOException("Input/output error"));
        assertThrows(StoreIOException.class, () -> store.delete(key(1)));
        assertArrayEquals(VALUE, store.get(key(1)));
        store.delete(key(1));
        assertNull(store.get(key(1)));
    }

    /** The two groups are used alternately, and one whose write failed must accept any record again. */
    @Test
    void writesSucceedAfterFailedAppendsOfAnyLength() {
        for (int i = 1; i < 200; i++) {
            failNextWrite(full());
            int length = 100 * i;
            assertThrows(StoreFullException.class, () -> store.put(key(0), new byte[length]));
            store.put(key(i), new byte[length + 50]);
            store.put(key(i), new byte[length + 99]);
            assertEquals(length + 99, store.get(key(i)).length);
        }
        assertNull(store.get(key(0)));
    }

    /** The remaining space is kept for records. */
    @Test
    void zeroFillIsSkippedWhenSpaceIsLow() {
        AtomicInteger zeros = new AtomicInteger();
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.WRITE && GateDirectory.segment(name) && length > 2_000) {
                zeros.incrementAndGet();
            }
        });
        directory.usable(12_000_000);
        putAll(1, 300);
        assertEquals(0, zeros.get());
        directory.usable(-1);
        putAll(301, 6_000);
        assertTrue(zeros.get() > 0);
    }

    private void putAll(int from, int to) {
        for (int i = from; i <= to; i++) {
            store.put(key(i), new byte[1_000], OS);
        }
    }

    @Test
    void failedAppendIsNeverResurrected() throws IOException {
        store.put(key(1), VALUE);
        // Fail the second half of a large value, when the first is already in the file.
        int written = directory.count(FileOp.WRITE, GateDirectory::segment);
        byte[] large = new byte[1 << 20];
        Arrays.fill(large, (byte) 7);
        GateDirectory.Rule rule = directory.rule((act, name, position, length) -> {
            if (act == FileOp.WRITE && length > large.length) {
                throw new GateDirectory.TornWrite(large.length / 2, full());
            }
        });
        assertThrows(StoreFullException.class, () -> store.put(key(2), large));
        assertTrue(directory.count(FileOp.WRITE, GateDirectory::segment) > written + 100, "the rollback wrote zeros");
        directory.remove(rule);
        assertNull(store.get(key(2)));
        store.put(key(3), VALUE);
        store.close();
        store = Stave.open(path);
        assertTrue(store.recoveryReport().cuts().isEmpty());
        assertArrayEquals(VALUE, store.get(key(1)));
        assertNull(store.get(key(2)));
        assertArrayEquals(VALUE, store.get(key(3)));
    }

    @Test
    void failedRollbackOfAnAppendStopsTheStore() throws IOException {
        store.put(key(1), VALUE);
        byte[] large = new byte[600_000];
        Arrays.fill(large, (byte) 1); // zeros would leave nothing to undo
        AtomicBoolean torn = new AtomicBoolean();
        IOException cause = new IOException("Input/output error");
        GateDirectory.Rule rule = directory.rule((act, name, position, length) -> {
            if (act == FileOp.WRITE && length > large.length) {
                torn.set(true);
                throw new GateDirectory.TornWrite(large.length / 2, cause);
            } else if (act == FileOp.WRITE && torn.get()) {
                throw cause;
            }
        });
        assertThrows(StoreFailedException.class, () -> store.put(key(2), large));
        directory.remove(rule);
        StoreFailedException later = assertThrows(StoreFailedException.class, () -> store.put(key(3), VALUE));
        assertTrue(later.getMessage().contains("cannot undo a failed append"), later::getMessage);
        assertArrayEquals(VALUE, store.get(key(1)));
        assertNull(store.get(key(2)));
        store.close();
        store = Stave.open(path);
        assertArrayEquals(VALUE, store.get(key(1)));
        store.put(key(3), VALUE);
    }

    /** No caller asked for the marker, so lacking a file descriptor to remap must not stop the store. */
    @Test
    void failedRemapForSyncMarkerIsHarmless() {
        int mapped = 64 * 1024;
        int before = 64 + 20 + 20 + key(1).length; // header, marker, record
        store.put(key(1), new byte[mapped - 10 - before], OS);
        int extended = directory.count(FileOp.EXTEND, GateDirectory::segment);
        GateDirectory.Rule rule =
                directory.fail(FileOp.OPEN, GateDirectory::segment, new IOException("Too many open files"));
        StoreInternals.periodicSync(store).mark();
        directory.remove(rule);
        assertEquals(extended + 1, directory.count(FileOp.EXTEND, GateDirectory::segment), "test precondition");
        store.put(key(2), VALUE);
        assertArrayEquals(VALUE, store.get(key(2)));
    }

    /** A condition may depend on the failed write, so nothing queued after it is appended as it is. */
    @Test
    void writesQueuedAfterAFailedAppendAreReevaluatedOrFail() throws Exception {
        long first = store.put(key(1), VALUE);
        GateDirectory.Gate gate = directory.hold(FileOp.WRITE, GateDirectory::segment);
        failNextWrite(full());
        Background<Long> failing = Background.run(() -> store.put(key(1), "second".getBytes(UTF_8)));
        gate.awaitArrivals(1);
        Background<Long> conditional =
                Background.run(() -> store.compareAndSet(key(1), first + 1, "third".getBytes(UTF_8)));
        conditional.awaitParkedOn(WriteRequest.class);
        CompletableFuture<Long> async = store.putAsync(key(2), VALUE);
        directory.open(gate);
        assertThrows(StoreFullException.class, failing::join);
        assertEquals(0, conditional.join());
        ExecutionException failure = assertThrows(ExecutionException.class, async::get);
        assertTrue(failure.getCause() instanceof StoreFullException);
        assertArrayEquals(VALUE, store.get(key(1)));
        assertNull(store.get(key(2)));
        assertTrue(store.compareAndSet(key(1), first, "third".getBytes(UTF_8)) > 0);
    }

    @Test
    void putIfAbsentSucceedsIfConflictingPendingPutFails() throws Exception {
        GateDirectory.Gate gate = directory.hold(FileOp.WRITE, GateDirectory::segment);
        failNextWrite(full());
        Background<Long> failing = Background.run(() -> store.put(key(1), VALUE));
        gate.awaitArrivals(1);
        Background<Long> absent = Background.run(() -> store.putIfAbsent(key(1), "mine".getBytes(UTF_8)));
        absent.awaitParkedOn(WriteRequest.class);
        directory.open(gate);
        assertThrows(StoreFullException.class, failing::join);
        assertTrue(absent.join() > 0);
        assertArrayEquals("mine".getBytes(UTF_8), store.get(key(1)));
    }

    /** One failure affects one group and the next, however many writers retry immediately. */
    @Test
    void oneFailureDoesNotFailAllLaterWrites() throws Exception {
        for (int round = 0; round < 20; round++) {
            AtomicBoolean injected = failNextWrite(full());
            AtomicInteger failures = new AtomicInteger();
            List<Background<Boolean>> writers = new ArrayList<>();
            for (int t = 0; t < 6; t++) {
                int thread = t;
                writers.add(Background.start(() -> {
                    for (int i = 0; i < 40; ) {
                        try {
                            store.put(key(100 * thread + i), VALUE);
                            i++;
                        } catch (StoreFullException e) {
                            failures.incrementAndGet();
                        }
                    }
                }));
            }
            for (Background<Boolean> writer : writers) {
                writer.join();
            }
            assertTrue(injected.get()); // no caller need see it, since writes that fail together are repeated
            assertTrue(failures.get() <= writers.size(), failures + " writes failed");
        }
    }

    /** Acknowledged writes can be synced even if another write in the same group fails. */
    @Test
    void syncSucceedsWhileOtherWritesFail() throws Exception {
        store.put(key(1), VALUE, OS);
        GateDirectory.Gate gate = directory.hold(FileOp.WRITE, GateDirectory::segment);
        failNextWrite(full());
        Background<Long> failing = Background.run(() -> store.put(key(2), VALUE, OS));
        gate.awaitArrivals(1);
        Background<Boolean> sync = Background.start(store::sync).awaitParkedOn(WriteRequest.class);
        int forces = directory.count(FileOp.FORCE, GateDirectory::segment);
        directory.open(gate);
        assertThrows(StaveException.class, failing::join);
        assertTrue(sync.join());
        assertTrue(directory.count(FileOp.FORCE, GateDirectory::segment) > forces);
    }

    private static long segmentsIn(GateDirectory directory) throws IOException {
        return directory.list().stream().filter(GateDirectory::segment).count();
    }

    /** Each failed attempt to create a segment is rolled back. */
    @Test
    void failedManifestEditLeavesNoSegmentBehind() throws IOException {
        store.close();
        directory = new GateDirectory(RealDirectory.create(path));
        store = Engine.open(directory, OPTIONS.segmentLength(4096), THREADED);
        store.put(key(0), new byte[3980]); // fills the first mapping exactly, so no remap is pending release
        int mappings = directory.mappings() - 1; // sealing frees the full segment's hint buffer
        long segments = segmentsIn(directory);
        GateDirectory.Rule rule = directory.fail(FileOp.CREATE, name -> name.startsWith("MANIFEST"), full());
        for (int i = 0; i < 3; i++) {
            assertThrows(StoreFullException.class, () -> store.put(key(1), VALUE));
        }
        Background.await(() -> directory.mappings() <= mappings);
        assertEquals(mappings, directory.mappings());
        assertEquals(segments, segmentsIn(directory));
        directory.remove(rule);
        store.put(key(1), VALUE);
        assertArrayEquals(VALUE, store.get(key(1)));
    }
}
