package io.stave.engine.snapshot;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.common.KeydirMemory;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SnapshotUndoLogTest {

    private static final long NO_LIMIT = 1L << 40;

    private final SimulatedDirectory directory = new SimulatedDirectory();
    private final KeydirMemory memory = new KeydirMemory(directory, Runnable::run);
    private final Location entry = new Location();

    @Test
    void undoLogIdentifiesRecordByLocation() {
        SnapshotUndoLog undoLog = new SnapshotUndoLog(memory, NO_LIMIT);
        assertFalse(undoLog.find(1, 2, entry));
        undoLog.recordLocation(1, 2, -7, Integer.MAX_VALUE, 100);
        assertTrue(undoLog.find(1, 2, entry));
        assertTrue(SnapshotUndoLog.identifies(entry, -7, Integer.MAX_VALUE, 5));
        assertFalse(SnapshotUndoLog.identifies(entry, -8, Integer.MAX_VALUE, 5));
        assertFalse(SnapshotUndoLog.identifies(entry, -7, Integer.MAX_VALUE - 1, 5));
        assertFalse(undoLog.find(1, 3, entry));
    }

    @Test
    void undoLogIdentifiesRecordBySequenceAtAnyLocation() {
        SnapshotUndoLog undoLog = new SnapshotUndoLog(memory, NO_LIMIT);
        for (long sequence : new long[] {1, Integer.MAX_VALUE, 1L << 31, 1L << 32, 1L << 62, Long.MAX_VALUE}) {
            undoLog.recordSequence(1, 2, sequence);
            assertTrue(undoLog.find(1, 2, entry));
            assertTrue(SnapshotUndoLog.identifies(entry, 3, 4, sequence));
            assertFalse(SnapshotUndoLog.identifies(entry, 3, 4, sequence - 1));
            assertFalse(SnapshotUndoLog.identifies(entry, 3, 4, sequence ^ 1L << 40));
            assertFalse(
                    SnapshotUndoLog.identifies(entry, entry.segment, entry.offset, sequence ^ 1),
                    "an entry identified by sequence does not match by location");
        }
        assertEquals(1, undoLog.count());
    }

    /** Checks the numbers stated in the docs and the Javadoc. */
    @Tag("long")
    @Test
    void undoLogMemoryPerKeyStaysWithinBounds() {
        SnapshotUndoLog undoLog = new SnapshotUndoLog(memory, NO_LIMIT);
        Random random = new Random(1);
        double most = 0;
        double least = Double.MAX_VALUE;
        for (int i = 1; i <= 1_000_000; i++) {
            undoLog.recordLocation(random.nextLong(), i, 1, i, 100);
            if (i == 999) {
                assertTrue(undoLog.bytes() <= 52_000, "999 keys: " + undoLog.bytes());
            }
            if (i >= 1000 && i < 100_000 && i % 100 == 0) {
                assertTrue(undoLog.bytes() <= 52L * i, i + " keys: " + undoLog.bytes());
            }
            if (i >= 100_000 && i % 1000 == 0) {
                most = Math.max(most, (double) undoLog.bytes() / i);
                least = Math.min(least, (double) undoLog.bytes() / i);
            }
        }
        assertTrue(most <= 35 && least >= 28, "from " + least + " to " + most);
        undoLog.close();
        assertEquals(List.of(), directory.leaks());
    }

    @Test
    void fullUndoLogStaysWithinItsLimitAndKeepsItsEntries() {
        for (long limit : new long[] {64 << 10, 1 << 20, 3_000_000}) {
            SnapshotUndoLog undoLog = new SnapshotUndoLog(memory, limit);
            Random random = new Random(limit);
            int noted = recordUntilFull(undoLog, random);
            assertTrue(undoLog.bytes() <= limit, limit + ": " + undoLog.bytes());
            assertTrue(noted >= (limit - 32_768) / 110, limit + " bytes held only " + noted);
            assertEquals(noted, undoLog.count());
            Random again = new Random(limit);
            for (int i = 0; i < noted; i++) {
                assertTrue(undoLog.find(again.nextLong(), i, entry));
                assertTrue(SnapshotUndoLog.identifies(entry, 1, i, 0));
            }
            undoLog.close();
        }
        assertEquals(List.of(), directory.leaks());
    }

    /** A resize briefly holds both tables, which must stay within the limit too. */
    @Test
    void undoLogStaysWithinItsMemoryLimitWhileResizing() {
        long[] used = new long[2];
        TableMemory counted = new TableMemory() {
            @Override
            public ByteBuffer allocate(int bytes) {
                used[0] += bytes;
                used[1] = Math.max(used[0], used[1]);
                return memory.allocate(bytes);
            }

            @Override
            public void retire(ByteBuffer table) {
                used[0] -= table.capacity();
                memory.retire(table);
            }
        };
        for (long limit = 3 << 20; limit < 4 << 20; limit += 100_000) {
            SnapshotUndoLog undoLog = new SnapshotUndoLog(counted, limit);
            int noted = recordUntilFull(undoLog, new Random(limit));
            assertTrue(noted > limit / 52, limit + " bytes held only " + noted);
            assertTrue(used[1] <= limit, limit + " became " + used[1]);
            undoLog.close();
            assertEquals(0, used[0]);
            used[1] = 0;
        }
    }

    private static int recordUntilFull(SnapshotUndoLog undoLog, Random random) {
        for (int i = 0; ; i++) {
            try {
                undoLog.recordLocation(random.nextLong(), i, 1, i, 100);
            } catch (SnapshotUndoLog.LimitException e) {
                return i;
            }
        }
    }

    @Test
    void duplicateEntriesUseNoMemory() {
        SnapshotUndoLog undoLog = new SnapshotUndoLog(memory, 64 << 10);
        for (int i = 0; i < 100_000; i++) {
            undoLog.recordLocation(1 + i % 10, 1, 1, 1, 100);
        }
        assertEquals(10, undoLog.count());
    }
}
