package io.stave.engine.segments;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.PageCache;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Executor;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SegmentAppenderTest {

    private static final StoreId STORE = new StoreId(1, 2);
    private static final int PAGE = 4096;

    @TempDir
    Path path;

    private final List<Mapping> retired = new ArrayList<>();
    private Executor background = Runnable::run;
    private GateDirectory directory;
    private SegmentAppender appender;

    @BeforeEach
    void create() throws IOException {
        directory = new GateDirectory(RealDirectory.create(path));
        appender = appender(1 << 20);
    }

    private SegmentAppender appender(long capacity) throws IOException {
        SegmentHeader header = new SegmentHeader(STORE, 7 + directory.list().size(), 1, 0);
        SegmentAppender created = SegmentAppender.create(directory, header, capacity, retired::add, background);
        created.begin(1, 0, 0, capacity);
        return created;
    }

    private void append(byte[] bytes) throws IOException {
        appender.reserve(bytes.length);
        appender.zeroAhead(bytes.length);
        appender.write(ByteBuffer.wrap(bytes), appender.position());
        appender.advance(bytes.length, 9);
    }

    private void store(byte[] bytes) throws IOException {
        appender.reserve(bytes.length);
        appender.zeroAhead(bytes.length);
        appender.store(ByteBuffer.wrap(bytes), appender.position());
        appender.advance(bytes.length, 9);
    }

    private byte[] file() throws IOException {
        try (ReadableFile file = directory.open(appender.segment().name())) {
            ByteBuffer bytes = ByteBuffer.allocate((int) file.length());
            file.read(bytes, 0);
            return bytes.array();
        }
    }

    private static byte[] filled(int length) {
        byte[] bytes = new byte[length];
        Arrays.fill(bytes, (byte) 7);
        return bytes;
    }

    @Test
    void newSegmentHasSyncedHeaderFollowedByZeros() throws IOException {
        assertEquals(1, directory.count(FileOp.FORCE, name -> true));
        assertEquals(SegmentHeader.LENGTH, appender.position());
        assertEquals(SegmentHeader.LENGTH, appender.forced());
        byte[] bytes = file();
        for (int i = SegmentHeader.LENGTH; i < bytes.length; i++) {
            assertEquals(0, bytes[i]);
        }
        assertEquals(Segment.State.ACTIVE, appender.segment().state());
        assertEquals(SegmentHeader.LENGTH, appender.segment().length());
    }

    @Test
    void activatingPreallocatedSegmentRecordsPredecessorLength() throws IOException {
        SegmentHeader header = new SegmentHeader(STORE, 99, 5, 98);
        SegmentAppender ahead = SegmentAppender.create(directory, header, 4096, retired::add, background);
        assertEquals(5, ahead.segment().minSequence());
        assertThrows(IllegalStateException.class, () -> ahead.begin(10, 97, 1000, 100_000));
        ahead.begin(10, 98, 1000, 100_000);
        assertEquals(10, ahead.segment().minSequence());
        assertTrue(ahead.isEmpty());
        ahead.reserve(50_000);
        ahead.advance(50_000, 10);
        assertTrue(ahead.fits(49_000), "the capacity set on activation applies");
        assertFalse(ahead.fits(50_001));
        assertEquals(SegmentHeader.LENGTH + SegmentLink.LENGTH + 50_000, ahead.position());
        try (ReadableFile file = directory.open(ahead.segment().name())) {
            assertEquals(1000, SegmentLink.predecessorLength(file, header));
        }
        ahead.close();
    }

    @Test
    void appendedBytesAreVisibleInTheMapping() throws IOException {
        Random random = new Random(1);
        byte[] all = new byte[0];
        for (int length : new int[] {100, 60_000, 10_000, 200_000, 1, 500_000}) {
            byte[] bytes = new byte[length];
            random.nextBytes(bytes);
            append(bytes);
            all = Arrays.copyOf(all, all.length + length);
            System.arraycopy(bytes, 0, all, all.length - length, length);
            byte[] seen = new byte[all.length];
            appender.segment().bytes().get(SegmentHeader.LENGTH, seen);
            assertArrayEquals(all, seen);
            assertEquals(SegmentHeader.LENGTH + all.length, appender.segment().length());
        }
        assertTrue(retired.size() >= 3, "mappings grow by doubling, and the old ones are retired");
        assertEquals(new HashSet<>(retired).size(), retired.size());
        assertFalse(retired.contains(appender.segment().mapping()));
    }

    /** An fsync is cheaper if the blocks are already allocated. */
    @Test
    void smallSyncedAppendsTriggerZeroFill() throws IOException {
        byte[] expected = filled(2000 * 300);
        for (int i = 0; i < 300; i++) {
            append(Arrays.copyOf(expected, 2000));
            assertTrue(appender.force());
        }
        int writes = directory.count(FileOp.WRITE, name -> true);
        assertTrue(writes > 302 && writes < 320, () -> writes + " writes"); // the header, 300 appends, some zero fills
        byte[] seen = new byte[expected.length];
        appender.segment().bytes().get(SegmentHeader.LENGTH, seen);
        assertArrayEquals(expected, seen);
    }

    @Test
    void syncedAppendsToALongSegmentAreZeroFilledAMebibyteAtATime() throws IOException {
        appender = appender(64 << 20);
        List<Long> ends = new ArrayList<>();
        directory.rule((act, name, position, count) -> {
            if (act == FileOp.WRITE && count > 20_000 && position >= 1 << 20) {
                ends.add(position + count);
            }
        });
        while (appender.position() < 7 << 19) {
            append(filled(20_000));
            assertTrue(appender.force());
        }
        assertEquals(List.of(2L << 20, 3L << 20, 4L << 20), ends);
    }

    /** One zero fill covers many small appends. */
    @Test
    void smallUnsyncedAppendsTriggerZeroFill() throws IOException {
        byte[] expected = filled(2000 * 300);
        for (int i = 0; i < 300; i++) {
            append(Arrays.copyOf(expected, 2000));
        }
        int writes = directory.count(FileOp.WRITE, name -> true);
        assertTrue(
                writes > 306 && writes < 312,
                () -> writes + " writes"); // the header, 300 appends, a zero fill every 64 KiB
        byte[] seen = new byte[expected.length];
        appender.segment().bytes().get(SegmentHeader.LENGTH, seen);
        assertArrayEquals(expected, seen);
    }

    /** Mapped writes must land on zero-filled bytes (the directory checks this), and read back like ordinary writes. */
    @Test
    void smallAppendsUseMmapAndLargeOnesUseWriteCalls() throws IOException {
        appender = appender(64 << 20);
        Random random = new Random(2);
        byte[] expected = new byte[6 << 20];
        int stored = 0;
        int few = 0;
        int at = 0;
        while (at < expected.length - 100_000) {
            int length =
                    random.nextInt(1000) == 0 ? 50_000 : random.nextInt(40) == 0 ? 3_000 : 1 + random.nextInt(1_500);
            byte[] bytes = new byte[length];
            random.nextBytes(bytes);
            int before = directory.overwrites();
            store(bytes);
            System.arraycopy(bytes, 0, expected, at, length);
            at += length;
            boolean overZeros = directory.overwrites() > before;
            assertFalse(overZeros && length > 1_536, "a write call is cheaper for a large append");
            stored += overZeros ? 1 : 0;
            few += length <= 1_536 ? 1 : 0;
        }
        assertTrue(stored > few / 2, stored + " of " + few);
        byte[] seen = new byte[at];
        appender.segment().bytes().get(SegmentHeader.LENGTH, seen);
        assertArrayEquals(Arrays.copyOf(expected, at), seen);
        append(filled(100));
        assertEquals(stored, directory.overwrites(), "an append that will be synced uses a write call");
    }

    /** Each page cache block is written in one call and mapped whole. */
    @Test
    void longSegmentIsZeroFilledInWholeBlocks() throws IOException {
        int block = PageCache.BLOCK;
        appender = appender(16 << 20);
        List<Long> blocks = new ArrayList<>();
        directory.rule((act, name, position, count) -> {
            if (act == FileOp.WRITE && count > 1_000 && position >= block) {
                assertEquals(block, count);
                blocks.add(position);
            }
        });
        while (appender.position() < 9 << 20) {
            store(filled(1_000));
            int mapped = appender.segment().mapping().length();
            assertTrue(mapped == 64 << 10 || mapped % block == 0, () -> mapped + " bytes are mapped");
        }
        assertEquals(List.of(2L << 20, 4L << 20, 6L << 20, 8L << 20, 10L << 20), blocks);
    }

    /** The background zero fill may run at any time, or never. */
    @Test
    void zeroFillNeverOverwritesRecords() throws IOException {
        List<Runnable> late = new ArrayList<>();
        background = late::add;
        appender = appender(64 << 20);
        byte[] expected = filled(9_000_000);
        for (int at = 0; at < expected.length; at += 1_000) {
            store(Arrays.copyOfRange(expected, at, at + 1_000));
            if (at == 3_000_000) { // in time for the next block, but not for later ones
                late.forEach(Runnable::run);
            }
        }
        Runnable last = late.remove(late.size() - 1); // for a block that no record has reached
        late.forEach(Runnable::run);
        byte[] seen = new byte[expected.length];
        appender.segment().bytes().get(SegmentHeader.LENGTH, seen);
        assertArrayEquals(expected, seen);
        assertTrue(late.size() >= 4, () -> late.size() + " blocks");
        appender.close();
        int writes = directory.count(FileOp.WRITE, name -> true);
        last.run();
        assertEquals(writes, directory.count(FileOp.WRITE, name -> true), "a zero fill after close writes nothing");
    }

    /** Excess zeros would stay on disk. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void zeroFillStopsAtTheSegmentCapacity(boolean forced) throws IOException {
        for (int capacity : new int[] {3 << 20, (4 << 20) + 500_000, 6 << 20}) {
            appender = appender(capacity);
            long[] end = {0};
            GateDirectory.Rule rule = directory.rule((act, name, position, count) -> {
                if (act == FileOp.WRITE) {
                    end[0] = Math.max(end[0], position + count);
                }
            });
            int length = forced ? 20_000 : 1_000;
            while (appender.fits(length)) {
                store(filled(length));
                assertTrue(!forced || appender.force());
            }
            directory.remove(rule);
            assertTrue(end[0] <= capacity, end[0] + " of " + capacity);
        }
    }

    /** A mapped write dirties its whole block, which the next fsync must then write. */
    @Test
    void appendsAvoidMmapWhenFsyncsAreFrequent() throws IOException {
        appender = appender(64 << 20);
        int unnoticed = 0;
        for (int i = 0; i < 8_000; i++) {
            store(filled(1_000));
            if (i % 1_000 == 0) {
                assertTrue(appender.force());
                unnoticed = i == 2_000 ? directory.overwrites() : unnoticed;
            }
        }
        assertEquals(unnoticed, directory.overwrites());
        for (int i = 0; i < 4_000; i++) {
            store(filled(1_000));
        }
        long stored = directory.overwrites();
        assertTrue(stored > 1_500, "mapped writes resume after a period without fsync");
        assertTrue(appender.force());
        store(filled(1_000));
        assertEquals(stored + 1, directory.overwrites(), "a single fsync does not disable mapped writes");
        for (int i = 0; i < 100; i++) {
            assertTrue(appender.force());
            store(filled(1_000));
        }
        assertEquals(
                stored + 1,
                directory.overwrites(),
                "frequent fsyncs disable mapped writes even over zero-filled space");
    }

    @Test
    void shortSegmentsAndLargeAppendsSkipZeroFill() throws IOException {
        for (int i = 0; i < 30; i++) {
            append(filled(2000));
        }
        for (int i = 0; i < 10; i++) {
            append(filled(40_000));
        }
        assertEquals(41, directory.count(FileOp.WRITE, name -> true));
    }

    @Test
    void fullSegmentCanBeExtendedUpToItsMaximumCapacity() throws IOException {
        appender = appender(100_000);
        assertEquals(200_000, appender.maxCapacity());
        append(filled(99_000));
        assertFalse(appender.fits(2000));
        assertFalse(appender.stretch(2000, 100_000), "the capacity is already at the given maximum");
        assertTrue(appender.stretch(2000, 200_000));
        assertTrue(appender.fits(2000));
        append(filled(90_000));
        assertFalse(appender.stretch(20_000, 200_000));
        assertTrue(appender.stretch(200, 200_000));
        assertEquals(200_000, appender.maxCapacity());
    }

    /** Counts the synced appends beyond the first MiB whose blocks were already zero-filled. */
    @Test
    void zeroFillStaysAheadOfSyncedAppendsOfAnySize() throws IOException {
        for (int size : new int[] {500, 4000, 21_000, 24_000, 30_000, 33_000, 50_000}) {
            long[] reached = {0};
            int[] found = {0};
            int[] appends = {0};
            GateDirectory.Rule rule = directory.rule((act, name, position, length) -> {
                if (act == FileOp.WRITE) {
                    boolean append = length == size && position == appender.position();
                    if (append && position > 1 << 20) {
                        appends[0]++;
                        found[0] += position + length <= reached[0] ? 1 : 0;
                    }
                    reached[0] = Math.max(reached[0], position + length);
                }
            });
            appender = appender(16 << 20);
            while (appender.position() < 3 << 20 && appends[0] < 1000) {
                append(filled(size));
                assertTrue(appender.force());
            }
            directory.remove(rule);
            int hits = found[0];
            int all = appends[0];
            assertTrue(hits > 0.7 * all, hits + " of " + all + " appends of " + size);
            appender.close();
        }
    }

    /** Zero fill is only an optimization, so records are written regardless. */
    @Test
    void appendsSucceedEvenIfZeroFillFails() throws IOException {
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.WRITE && length > 2000) {
                throw new NoSpaceException(name, "full");
            }
        });
        for (int i = 0; i < 300; i++) {
            append(filled(2000));
            assertTrue(appender.force());
        }
        assertEquals(filled(600_000).length + SegmentHeader.LENGTH, appender.position());
    }

    @Test
    void mappingNeverExtendsBeyondTheFile() throws IOException {
        for (int i = 0; i < 20; i++) {
            append(new byte[20_000]);
            try (ReadableFile file = directory.open(appender.segment().name())) {
                assertTrue(appender.segment().bytes().limit() <= file.length());
            }
        }
    }

    @Test
    void appendMustFitTheCapacityUnlessSegmentIsEmpty() throws IOException {
        appender = appender(10_000);
        assertTrue(appender.fits(1 << 24));
        append(new byte[5000]);
        assertTrue(appender.fits(10_000 - SegmentHeader.LENGTH - 5000));
        assertFalse(appender.fits(10_000 - SegmentHeader.LENGTH - 5000 + 1));
        appender = appender(10_000);
        append(new byte[1 << 20]);
        assertFalse(appender.fits(1));
    }

    @Test
    void shortSegmentGrowsByAtMostAnEighthOfCapacity() throws IOException {
        int capacity = 3 << 20;
        appender = appender(capacity);
        int steps = 0;
        long length = appender.segment().mapping().buffer().capacity();
        while (appender.fits(10_000)) {
            append(new byte[10_000]);
            long now = appender.segment().mapping().buffer().capacity();
            assertTrue(now - appender.position() < capacity / 8 + 10_000
                    || now - appender.position() < appender.position());
            assertTrue(now <= capacity);
            steps += now > length ? 1 : 0;
            assertTrue(now - length <= capacity / 8);
            length = now;
        }
        assertEquals(3 + 7, steps, "from 64 KiB by doubling to an eighth, then by eighths");
    }

    @Test
    void rolledBackAppendIsOverwrittenWithZeros() throws IOException {
        append(filled(5000));
        for (int torn : new int[] {1, 100, PAGE, 3 * PAGE + 17, 20_000}) {
            appender.reserve(20_000);
            appender.write(ByteBuffer.wrap(filled(torn)), appender.position());
            appender.undo(20_000);
            byte[] bytes = file();
            for (int i = 0; i < bytes.length; i++) {
                boolean kept = i < SegmentHeader.LENGTH + 5000;
                assertTrue(kept || bytes[i] == 0, "offset " + i);
            }
            assertEquals(7, bytes[SegmentHeader.LENGTH + 4999], "earlier data is preserved");
            assertEquals(SegmentHeader.LENGTH + 5000, appender.position());
        }
    }

    /**
     * A power failure could keep the bytes and lose the zeros over them, resurrecting a write that was reported as
     * failed.
     */
    @Test
    void appendRollbackFsyncsOnlyIfBytesWereWritten() throws IOException {
        append(filled(5000));
        appender.reserve(1000);
        int forces = directory.count(FileOp.FORCE, name -> true);
        appender.undo(1000);
        assertEquals(forces, directory.count(FileOp.FORCE, name -> true), "nothing was written");
        appender.write(ByteBuffer.wrap(filled(10)), appender.position());
        appender.undo(1000);
        assertEquals(forces + 1, directory.count(FileOp.FORCE, name -> true));
    }

    /** On a full disk, only already allocated pages can be written. */
    @Test
    void appendRollbackWritesOnlyToNonZeroPages() throws IOException {
        append(filled(5000));
        appender.reserve(60_000);
        // A short write ends at the first page that could not be allocated.
        long end = 3 * PAGE;
        appender.write(ByteBuffer.wrap(filled((int) (end - appender.position()))), appender.position());
        Set<Long> pages = new HashSet<>();
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.WRITE) {
                for (long page = position / PAGE; page <= (position + length - 1) / PAGE; page++) {
                    pages.add(page);
                    if (page * PAGE >= end) {
                        throw new NoSpaceException(name, null);
                    }
                }
            }
        });
        appender.undo(60_000);
        assertEquals(Set.of(1L, 2L), pages);
    }

    @Test
    void failedFileExtensionLeavesSegmentUnchanged() throws IOException {
        append(filled(1000));
        IOException full = new NoSpaceException("a segment", null);
        GateDirectory.Rule rule = directory.fail(FileOp.EXTEND, name -> true, full);
        assertSame(full, assertThrows(IOException.class, () -> appender.reserve(100_000)));
        directory.remove(rule);
        rule = directory.fail(FileOp.MAP, name -> true, full);
        assertSame(full, assertThrows(IOException.class, () -> appender.reserve(100_000)));
        directory.remove(rule);
        assertTrue(retired.isEmpty());
        append(filled(100_000));
        assertEquals(1, retired.size());
        assertEquals(7, appender.segment().bytes().get(SegmentHeader.LENGTH + 101_000 - 1));
    }

    @Test
    void failedCreationLeavesNoFileOrMapping() throws IOException {
        int mappings = directory.mappings();
        List<String> before = directory.list();
        for (FileOp act : List.of(FileOp.EXTEND, FileOp.WRITE, FileOp.FORCE, FileOp.OPEN, FileOp.MAP)) {
            GateDirectory.Rule rule = directory.fail(act, name -> true, new IOException("of a test"));
            assertThrows(IOException.class, () -> appender(1 << 20));
            directory.remove(rule);
            assertEquals(before, directory.list(), act.toString());
            assertEquals(mappings, directory.mappings(), act.toString());
        }
    }

    @Test
    void fsyncCoversOnlyEarlierAppends() throws Exception {
        append(filled(1000));
        long first = appender.segment().length();
        GateDirectory.Gate gate = directory.hold(FileOp.FORCE, name -> true);
        Background<Boolean> force = Background.start(appender::force);
        gate.awaitArrivals(1);
        append(filled(1000));
        directory.open(gate);
        force.join();
        assertEquals(first, appender.forced(), "the fsync does not cover appends made while it ran");
        appender.force();
        assertEquals(appender.segment().length(), appender.forced());
        int forces = directory.count(FileOp.FORCE, name -> true);
        appender.force();
        assertEquals(forces, directory.count(FileOp.FORCE, name -> true), "there was nothing to sync");
    }

    @Test
    void fsyncFailureIsPermanent() throws IOException {
        append(filled(1000));
        GateDirectory.Rule rule = directory.fail(FileOp.FORCE, name -> true, new IOException("of a test"));
        assertThrows(IOException.class, appender::force);
        directory.remove(rule);
        append(filled(1000));
        int forces = directory.count(FileOp.FORCE, name -> true);
        for (int i = 0; i < 3; i++) {
            assertThrows(IOException.class, appender::force);
        }
        assertEquals(forces, directory.count(FileOp.FORCE, name -> true));
        assertEquals(SegmentHeader.LENGTH, appender.forced());
    }
}
