package io.stave.engine.merge;

import static io.stave.engine.support.TestSettings.INLINE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.SegmentStats;
import io.stave.TestDepth;
import io.stave.engine.Maintenance;
import io.stave.engine.StoreCloser;
import io.stave.engine.StoreComponents;
import io.stave.engine.StoreOpener;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.segments.Segment;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.Silence;
import io.stave.engine.support.TestClock;
import io.stave.engine.write.Write;
import io.stave.engine.write.Write.Condition;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that sweeps turn expired records into dead bytes, segment by segment, and when sweeps are scheduled. */
class SweeperTest {

    private static final long START = 1_700_000_000_000L;
    private static final int RECORD = 20 + 8 + 1 + 100;

    private final TestClock clock = new TestClock(START);
    private final Options options = Options.defaults().segmentLength(4096).clock(clock);
    private SimulatedDirectory files = new SimulatedDirectory();
    private GateDirectory directory = new GateDirectory(files);
    private StoreComponents components;
    private StoreCloser closing;

    @BeforeAll
    static void silenceLogging() {
        Silence.enable();
    }

    @BeforeEach
    void open() throws IOException {
        components = StoreOpener.open(directory, options, INLINE);
        closing = new StoreCloser(components);
    }

    @AfterEach
    void close() throws IOException {
        closing.close();
        assertEquals(List.of(), files.leaks());
    }

    /** Reopens from the hints, which do not record sweeps. */
    private void reopen() throws IOException {
        closing.close();
        files = files.afterCrash(CrashState.syncedOnly());
        directory = new GateDirectory(files);
        open();
    }

    private long put(String key, int length, long expiry) {
        return components.writes.queue.write(write(key, length, expiry));
    }

    private Write write(String key, int length, long expiry) {
        KeyBytes bytes = KeyBytes.of(key.getBytes(UTF_8));
        ByteBuffer value = ByteBuffer.allocate(length);
        return Write.put(
                bytes, components.storage.reads.fingerprint(bytes), value, expiry, Condition.ALWAYS, 0, Durability.OS);
    }

    /** Rolls the active segment. */
    private void seal() {
        components.writes.queue.forceThen(() -> {});
        put("fill " + components.stats().lastVersion(), 3900, RecordFormat.NO_EXPIRY);
        put("next " + components.stats().lastVersion(), 3900, RecordFormat.NO_EXPIRY);
    }

    private boolean shows(String key) {
        return components.storage.reads.points().get(KeyBytes.of(key.getBytes(UTF_8))) != null;
    }

    private SegmentStats segment(long id) {
        SegmentStats stats = components.stats().segments().stream()
                .filter(segment -> segment.id() == id)
                .findAny()
                .orElseThrow();
        assertEquals(stats.length(), 64 + stats.liveBytes() + stats.deadBytes() + stats.tombstoneBytes());
        return stats;
    }

    @Test
    void expirySweepCountsExpiredRecordsAsGarbage() {
        put("a", 100, START + 10);
        put("b", 100, START + 20);
        put("c", 100, START + 11);
        put("d", 100, RecordFormat.NO_EXPIRY);
        seal();
        long keys = components.stats().keys();
        long dead = segment(1).deadBytes();
        assertEquals(START + 10, components.maintenance.sweeper.sweep());
        assertEquals(dead, segment(1).deadBytes());
        clock.set(START + 11);
        assertEquals(START + 20, components.maintenance.sweeper.sweep());
        assertEquals(dead + 2 * RECORD, segment(1).deadBytes());
        assertEquals(2 * RECORD, segment(1).expiredBytes());
        assertEquals(2 * RECORD, components.stats().space().expiredBytes());
        assertEquals(keys - 2, components.stats().keys());
        assertTrue(shows("b") && shows("d"));
        clock.set(START + 20);
        assertEquals(Segment.NO_EXPIRY, components.maintenance.sweeper.sweep());
        assertEquals(3 * RECORD, segment(1).expiredBytes());
        assertEquals(keys - 3, components.stats().keys());
        assertTrue(shows("d"));
    }

    @Test
    void expirySweepCountsOverwrittenRecordOnceAndKeepsNewOne() {
        put("a", 100, START + 10);
        put("a", 100, START + 15);
        put("b", 100, START + 10);
        seal();
        put("b", 100, RecordFormat.NO_EXPIRY);
        long dead = segment(1).deadBytes();
        clock.set(START + 12);
        assertEquals(START + 15, components.maintenance.sweeper.sweep());
        assertEquals(dead, segment(1).deadBytes());
        assertEquals(0, segment(1).expiredBytes());
        assertTrue(shows("a") && shows("b"));
        clock.set(START + 15);
        components.maintenance.sweeper.sweep();
        assertEquals(RECORD, segment(1).expiredBytes());
        assertEquals(dead + RECORD, segment(1).deadBytes());
        assertTrue(shows("b"));
    }

    @Test
    void manualExpirySweepIncludesTheActiveSegment() {
        put("a", 100, START + 10);
        put("b", 100, START + 500);
        clock.set(START + 10);
        components.maintenance.sweeper.sweepAll();
        assertEquals(1, components.stats().keys());
        assertEquals(RECORD, segment(1).expiredBytes());
        // Expiries from both before and after that sweep are still tracked.
        put("c", 100, START + 400);
        clock.set(START + 400);
        components.maintenance.sweeper.sweepAll();
        assertFalse(components.stats().keys() == 2);
        clock.set(START + 500);
        components.maintenance.sweeper.sweepAll();
        assertEquals(0, components.stats().keys());
        assertEquals(3 * RECORD, segment(1).expiredBytes());
    }

    @Test
    void manuallySweptSegmentIsSweptAgainAfterSeal() {
        put("l", 100, START + 1_000_000);
        clock.set(START + 1);
        put("p", 100, START);
        components.maintenance.sweeper.sweepAll();
        put("s", 100, START + 10);
        seal();
        assertEquals(START + 10, components.maintenance.sweeper.sweep());
        clock.set(START + 10);
        assertEquals(START + 1_000_000, components.maintenance.sweeper.sweep());
        assertEquals(2 * RECORD, segment(1).expiredBytes());
    }

    @Test
    void expirySweepsOfTheActiveSegmentAreRateLimited() {
        for (int i = 0; i < 50; i++) {
            put(Character.toString('A' + i % 20), 10, START + i);
        }
        clock.set(START + 35);
        long next = components.maintenance.sweeper.sweep();
        assertTrue(components.stats().space().expiredBytes() > 0);
        for (int i = 36; i < 60; i++) {
            assertTrue(next > clock.millis(), "the next sweep comes later");
            clock.set(START + i);
            next = components.maintenance.sweeper.sweep();
        }
        components.maintenance.sweeper.sweepAll();
        assertEquals(Segment.NO_EXPIRY, components.maintenance.sweeper.sweep());
        assertEquals(0, components.stats().keys());
    }

    /** With no calls and no sealed segment, the sweep must still notice the clock advancing or jumping. */
    @Tag("proof")
    @Test
    void backgroundSweepRunsUnderAnyMergePolicy() throws IOException {
        for (MergePolicy policy : TestDepth.some(List.of(MergePolicy.manual(), MergePolicy.automatic()), 2)) {
            closing.close();
            files = new SimulatedDirectory();
            directory = new GateDirectory(files);
            components = StoreOpener.open(directory, options.mergePolicy(policy), EngineSettings.DEFAULT);
            closing = new StoreCloser(components);
            put("early", 100, START + 1);
            put("late", 100, START + 100_000_000);
            clock.set(START + 1);
            Background.await(() -> components.stats().keys() == 1);
            clock.set(START + 100_000_000);
            Background.await(() -> components.stats().keys() == 0);
            // The sweeper has no expiry to wait for, so the next put must wake it.
            put("next", 100, START + 100_000_001);
            clock.set(START + 100_000_001);
            Background.await(() -> components.stats().keys() == 0);
            clock.set(START);
        }
    }

    /** Sweeping a sixteenth of a segment at a time avoids both per-key timers and a busy loop. */
    @Test
    void expirySweepRunsEachTimeASixteenthOfASegmentExpires() {
        int records = 30;
        for (int i = 0; i < records; i++) {
            put(Character.toString('A' + i), 100, START + 1000 + 100L * i);
        }
        seal();
        long sixteenth = segment(1).length() / 16;
        long next = components.maintenance.sweeper.sweep();
        assertEquals(START + 1000, next);
        int sweeps = 0;
        long before = 0;
        while (next != Segment.NO_EXPIRY) {
            assertTrue(next > clock.millis(), "the next sweep comes later");
            clock.set(next);
            next = components.maintenance.sweeper.sweep();
            long expired = segment(1).expiredBytes();
            assertTrue(sweeps == 0 || next == Segment.NO_EXPIRY || expired - before >= sixteenth);
            before = expired;
            sweeps++;
        }
        assertEquals((long) records * RECORD, segment(1).expiredBytes());
        assertEquals(
                START + 1000 + 100L * (records - 1),
                clock.millis(),
                "the last sweep runs exactly when the last record expires");
        assertTrue(sweeps <= 17, sweeps + " sweeps");
        int reads = directory.count(FileOp.READ, name -> true);
        clock.advance(1_000_000);
        assertEquals(Segment.NO_EXPIRY, components.maintenance.sweeper.sweep());
        components.maintenance.sweeper.sweepAll();
        assertEquals(reads, directory.count(FileOp.READ, name -> true), "no segment is read once nothing can expire");
    }

    @Test
    void forwardClockJumpExpiresEverythingInOneSweep() {
        for (int i = 0; i < 20; i++) {
            put(Character.toString('A' + i), 100, START + 1 + (1L << i));
        }
        put("for ever", 100, Long.MAX_VALUE);
        seal();
        clock.set(Long.MAX_VALUE - 1);
        assertEquals(Long.MAX_VALUE, components.maintenance.sweeper.sweep());
        assertEquals(20 * RECORD, segment(1).expiredBytes());
        clock.set(START);
        assertFalse(shows("A"), "a user-supplied clock is trusted");
        assertTrue(shows("for ever"));
    }

    @Test
    void backwardClockJumpPostponesSweeps() {
        put("a", 100, START + 10);
        seal();
        clock.set(-START);
        assertEquals(START + 10, components.maintenance.sweeper.sweep());
        clock.set(Long.MIN_VALUE);
        assertEquals(START + 10, components.maintenance.sweeper.sweep());
        assertEquals(0, segment(1).expiredBytes());
    }

    @Test
    void earliestExpiryIsRecoveredFromHintsAndScans() throws IOException {
        put("a", 100, START + 10);
        put("b", 100, START + 2000);
        put("c", 100, RecordFormat.NO_EXPIRY);
        seal();
        clock.set(START + 10);
        reopen();
        assertEquals(START + 2000, components.maintenance.sweeper.sweep());
        assertEquals(RECORD, segment(1).expiredBytes());
        closing.close();
        files = files.afterCrash(CrashState.syncedOnly());
        files.delete("0000000000000001.hint");
        directory = new GateDirectory(files);
        open();
        assertEquals(0, segment(1).expiredBytes(), "sweeps are not persisted");
        assertEquals(START + 2000, components.maintenance.sweeper.sweep());
        assertEquals(RECORD, segment(1).expiredBytes());
    }

    @Test
    void expirySweepHandlesExtremeTimestamps() {
        clock.set(Long.MIN_VALUE + 5);
        put("a", 100, Long.MIN_VALUE + 5);
        put("b", 100, Long.MAX_VALUE - 1);
        put("c", 100, 7);
        seal();
        assertEquals(7, components.maintenance.sweeper.sweep());
        assertEquals(RECORD, segment(1).expiredBytes());
        clock.set(7);
        assertEquals(Long.MAX_VALUE - 1, components.maintenance.sweeper.sweep());
        clock.set(Long.MAX_VALUE - 1);
        assertEquals(Segment.NO_EXPIRY, components.maintenance.sweeper.sweep());
        assertEquals(3 * RECORD, segment(1).expiredBytes());
    }

    @Test
    void expirySweepWithoutHintIgnoresOverwrittenRecords() throws IOException {
        put("a", 100, START + 10);
        put("a", 100, START + 900);
        seal();
        files.delete("0000000000000001.hint");
        clock.set(START + 10);
        assertEquals(START + 900, components.maintenance.sweeper.sweep());
        assertTrue(shows("a"));
    }

    @Test
    void expirySweepScansSegmentThatHasNoHint() throws IOException {
        put("a", 100, START + 10);
        put("b", 100, START + 2000);
        seal();
        files.delete("0000000000000001.hint");
        clock.set(START + 10);
        assertEquals(START + 2000, components.maintenance.sweeper.sweep());
        assertEquals(RECORD, segment(1).expiredBytes());
    }

    @Test
    void expirySweepRetriesUnreadableSegmentAfterAnHour() {
        put("a", 100, START + 10);
        seal();
        clock.set(START + 10);
        GateDirectory.Rule unreadable =
                directory.fail(FileOp.OPEN, name -> name.startsWith("0000000000000001"), new IOException("of a test"));
        assertEquals(START + 10 + 3_600_000, components.maintenance.sweeper.sweep());
        assertEquals(0, segment(1).expiredBytes());
        directory.remove(unreadable);
        clock.set(START + 10 + 3_599_999);
        assertEquals(START + 10 + 3_600_000, components.maintenance.sweeper.sweep());
        assertEquals(0, segment(1).expiredBytes());
        clock.advance(1);
        assertEquals(Segment.NO_EXPIRY, components.maintenance.sweeper.sweep());
        assertEquals(RECORD, segment(1).expiredBytes());
    }

    /** Otherwise its expired keys would stay for as long as the store is open. */
    @Test
    void expirySweepRetriesSegmentAfterOutOfMemory() {
        put("a", 100, START + 10);
        seal();
        clock.set(START + 10);
        GateDirectory.Rule noMemory = directory.rule((act, name, position, length) -> {
            if (act == FileOp.OPEN) {
                throw new OutOfMemoryError("for this test");
            }
        });
        assertThrows(OutOfMemoryError.class, () -> components.maintenance.sweeper.sweep());
        directory.remove(noMemory);
        assertEquals(Segment.NO_EXPIRY, components.maintenance.sweeper.sweep());
        assertEquals(RECORD, segment(1).expiredBytes());
    }

    @Test
    void readablePartOfCorruptSegmentIsSwept() throws IOException {
        put("a", 100, START + 10);
        put("b", 100, START + 10);
        seal();
        files.delete("0000000000000001.hint");
        byte[] content = files.content("0000000000000001.seg");
        content[64 + RECORD + 50] ^= 1;
        files.damage("0000000000000001.seg", content);
        clock.set(START + 10);
        assertEquals(START + 10 + 3_600_000, components.maintenance.sweeper.sweep());
        assertEquals(RECORD, segment(1).expiredBytes());
    }

    @Test
    void putDuringAnExpirySweepIsPreserved() {
        put("a", 100, START + 10);
        seal();
        clock.set(START + 10);
        GateDirectory.Rule[] rule = new GateDirectory.Rule[1];
        rule[0] = directory.rule((act, name, position, length) -> {
            if (act == FileOp.READ && name.endsWith("1.hint")) {
                directory.remove(rule[0]);
                put("a", 200, START + 900);
            }
        });
        assertEquals(START + 900, components.maintenance.sweeper.sweep());
        assertTrue(shows("a"));
        assertEquals(0, components.stats().space().expiredBytes());
    }

    /** If the sweep falls between copying a record and repointing the keydir, the copy is unreferenced garbage. */
    @Test
    void recordExpiredDuringMergeCountsAsGarbageInTheOutput() throws IOException {
        put("a", 100, START + 10);
        put("b", 100, RecordFormat.NO_EXPIRY);
        put("dead", 100, RecordFormat.NO_EXPIRY);
        put("dead", 100, RecordFormat.NO_EXPIRY);
        seal();
        boolean[] swept = {false};
        directory.rule((act, name, position, length) -> {
            if (act == FileOp.CREATE && name.endsWith(".hint.tmp") && !swept[0]) {
                swept[0] = true;
                clock.set(START + 10);
                components.maintenance.sweeper.sweep();
            }
        });
        long output = components.maintenance.merger.merge(List.of(1L)).outputs().get(0);
        assertTrue(swept[0]);
        assertEquals(RECORD, segment(output).deadBytes());
        assertFalse(shows("a"));
        assertTrue(shows("b") && shows("dead"));
        clock.set(START);
        assertFalse(shows("a"));
        reopen();
        assertTrue(shows("a"), "the record still exists, and has not expired by the reset clock");
        clock.set(START + 10);
        components.maintenance.merger.merge(null);
        assertEquals(0, components.stats().space().expiredBytes());
        clock.set(START);
        reopen();
        assertFalse(shows("a"));
        assertTrue(shows("b"));
    }

    @Test
    void mergeOutputIsSweptWhenItExpires() {
        put("a", 100, START + 10);
        put("b", 100, START + 5);
        seal();
        clock.set(START + 5);
        long output = components.maintenance.merger.merge(List.of(1L)).outputs().get(0);
        assertEquals(START + 10, components.maintenance.sweeper.sweep());
        assertEquals(0, segment(output).deadBytes());
        clock.set(START + 10);
        assertEquals(Segment.NO_EXPIRY, components.maintenance.sweeper.sweep());
        assertEquals(RECORD, segment(output).expiredBytes());
    }

    @Test
    void closeCancelsARunningSweep() throws Exception {
        put("a", 100, START + 10);
        seal();
        clock.set(START + 10);
        GateDirectory.Gate gate = directory.hold(FileOp.READ, name -> name.endsWith("1.hint"));
        Background<Long> sweep = Background.run(components.maintenance.sweeper::sweep);
        gate.awaitArrivals(1);
        Background<Boolean> close = Background.start(closing::close).awaitWaitingIn(Sweeper.class);
        assertFalse(close.done());
        directory.open(gate);
        close.join();
        assertEquals(START + 10, sweep.join());
        int opened = directory.count(FileOp.OPEN, name -> true);
        components.maintenance.sweeper.sweepAll();
        assertEquals(opened, directory.count(FileOp.OPEN, name -> true));
    }

    @Test
    void delayBetweenExpirySweepsIsClamped() {
        assertEquals(60_000, Maintenance.pause(START + 60_001, START, 60_000));
        assertEquals(59_999, Maintenance.pause(START + 59_999, START, 60_000));
        assertEquals(1, Maintenance.pause(START, START, 60_000));
        assertEquals(1, Maintenance.pause(START - 1, START, 60_000));
        assertEquals(60_000, Maintenance.pause(Long.MAX_VALUE - 1, Long.MIN_VALUE, 60_000));
        assertEquals(60_000, Maintenance.pause(Long.MAX_VALUE - 1, -1, 60_000));
        assertEquals(5, Maintenance.pause(Long.MAX_VALUE - 1, Long.MAX_VALUE - 6, 60_000));
    }

    @Test
    void expiredValueIsHiddenBeforeItIsSwept() {
        put("a", 100, START + 10);
        clock.set(START + 10);
        assertFalse(shows("a"));
        assertNull(components.storage.reads.points().getEntry(KeyBytes.of("a".getBytes(UTF_8))));
        clock.set(START + 9);
        assertNotNull(components.storage.reads.points().getEntry(KeyBytes.of("a".getBytes(UTF_8))));
    }

    @Test
    void expiriesThatAreCloseTogetherShareASweep() throws IOException {
        closing.close();
        files = new SimulatedDirectory();
        components = StoreOpener.open(files, options.segmentLength(1 << 20), INLINE);
        closing = new StoreCloser(components);
        for (int i = 1; i <= 11; i++) {
            put("key " + i, 100_000, START + 10L * i);
        }

        assertEquals(START + 100, components.maintenance.sweeper.sweep());
    }

    @Test
    void keyThatIsPutAgainAfterItsSweepHasOneHintEntry() {
        put("a", 100, START + 10);
        clock.set(START + 10);
        components.maintenance.sweeper.sweepAll();
        long version = put("a", 100, START + 20);
        seal();

        List<Long> listed = new ArrayList<>();
        components.storage.segments.get(1).hint().tryRead(entry -> listed.add(entry.sequence()));
        assertEquals(List.of(version), listed);
    }
}
