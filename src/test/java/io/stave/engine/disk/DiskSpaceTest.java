package io.stave.engine.disk;

import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.DiskRoom.Level;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.StoreListener;
import io.stave.engine.Engine;
import io.stave.engine.common.EventDispatcher;
import io.stave.engine.disk.MergeSpace.Reservation;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.io.WritableFile;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.segments.TestSegments;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.LogFile;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests the disk space that puts must leave free, and how much of it deletes and merges may use (I8). */
@ExtendWith(QuietLog.class)
class DiskSpaceTest {

    private static final long SEGMENT = 100_000;
    private static final long MARGIN = 64 << 10;
    private static final long DELETES = 128 << 10;
    private static final long URGENT = Long.MAX_VALUE;
    private static final long VOLUME = 1L << 30;

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final GateDirectory directory = new GateDirectory(disk);
    private final AtomicInteger refusals = new AtomicInteger();
    private Reserve reserve;
    private DiskSpace space;

    @BeforeEach
    void volume() {
        disk.capacity(VOLUME);
        space = space(SEGMENT);
    }

    private DiskSpace space(long segmentLength, Segment... segments) {
        try {
            LiveSegments live = new LiveSegments(List.of(segments));
            reserve = Reserve.open(directory);
            return new DiskSpace(
                    new DiskLimit(directory, 0),
                    live,
                    new SegmentSizing(live, MergePolicy.automatic(), segmentLength, 1L << 40),
                    reserve,
                    () -> 0,
                    refusals::incrementAndGet,
                    new EventDispatcher(Path.of("test"), StoreListener.NONE, INLINE));
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    /** Returns the space reserved for a merge: the copies, 25% for their hint, a MANIFEST, and partly filled blocks. */
    private static long merge(long copies, int segments) {
        return copies * 5 / 4 + ManifestFile.length(segments + 1, false) + 8 * 4096;
    }

    private static final long MERGE = merge(SEGMENT, 0);

    /** The space that puts must leave free. */
    private static final long KEPT = MERGE + DELETES + MARGIN;

    private Segment sealed(long length, long live) throws IOException {
        Mapping mapping = directory.allocate(1);
        Segment segment = Segment.sealed(
                directory,
                TestSegments.sealed(LogFile.STORE, 1, mapping, length, 2).listed(),
                mapping);
        segment.addLive(live);
        return segment;
    }

    @Test
    void writeIsAdmittedIfReservedDiskSpaceStaysFree() throws IOException {
        directory.usable(KEPT + 1000);
        space.admit(1000, 0, 0, 0, 0);
        assertEquals(0, refusals.get());
    }

    @Test
    void writeIsRejectedIfItNeedsReservedDiskSpace() {
        directory.usable(KEPT + 1000);
        StoreFullException full = assertThrows(StoreFullException.class, () -> space.admit(1001, 0, 0, 0, 0));
        assertTrue(full.getMessage().contains("1001") && full.getMessage().contains("1000"), full.getMessage());
        assertEquals(1, refusals.get(), "the rejection triggers a merge");
    }

    @Test
    void freeSpaceCheckCountsTheWritesHintEntry() throws IOException {
        directory.usable(KEPT + 1000);
        assertThrows(StoreFullException.class, () -> space.admit(980, 21, 0, 0, 0));
        space.admit(980, 20, 0, 0, 0);
    }

    @Test
    void diskSpaceIsReservedForUnwrittenHintFiles() throws IOException {
        Segment active = Segment.synced(new SimulatedDirectory(), LogFile.STORE, 1, directory.allocate(1), 5000, 1, 9);
        active.hint().addPendingBytes(700);
        space = space(SEGMENT, active);
        directory.usable(merge(SEGMENT, 1) + DELETES + MARGIN + 1000);
        assertThrows(StoreFullException.class, () -> space.admit(301, 0, 0, 0, 0));
        space.admit(300, 0, 0, 0, 0);
    }

    @Test
    void deletesMayUseDiskSpaceThatPutsMayNot() throws IOException {
        directory.usable(KEPT);
        assertThrows(StoreFullException.class, () -> space.admit(1, 0, 0, 0, 0));
        space.admit(DELETES + MARGIN - 100, 100, 0, URGENT, 0);
        directory.usable(MERGE + 100);
        space.admit(50, 50, 0, URGENT, 0);
        assertThrows(
                StoreFullException.class,
                () -> space.admit(51, 50, 0, URGENT, 0),
                "the remaining space is reserved for merges");
    }

    /** A running merge has already consumed its part of the reserve. */
    @Test
    void mergeOutputAlreadyWrittenIsNotReservedTwice() throws IOException {
        space.round().begin(List.of(sealed(80_000, 60_000)));
        space.reserveOutput(60_000).written();
        directory.usable(KEPT - 60_000 + 1000);
        space.admit(1000, 0, 0, 0, 0);
        space.round().end();
        assertThrows(StoreFullException.class, () -> space.admit(1, 0, 0, 0, 0));
    }

    /** Otherwise puts could claim the same space, which is free until the merge writes it. */
    @Test
    void writesCannotUseSpaceReservedForMergeOutput() throws IOException {
        space.round().begin(List.of(sealed(80_000, 60_000)));
        Reservation reserved = space.reserveOutput(60_000);
        directory.usable(MERGE + 100);
        assertThrows(StoreFullException.class, () -> space.admit(101, 0, 0, URGENT, 0));
        space.admit(100, 0, 0, URGENT, 0);
        reserved.close();
        assertThrows(StoreFullException.class, () -> space.admit(101, 0, 0, URGENT, 0));
        space.reserveOutput(60_000).written();
        directory.usable(MERGE - 60_000 + 100);
        assertThrows(StoreFullException.class, () -> space.admit(101, 0, 0, URGENT, 0));
        space.admit(100, 0, 0, URGENT, 0);
    }

    /** Otherwise it would briefly count twice: as about to be freed, and as free. */
    @Test
    void spaceFreedByMergeRefillsTheMergeReserveFirst() throws IOException {
        Segment input = sealed(50_000, 40_000);
        space.round().begin(List.of(input));
        space.reserveOutput(40_000).written();
        directory.usable(MERGE - 40_000);
        space.round().deleteInput(input, () -> directory.usable(MERGE + 10_000));
        assertThrows(StoreFullException.class, () -> space.admit(10_001, 0, 0, URGENT, 0));
        space.admit(10_000, 0, 0, URGENT, 0);
        space.round().begin(List.of(sealed(50_000, 40_000)));
        space.reserveOutput(40_000).written();
        directory.usable(MERGE - 40_000);
        space.round().abandon(() -> directory.usable(MERGE));
        assertThrows(StoreFullException.class, () -> space.admit(1, 0, 0, URGENT, 0));
    }

    @Test
    void refillLeavesTheSpaceOfAnAdmittedAppend() throws IOException {
        disk.capacity(KEPT);
        space.refill();
        space.admit(DELETES, 0, 0, URGENT, 0);
        space.refill();
        assertTrue(disk.usableBytes() >= DELETES);
        space.appended();
        space.refill();
        assertEquals(MERGE + DELETES, reserve.bytes());
    }

    /** The delete must not be rejected while the input file is being removed. */
    @Test
    void deleteOnFullDiskWaitsWhileMergeInputIsBeingRemoved() throws Exception {
        Segment input = sealed(50_000, 40_000);
        space.round().begin(List.of(input));
        space.reserveOutput(40_000).written();
        directory.usable(MERGE - 40_000);
        AtomicReference<Throwable> outcome = new AtomicReference<>();
        Thread deleter = new Thread(() -> {
            try {
                space.admit(10_000, 0, 0, URGENT, 0);
            } catch (Throwable e) {
                outcome.set(e);
            }
        });
        space.round().deleteInput(input, () -> {
            deleter.start();
            while (!Background.isBlocked(deleter) && deleter.isAlive()) {
                Thread.onSpinWait();
            }
            directory.usable(MERGE + 10_000);
        });
        deleter.join();
        assertNull(outcome.get());
    }

    @Test
    void writesCannotUseSpaceReservedForHintBeingWritten() throws IOException {
        directory.usable(MERGE + 1000);
        space.writeHint(1, 600, false, () -> {
            assertThrows(StoreFullException.class, () -> space.admit(401, 0, 0, URGENT, 0));
            space.admit(400, 0, 0, URGENT, 0);
        });
        space.admit(401, 0, 0, URGENT, 0);
    }

    /** A merge can add hints that its inputs lacked. If deletes used up that space, eventually no merge could start. */
    @Test
    void spaceIsReservedIfMergeOutputExceedsItsInput() throws IOException {
        space.round().begin(List.of(sealed(50_000, 50_000)));
        space.reserveOutput(90_000).written();
        directory.usable(MERGE - 50_000 + 100);
        space.admit(100, 0, 0, URGENT, 0);
        assertThrows(StoreFullException.class, () -> space.admit(101, 0, 0, URGENT, 0));
    }

    /**
     * A check is trusted for half of the space it found, so that other users of the volume cannot exhaust the rest
     * unnoticed.
     */
    @Test
    void cachedFreeSpaceIsRefreshedOnceHalfOfItIsUsed() throws IOException {
        directory.usable(KEPT + 100_000);
        space.admit(20_000, 0, 0, 0, 0); // 80,000 left, half of it usable without a recheck
        directory.usable(0);
        space.admit(40_000, 0, 0, 0, 0);
        assertThrows(StoreFullException.class, () -> space.admit(1, 0, 0, 0, 0));
        directory.usable(KEPT + 10);
        space.admit(10, 0, 0, 0, 0);
    }

    @Test
    void freeSpaceIsQueriedAgainAfterARejectedWrite() {
        directory.usable(KEPT + 100);
        assertThrows(StoreFullException.class, () -> space.admit(101, 0, 0, 0, 0));
        directory.usable(0);
        assertThrows(StoreFullException.class, () -> space.admit(1, 0, 0, 0, 0));
    }

    @Test
    void reservedSpaceIsAtMostAnEighthOfTheVolume() throws IOException {
        space = space(1L << 60, sealed(1L << 60, 0));
        directory.usable(VOLUME / 8 + MARGIN + 1000);
        space.admit(1000, 0, 0, 0, 0);
        assertThrows(StoreFullException.class, () -> space.admit(1 << 20, 0, 0, 0, 0));
    }

    @Test
    void reservedSpaceSufficesToMergeTheLargestSegment() throws IOException {
        space = space(SEGMENT, sealed(300_000, 250_000));
        directory.usable(merge(250_000, 1) + DELETES + MARGIN);
        space.admit(1, 0, 0, URGENT, 0);
        assertThrows(StoreFullException.class, () -> space.admit(1, 0, 0, 0, 0));
        directory.usable(merge(250_000, 1));
        assertTrue(space.mergeRoom().forCopies() >= 250_000);
        assertTrue(space.mergeRoom().forCopies() < 300_000);
    }

    @Test
    void diskPressureIsReportedBeforeWritesAreRejected() throws IOException {
        directory.usable(KEPT + 2 * SEGMENT);
        assertEquals(Level.AMPLE, space.pressure());
        directory.usable(KEPT + 2 * SEGMENT - 1);
        assertEquals(Level.LOW, space.pressure());
        directory.usable(MERGE + DELETES / 2);
        assertEquals(Level.LOW, space.pressure());
        directory.usable(MERGE + DELETES / 2 - 1);
        assertEquals(Level.EXHAUSTED, space.pressure());
    }

    @Test
    void hintAndStatsFilesDoNotUseSpaceReservedForMerges() throws IOException {
        directory.usable(MERGE + 500);
        space.writeHint(1, 500, false, () -> {});
        assertThrows(NoSpaceException.class, () -> space.writeHint(1, 501, false, () -> {}));
        directory.usable(MERGE + DELETES + 500);
        assertTrue(space.roomForOptionalFile(500));
        assertFalse(space.roomForOptionalFile(501));
    }

    /** If the inputs had no hints, the merge could leave the disk fuller than before. */
    @Test
    void mergeSkipsHintFileIfNextMergeWouldLackSpace() throws IOException {
        List<Segment> inputs = List.of(sealed(50_000, 10_000));
        space.round().begin(inputs);
        space.reserveOutput(10_000).written();
        directory.usable(MERGE - 10_000);
        space.reserveOutputHint(2, 40_000, 0);
        space.round().begin(inputs);
        space.reserveOutput(45_000).written();
        directory.usable(MERGE - 45_000);
        assertThrows(NoSpaceException.class, () -> space.reserveOutputHint(2, 40_000, 0));
        try (var hint = directory.create("0000000000000001.hint")) {
            hint.write(ByteBuffer.allocate(40_000), 0);
        }
        space.round().begin(inputs);
        space.reserveOutput(45_000).written();
        space.reserveOutputHint(2, 40_000, 0); // the new hint replaces the input's hint
        directory.usable(40_000);
        assertThrows(
                NoSpaceException.class,
                () -> space.reserveOutputHint(2, 40_000, 0),
                "space is reserved for the MANIFEST");
    }

    @Test
    void reserveFileExistsOnlyWhileDiskSpaceIsLow() throws IOException {
        disk.capacity(4 << 20);
        long all = disk.usableBytes();
        space.refill();
        assertTrue(space.tight());
        long held = all - disk.usableBytes();
        assertTrue(held > MERGE && held <= 4 << 17, () -> held + " bytes");
        directory.usable(100);
        space.reserveOutput(50_000).written();
        assertEquals(all - held + 50_000 + 2 * 16_384 - 100, disk.usableBytes(), 4096);
        directory.usable(-1);
        space.round().end();
        space.refill();
        assertEquals(all - held, disk.usableBytes());
        assertTrue(reserve.shrinkForManifest(1, 0));
        assertTrue(disk.usableBytes() > all - held);
        disk.capacity(VOLUME);
        space.refill();
        assertFalse(disk.exists(StoreFiles.RESERVE));
        assertFalse(space.tight());
        space.close();
        assertFalse(reserve.shrinkForManifest(1, 0));
        assertEquals(List.of(), disk.leaks());
    }

    @Test
    void fullStoreCanBeReadEmptiedAndReused() throws IOException {
        Options options = Options.defaults().segmentLength(64 * 1024).mergePolicy(MergePolicy.manual());
        disk.capacity(2 << 20);
        try (Stave store = Engine.open(directory, options, THREADED)) {
            for (int i = 0; i < 100; i++) {
                store.put(key(i), new byte[4000]);
            }
            assertThrows(StoreFullException.class, () -> {
                for (int i = 0; i < 1000; i++) {
                    store.put(key(99), new byte[4000]);
                }
            });
            assertEquals(4000, store.get(key(0)).length);
            for (int i = 0; i < 90; i++) {
                assertTrue(store.delete(key(i)) > 0);
            }
            assertTrue(store.merge().bytesReclaimed() > 80 * 4000);
            assertTrue(store.put(key(100), new byte[4000]) > 0);
            assertNull(store.get(key(0)));
            assertEquals(4000, store.get(key(95)).length);
        }
        assertEquals(List.of(), disk.leaks());
    }

    private static byte[] key(int i) {
        return ("key " + i).getBytes(UTF_8);
    }

    @Test
    void reserveThatAPowerLossHasLeftWithoutBlocksIsAllocatedAgain() throws IOException {
        disk.capacity(8 << 20);
        try (WritableFile file = disk.create(StoreFiles.RESERVE)) {
            file.extend(MERGE + DELETES);
        }
        space(SEGMENT).refill();
        assertEquals(MERGE + DELETES, disk.used());

        int operations = disk.operations();
        space(SEGMENT).refill();
        assertEquals(operations, disk.operations(), "an intact one is kept");
    }
}
