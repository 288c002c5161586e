package io.stave.simulation;

import static io.stave.engine.io.PageCache.BLOCK;
import static io.stave.engine.io.PageCache.PIECE;
import static io.stave.simulation.SegmentWrites.Kind.CHANNEL;
import static io.stave.simulation.SegmentWrites.Kind.EXTEND;
import static io.stave.simulation.SegmentWrites.Kind.MAPPED;
import static io.stave.simulation.SegmentWrites.Kind.WRITE_BACK;
import static io.stave.simulation.SegmentWrites.Kind.ZEROS;
import static io.stave.simulation.VirtualScheduler.runsOn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.simulation.SegmentWrites.Call;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;

/** The log is zero-filled, written through a mapping, and written back when the design says so, and only then. */
final class AppendDrill {

    private static final int MIB = 1 << 20;
    private static final int MAX_MAPPED_RECORD = 1_536;
    private static final WriteOptions UNSYNCED = WriteOptions.defaults().durability(Durability.OS);
    private static final byte[] KEY = {1};

    private final Simulation run;
    private final Dice dice;
    private final SegmentWrites writes = new SegmentWrites();
    private final ProcessDirectory process;

    private AppendDrill(Simulation run, Dice dice) {
        this.run = run;
        this.dice = dice;
        this.process = run.host.access(new SimulatedDirectory());
    }

    static void run(Simulation run, Dice dice) {
        AppendDrill drill = new AppendDrill(run, dice);
        Runnable chosen = run.inTurn(
                dice,
                drill::mapShortAppends,
                drill::fillAheadOfSyncedAppends,
                drill::leaveMappingWhileSyncsAreFrequent,
                drill::mixLengths,
                drill::failZeroFill,
                drill::writeBack);
        run.ledger.make(Check.BURST, () -> {
            chosen.run();
            drill.writes.assertSafe();
        });
        run.ledger.make(Check.LEAKS, () -> assertEquals(List.of(), drill.process.held()));
    }

    private Stave open(int segmentLength) {
        return Engine.open(
                writes.watch(process),
                Configuration.plainOptions()
                        .segmentLength(segmentLength)
                        .blobThreshold(MIB)
                        .mergePolicy(MergePolicy.manual())
                        .scrubPeriod(Duration.ZERO),
                run.host.settings().withLargeBytes(Stave.MAX_VALUE_LENGTH));
    }

    private static void append(Stave store, int recordLength, WriteOptions how) {
        store.put(KEY, new byte[recordLength - RecordFormat.length(KEY.length, 0, false)], how);
    }

    /** The pauses let the background threads run, and are too short for the writer to count as idle. */
    private void appendUntil(Stave store, int end, int recordLength, WriteOptions how) {
        run.log("append records of " + recordLength + " bytes up to " + end);
        while (writes.end() < end) {
            int before = writes.end();
            append(store, recordLength, how);
            assertTrue(writes.end() > before, "the segment has ended early");
            if (writes.end() / PIECE > before / PIECE) {
                run.scheduler.sleep(Duration.ofMillis(5).toNanos());
            }
        }
    }

    private void assertMapped(int from) {
        List<Call> others = writes.of(CHANNEL, from);
        assertTrue(others.size() <= 2, () -> others.size() + " system calls, from " + others.get(0));
    }

    /** A small store gets no zeros, and a larger one gets whole blocks in the background. One fsync changes nothing. */
    private void mapShortAppends() {
        try (Stave store = open(4 * MIB)) {
            appendUntil(store, PIECE - 2 * MAX_MAPPED_RECORD, MAX_MAPPED_RECORD, UNSYNCED);
            assertEquals(List.of(), writes.of(ZEROS));
            appendUntil(store, MIB / 4, MAX_MAPPED_RECORD, UNSYNCED);
            assertEquals(List.of(), writes.of(CHANNEL, PIECE));
            writes.of(ZEROS).forEach(fill -> assertTrue(fill.length() <= 2 * PIECE, fill::toString));
            store.sync();
            appendUntil(store, BLOCK + PIECE, 1_500, UNSYNCED);
            assertMapped(PIECE);
            assertEquals(List.of(new Call(ZEROS, BLOCK, 2 * BLOCK, false, "stave-roll")), writes.of(ZEROS, BLOCK));
            assertEquals(List.of(), writes.of(CHANNEL, BLOCK - PIECE));
            writes.of(EXTEND, 1).forEach(growth -> assertEquals(0, growth.until() % BLOCK, growth::toString));

            int end = writes.end();
            append(store, MAX_MAPPED_RECORD + 1, UNSYNCED);
            append(store, 100, SideStore.SYNC);
            assertEquals(List.of(), writes.of(MAPPED, end));
        }
    }

    /** Most fsyncs of groups of up to 64 KiB allocate no block. The unused space stays a small part of the segment. */
    private void fillAheadOfSyncedAppends() {
        int variant = run.inTurn(3, dice);
        int segmentLength = variant == 0 ? MIB : 4 * MIB;
        int fillLength = Math.min(256 << 10, segmentLength / 8);
        int recordLength = variant == 0 ? 8_000 : variant == 1 ? 40_000 : 20_000;
        try (Stave store = open(segmentLength)) {
            appendUntil(store, 900_000, recordLength, SideStore.SYNC);
            List<Call> fills = writes.of(ZEROS);
            long allocating = writes.of(CHANNEL, PIECE).stream()
                    .filter(call -> !call.overZeros())
                    .count();
            assertTrue(allocating <= fills.size() && fills.size() <= 2 + writes.end() / fillLength, fills::toString);
            fills.forEach(fill -> assertTrue(fill.length() <= fillLength, fill::toString));
            List<Call> growth = writes.of(EXTEND);
            assertTrue(growth.size() <= 10, growth::toString);
            assertTrue(
                    variant > 0 || growth.stream().allMatch(call -> call.length() <= fillLength + 2 * recordLength),
                    growth::toString);
            if (variant > 0) {
                appendUntil(store, 1_600_000, 100_000, SideStore.SYNC);
                int count = writes.of(ZEROS).size();
                appendUntil(store, 3 * MIB, 100_000, SideStore.SYNC);
                assertEquals(count, writes.of(ZEROS).size(), "zeros ahead of long groups");
            }
        }
    }

    /** Each fsync would write a whole block. The mapping is used again once a block has passed without one. */
    private void leaveMappingWhileSyncsAreFrequent() {
        try (Stave store = open(4 * MIB)) {
            appendUntil(store, PIECE + PIECE / 4, 1_500, UNSYNCED);
            int apart = run.either(dice) ? 1 : 2 * PIECE;
            for (int i = 0; i < 4; i++) {
                appendUntil(store, writes.end() + apart, 1_500, UNSYNCED);
                store.sync();
            }
            int lastSync = writes.end();
            appendUntil(store, lastSync + 5 * PIECE, 1_500, UNSYNCED);
            appendUntil(store, lastSync + BLOCK - 8 * PIECE, 30_000, UNSYNCED);
            appendUntil(store, lastSync + BLOCK - 7 * PIECE, 1_500, UNSYNCED);
            assertEquals(List.of(), writes.of(MAPPED, lastSync));
            appendUntil(store, lastSync + BLOCK + 5 * PIECE, 30_000, UNSYNCED);
            int end = writes.end();
            appendUntil(store, end + 2 * PIECE, 1_500, UNSYNCED);
            assertMapped(end + PIECE);
        }
    }

    /** Long appends get no zeros, and those of a few KiB no whole blocks. Short ones after them get both. */
    private void mixLengths() {
        try (Stave store = open(4 * MIB)) {
            appendUntil(store, MIB, 40_000, UNSYNCED);
            assertEquals(List.of(), writes.of(ZEROS));
            appendUntil(store, MIB + 4 * PIECE, 8_000, UNSYNCED);
            assertFalse(writes.of(ZEROS).isEmpty());
            writes.of(ZEROS).forEach(fill -> assertTrue(fill.length() <= 2 * PIECE, fill::toString));
            if (run.either(dice)) { // the block is prepared, but long appends skip the bytes before it
                appendUntil(store, MIB + 6 * PIECE, 1_500, UNSYNCED);
            }
            append(store, BLOCK - 500 - writes.end(), UNSYNCED);
            appendUntil(store, BLOCK + 2 * PIECE, 1_500, UNSYNCED);
            assertEquals(
                    List.of(BLOCK),
                    writes.of(ZEROS, BLOCK - 500).stream().map(Call::length).toList());
            assertEquals(List.of(), writes.of(CHANNEL, BLOCK));
        }
    }

    /** Writes go on through the channel if the zeros cannot be written, and wait for those that are in flight. */
    private void failZeroFill() {
        int variant = run.inTurn(3, dice);
        int from = variant == 0 ? 3 * PIECE : BLOCK;
        AtomicInteger attempts = new AtomicInteger();
        writes.gate = call -> {
            if (call.kind() == ZEROS && call.from() >= from && attempts.incrementAndGet() > 0) {
                if (variant < 2) {
                    throw new NoSpaceException("the segment", "Disk quota exceeded");
                }
                run.scheduler.sleep(Duration.ofMillis(150).toNanos());
            }
        };
        try (Stave store = open(4 * MIB)) {
            appendUntil(store, 4 * PIECE, 1_500, UNSYNCED);
            append(store, MIB, UNSYNCED);
            appendUntil(store, MIB + 6 * PIECE, 1_500, UNSYNCED);
            append(store, BLOCK - PIECE - writes.end(), UNSYNCED);
            appendUntil(store, BLOCK + 3 * PIECE, 1_500, UNSYNCED);
            assertEquals(1, attempts.get(), "attempts to write zeros");
        }
    }

    /** The completed blocks are written back after 4 MiB without an fsync. An error then stops the store (I8). */
    private void writeBack() {
        int variant = run.inTurn(3, dice);
        process.beforeSegmentSync = () -> { // so that the segment is extended
            if (runsOn("stave-roll")) {
                run.scheduler.sleep(Duration.ofSeconds(2).toNanos());
            }
        };
        if (variant == 2) {
            writes.gate = call -> {
                if (call.kind() == WRITE_BACK) {
                    throw new ForceFailedException("the segment", new IOException(ProcessDirectory.IO_ERROR));
                }
            };
        }
        try (Stave store = open(64 * MIB)) {
            if (variant == 2) {
                assertThrows(StoreFailedException.class, () -> appendUntil(store, 6 * MIB, 400_000, UNSYNCED));
                return;
            }
            appendUntil(store, 3 * MIB, 400_000, UNSYNCED);
            if (variant == 1) {
                append(store, 100, SideStore.SYNC);
            }
            appendUntil(store, 6 * MIB, 400_000, UNSYNCED);
            assertEquals(
                    variant == 1
                            ? List.of()
                            : List.of(new Call(WRITE_BACK, SegmentHeader.LENGTH, 4 * MIB, false, "stave-force")),
                    writes.of(WRITE_BACK));
        }
    }
}
