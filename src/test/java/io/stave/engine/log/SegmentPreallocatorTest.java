package io.stave.engine.log;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.StoreFullException;
import io.stave.StoreIOException;
import io.stave.engine.Engine;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the creation of the next segment before the log needs it. */
class SegmentPreallocatorTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());
    private static final String SECOND = "0000000000000002.seg";

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    private static Stave open(StoreDirectory directory) {
        return Engine.open(directory, OPTIONS, INLINE);
    }

    private static byte[] key(int i) {
        return new byte[] {(byte) i};
    }

    /** Three of these puts fill more than half a segment, and four fill it. */
    private static void put(Stave store, int key) {
        store.put(key(key), new byte[900]);
    }

    private static void put(Stave store, int from, int to) {
        for (int key = from; key <= to; key++) {
            put(store, key);
        }
    }

    private List<Long> listed() throws IOException {
        return ManifestFile.read(disk).segments().stream()
                .map(ListedSegment::id)
                .toList();
    }

    @Test
    void nextSegmentIsInManifestBeforeTheActiveOneIsFull() throws IOException {
        try (Stave store = open(directory)) {
            put(store, 1, 3);
            assertEquals(List.of(1L), listed());
            put(store, 4);
            assertEquals(List.of(1L, 2L), listed());
            assertEquals(1, store.stats().segments().size(), "the preallocated segment is not in use yet");
            AtomicInteger created = new AtomicInteger();
            directory.rule((act, name, position, length) -> {
                if (act == FileOp.CREATE && GateDirectory.segment(name)) {
                    created.incrementAndGet();
                }
            });
            put(store, 5);
            assertEquals(0, created.get());
            assertEquals(SECOND, store.stats().segments().get(1).fileName());
        }
    }

    @Test
    void closeRemovesTheUnusedPreallocatedSegment() throws IOException {
        Stave store = open(directory);
        put(store, 1, 4);
        assertTrue(disk.list().contains(SECOND));
        store.close();
        assertEquals(List.of(), disk.leaks());
        SimulatedDirectory closed = disk.afterCrash(CrashState.everything());
        assertFalse(closed.list().contains(SECOND));
        assertEquals(1, ManifestFile.read(closed).segments().size());
        try (Stave again = open(closed)) {
            assertTrue(again.recoveryReport().clean());
        }
    }

    @Test
    void unusedSegmentIsSilentlyDroppedAfterCrash() throws IOException {
        put(open(directory), 1, 4);
        SimulatedDirectory after = disk.crash(CrashState.everything());
        assertTrue(after.list().contains(SECOND));
        try (Stave recovered = open(after)) {
            RecoveryReport report = recovered.recoveryReport();
            assertEquals(4, recovered.stats().keys());
            assertEquals(List.of(), report.cuts());
            assertEquals(List.of(), report.droppedSegments());
            assertEquals(1, report.segmentsScanned());
            assertFalse(after.list().contains(SECOND));
        }
    }

    @Test
    void failedPreallocationIsRetriedOnRoll() throws IOException {
        try (Stave store = open(directory)) {
            put(store, 1, 3);
            AtomicInteger failed = new AtomicInteger();
            GateDirectory.Rule rule = directory.rule((act, name, position, length) -> {
                if (act == FileOp.CREATE && GateDirectory.segment(name)) {
                    failed.incrementAndGet();
                    throw new IOException("Input/output error");
                }
            });
            put(store, 4);
            assertEquals(1, failed.get());
            assertThrows(StoreIOException.class, () -> put(store, 5), "the roll needs the segment now");
            directory.remove(rule);
            put(store, 5, 9);
            assertEquals(9, store.stats().keys());
        }
    }

    @Test
    void failedFsyncInPreallocationStopsTheStore() {
        Stave store = open(directory);
        put(store, 1, 3);
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.FORCE && name.equals(SECOND)) {
                throw new ForceFailedException(name, new IOException("Input/output error"));
            }
        });
        put(store, 4); // a synced write
        assertThrows(StoreFailedException.class, () -> put(store, 5));
        assertEquals(900, store.get(key(3)).length);
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    @Test
    void failedPredecessorLinkWriteIsRetriedByTheNextAppend() {
        Stave store = open(directory);
        put(store, 1, 4);
        GateDirectory.Rule rule = directory.rule((act, name, position, length) -> {
            if (act == FileOp.WRITE && name.equals(SECOND) && position == SegmentHeader.LENGTH) {
                throw new IOException("Input/output error");
            }
        });
        assertThrows(StoreIOException.class, () -> put(store, 5));
        directory.remove(rule);
        put(store, 6);
        try (Stave recovered = open(disk.crash(CrashState.syncedOnly()))) {
            assertEquals(5, recovered.stats().keys());
            assertNull(recovered.get(key(5)));
            assertEquals(900, recovered.get(key(6)).length);
            assertEquals(List.of(), recovered.recoveryReport().cuts());
        }
    }

    /** Its link is never synced. If the next segment referred to it, a power failure would lose acknowledged writes. */
    @Test
    void newSegmentNeverLinksToAnEmptyPredecessor() {
        Stave store = open(directory);
        put(store, 1, 4);
        GateDirectory.Rule appends = directory.rule((act, name, position, length) -> {
            if (act == FileOp.WRITE && name.equals(SECOND) && position > SegmentHeader.LENGTH) {
                throw new IOException("Input/output error");
            }
        });
        GateDirectory.Rule seals = directory.rule((act, name, position, length) -> {
            if (act == FileOp.CREATE && name.equals("MANIFEST.tmp")) {
                throw new NoSpaceException(name, "No space left on device");
            }
        });
        assertThrows(StoreIOException.class, () -> put(store, 5));
        assertThrows(StoreFullException.class, store::merge);
        directory.remove(appends);
        directory.remove(seals);
        put(store, 6);
        for (CrashState state : List.of(CrashState.syncedOnly(), CrashState.everything())) {
            try (Stave recovered = open(disk.afterCrash(state))) {
                assertEquals(5, recovered.stats().keys());
                assertArrayEquals(new byte[900], recovered.get(key(6)));
                assertEquals(List.of(), recovered.recoveryReport().cuts());
            }
        }
    }

    @Test
    void writersDoNotWaitWhileTheActiveSegmentHasSpace() throws Exception {
        try (Stave store = Engine.open(directory, OPTIONS.durability(Durability.OS), THREADED)) {
            waitForTheSecond(store);
            assertEquals(1500, store.get(key(4)).length);
        }
    }

    /** It may grow to twice its length. */
    @Test
    void fullSegmentGrowsWhileTheNextIsBeingCreated() throws Exception {
        Options growing = OPTIONS.segmentLength(32 << 20).durability(Durability.OS);
        try (Stave store = Engine.open(directory, growing, THREADED)) {
            Gate creation = directory.hold(FileOp.FORCE, SECOND::equals);
            int put = 0;
            for (long bytes = 0; bytes + 200_020 <= 8 << 20; bytes += 200_020) {
                store.put(key(put++), new byte[200_000]);
            }
            creation.awaitArrivals(1);
            assertTrue(
                    store.stats().segments().get(0).length() > 6 << 20, "the segment grew beyond its 4 MiB capacity");
            assertEquals(1, store.stats().segments().size());
            Background<Long> next = Background.run(() -> store.put(key(100), new byte[200_000]));
            next.awaitWaiting();
            assertNull(store.get(key(100)));
            directory.open(creation);
            assertTrue(next.join() > 0);
            assertEquals(SECOND, store.stats().segments().get(1).fileName());
            assertEquals(put + 1, store.stats().keys());
        }
    }

    private static List<Long> lengths(Stave store) {
        return store.stats().segments().stream().map(SegmentStats::length).toList();
    }

    /**
     * Garbage in the active segment cannot be merged, so a large batch must not enlarge the segment for later writes.
     */
    @Test
    void smallPutStartsNewSegmentAfterAnOversizedBatch() {
        try (Stave store = Engine.open(disk, OPTIONS.segmentLength(256 << 20), INLINE)) {
            store.put(key(0), new byte[100]);
            Batch batch = new Batch();
            for (int i = 1; i <= 4; i++) {
                batch.put(key(i), new byte[1 << 20]);
            }
            store.apply(batch);
            int segments = lengths(store).size();
            store.put(key(5), new byte[100]);
            assertEquals(
                    segments + 1, lengths(store).size(), () -> lengths(store).toString());
        }
    }

    @Tag("long")
    @Test
    void largeBatchesShareASegmentInALargeStore() {
        try (Stave store = Engine.open(disk, OPTIONS.segmentLength(256 << 20), INLINE)) {
            byte[] value = new byte[1 << 20];
            for (int i = 0; i < 100; i++) {
                store.apply(new Batch().put(key(i / 2), value)); // with garbage, or segments would be longer anyway
            }
            List<Long> lengths = lengths(store);
            assertTrue(lengths.stream().noneMatch(length -> length > 100 << 20 >> 3), lengths::toString);
            // Check the last segments before the active one. Each must exceed four batches, although 1/32 of the store
            // is less.
            for (long length : lengths.subList(lengths.size() - 5, lengths.size() - 1)) {
                assertTrue(length > 4 << 20, lengths::toString);
            }
        }
    }

    /** If the four fsyncs take longer than filling half a segment, they get a whole segment's time. */
    @Test
    void preallocationStartsEarlierAfterWritersWaited() throws Exception {
        try (Stave store = Engine.open(directory, OPTIONS.durability(Durability.OS), THREADED)) {
            waitForTheSecond(store);
            store.put(key(5), new byte[10]);
            Background.await(() -> disk(3));
            assertEquals(2, store.stats().segments().size());
        }
    }

    /** An empty segment may be dropped, which would leave its preallocated successor without a predecessor. */
    @Test
    void noSegmentIsPreallocatedAfterAnEmptyOne() throws Exception {
        Stave store = Engine.open(directory, OPTIONS.durability(Durability.OS), THREADED);
        waitForTheSecond(store);
        store.put(key(4), new byte[10]); // garbage makes the second segment eligible for a merge
        Background.await(() -> disk(3));
        AtomicBoolean failing = new AtomicBoolean(true);
        directory.rule((act, name, position, length) -> {
            if (failing.get() && act == FileOp.WRITE && name.compareTo(SECOND) > 0 && position > SegmentHeader.LENGTH) {
                throw new IOException("Input/output error");
            }
        });
        Gate seal = directory.hold(FileOp.CREATE, "MANIFEST.tmp"::equals);
        assertThrows(StoreIOException.class, () -> store.put(key(5), new byte[2500]));
        seal.awaitArrivals(1); // of the second segment, which stays active meanwhile
        assertThrows(StoreIOException.class, () -> store.put(key(5), new byte[2500]));
        Background<MergeReport> merge = Background.run(() -> store.merge(List.of(2L)));
        merge.awaitWaiting();
        directory.open(seal);
        assertEquals(1, merge.join().outputs().size());
        failing.set(false);
        store.put(key(6), new byte[100]);
        store.close();
        try (Stave again = open(disk.afterCrash(CrashState.everything()))) {
            assertEquals(5, again.stats().keys());
            assertTrue(again.recoveryReport().clean());
        }
    }

    /** Makes a writer wait for the second segment and then continue in it. */
    private void waitForTheSecond(Stave store) throws Exception {
        Gate creation = directory.hold(FileOp.FORCE, SECOND::equals);
        store.put(key(1), new byte[2500]);
        store.put(key(2), new byte[100]);
        creation.awaitArrivals(1);
        store.put(key(3), new byte[100]);
        Background<Long> put = Background.run(() -> store.put(key(4), new byte[1500]));
        put.awaitWaiting();
        assertNull(store.get(key(4)));
        directory.open(creation);
        assertTrue(put.join() > 0);
        assertEquals(SECOND, store.stats().segments().get(1).fileName());
    }

    private boolean disk(int segments) {
        try {
            return listed().size() == segments;
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    @Test
    void failedBackgroundFsyncIsReportedNoLaterThanClose() {
        Stave store = Engine.open(directory, OPTIONS.durability(Durability.OS), INLINE);
        put(store, 1, 3);
        directory.fail(
                FileOp.FORCE, SECOND::equals, new ForceFailedException(SECOND, new IOException("Input/output error")));
        put(store, 4);
        assertThrows(StoreFailedException.class, store::close);
        assertEquals(List.of(), disk.leaks());
    }

    @Test
    void undeletableFileDoesNotFailTheClose() throws IOException {
        Stave store = open(directory);
        put(store, 1, 4);
        directory.fail(FileOp.DELETE, SECOND::equals, new IOException("Operation not permitted"));
        store.close();
        SimulatedDirectory left = disk.afterCrash(CrashState.everything());
        try (Stave again = open(left)) {
            assertTrue(again.recoveryReport().clean());
            assertEquals(4, again.stats().keys());
            assertFalse(left.list().contains(SECOND));
        }
    }
}
