package io.stave.engine.format.hint;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.SimulatedDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests that an interrupted write leaves an invalid hint or none, never one that is accepted with wrong content. */
class HintCrashTest {

    private static final List<HintEntry> ENTRIES = new ArrayList<>();

    static {
        for (int i = 1; i < 4000; i++) {
            String key = String.format("a key of more bytes than one %04d", i);
            ENTRIES.add(new HintEntry(1 + i % 3, 0, i, 64 + 100 * i, 100, 0, key));
        }
    }

    @Test
    void crashAtAnyPointLeavesCompleteHintOrNone() throws Exception {
        boolean completed = false;
        for (int after = 0; !completed; after++) {
            SimulatedDirectory directory = new SimulatedDirectory();
            directory.dieAt(after);
            completed = !fails(directory);
            for (int seed = 0; seed < 40; seed++) {
                SimulatedDirectory survivor = directory.afterCrash(CrashState.random(seed));
                assertWholeOrBad(survivor, "crash after " + after + ", seed " + seed);
                // Leftovers must not prevent rewriting the hint.
                HintEntry.write(survivor, ENTRIES.subList(0, 10));
                assertEquals(ENTRIES.subList(0, 10), HintEntry.read(survivor));
                assertEquals(List.of(HintFile.name(HintEntry.SEGMENT)), survivor.list());
            }
        }
    }

    @Test
    void finishedHintSurvivesCrashAfterDirectorySync() throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, ENTRIES);
        directory.forceNames();
        for (int seed = 0; seed < 40; seed++) {
            assertEquals(ENTRIES, HintEntry.read(directory.afterCrash(CrashState.random(seed))), "seed " + seed);
        }
        assertEquals(ENTRIES, HintEntry.read(directory.afterCrash(CrashState.syncedOnly())));
    }

    @Test
    void anyIoErrorLeavesCompleteHintOrNone() throws Exception {
        for (Fault fault : List.of(Fault.EIO, Fault.EIO_LATE, Fault.ENOSPC, Fault.SHORT_WRITE)) {
            boolean failed = true;
            int n = 1;
            for (; failed; n++) {
                SimulatedDirectory directory = new SimulatedDirectory();
                directory.failAt(n, fault);
                failed = fails(directory);
                assertEquals(failed, directory.failures() > 0, fault + " at " + n);
                directory.heal();
                assertWholeOrBad(directory, fault + " at " + n);
                assertEquals(List.of(), directory.leaks(), fault + " at " + n);
                assertTrue(directory.list().size() <= 1, "temporary files were not deleted: " + directory.list());
            }
            assertTrue(n > 2, fault + " hit no call");
        }
    }

    @Test
    void readErrorIsReportedAsBadHint() throws Exception {
        boolean failed = true;
        int n = 1;
        for (; failed; n++) {
            SimulatedDirectory directory = new SimulatedDirectory();
            HintEntry.write(directory, ENTRIES);
            directory.failAt(n, Fault.EIO);
            List<HintEntry> seen = new ArrayList<>();
            try (HintReader reader = HintEntry.open(directory)) {
                reader.filter();
                reader.read(entry -> seen.add(HintEntry.of(entry)));
                failed = false;
                assertEquals(ENTRIES, seen);
            } catch (BadHintException e) {
                assertEquals(1, directory.failures());
            }
            assertEquals(List.of(), directory.leaks());
        }
        assertTrue(n > 4);
    }

    @Test
    void corruptLastBlockPreventsReturningAnyEntry() throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, ENTRIES);
        byte[] bytes = directory.content(HintFile.name(HintEntry.SEGMENT));
        int behind = indexAndFilterLength(bytes);
        assertTrue(bytes.length - behind > 3 * HintFormat.TARGET_BLOCK, "more than one block");
        bytes[bytes.length - behind - 5] ^= 1;
        directory.damage(HintFile.name(HintEntry.SEGMENT), bytes);
        List<HintEntry> seen = new ArrayList<>();
        assertThrows(BadHintException.class, () -> HintEntry.readInto(directory, seen));
        assertEquals(List.of(), seen);
    }

    @Test
    void missingHintBlockIsDetected() throws Exception {
        SimulatedDirectory directory = new SimulatedDirectory();
        HintEntry.write(directory, ENTRIES);
        byte[] bytes = directory.content(HintFile.name(HintEntry.SEGMENT));
        int behind = indexAndFilterLength(bytes);
        int first = ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN).getInt(FileHeader.LENGTH);
        int end = FileHeader.LENGTH + 8 + first + 4;
        byte[] without = Arrays.copyOf(bytes, end + behind);
        System.arraycopy(bytes, bytes.length - behind, without, end, behind);
        directory.damage(HintFile.name(HintEntry.SEGMENT), without);
        BadHintException e = assertThrows(BadHintException.class, () -> HintEntry.read(directory));
        assertTrue(e.getMessage().contains(ENTRIES.size() + ""), e.getMessage());
    }

    /** Returns the combined length of index and filter. */
    private static int indexAndFilterLength(byte[] hint) {
        int filter = KeyFilter.forKeys(ENTRIES.size()).length() + 4;
        int tail = hint.length - filter - HintIndex.TAIL_LENGTH;
        return ByteBuffer.wrap(hint).order(ByteOrder.LITTLE_ENDIAN).getInt(tail) + HintIndex.TAIL_LENGTH + filter;
    }

    private static void assertWholeOrBad(SimulatedDirectory directory, String what) {
        List<HintEntry> seen = new ArrayList<>();
        try {
            HintEntry.readInto(directory, seen);
            assertEquals(ENTRIES, seen, what);
        } catch (BadHintException e) {
            assertEquals(List.of(), seen, what);
        }
    }

    private static boolean fails(SimulatedDirectory directory) {
        try {
            HintEntry.write(directory, ENTRIES);
            return false;
        } catch (IOException e) {
            return true;
        }
    }
}
