package io.stave.engine.disk;

import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Fault;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.model.Keys;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Tests the reserve file, which holds space for a merge and some deletes even if other programs fill the disk (I8). */
@ExtendWith(QuietLog.class)
class ReserveTest {

    private static final long VOLUME = 64 * 4096;
    private static final long PIECE = 64 << 10;

    private static final Options OPTIONS =
            Options.defaults().segmentLength(8192).mergePolicy(MergePolicy.manual());

    private SimulatedDirectory directory = new SimulatedDirectory();

    /** Grows the RESERVE file to the given length. */
    private Reserve reserve(long bytes) throws IOException {
        Reserve reserve = Reserve.open(directory);
        while (reserve.bytes() < bytes) {
            assertTrue(reserve.grow(bytes));
        }
        return reserve;
    }

    /** Fills the disk with a foreign file, leaving {@code bytes} free. */
    private void leave(long bytes) throws IOException {
        if (directory.exists("other")) {
            directory.delete("other");
        }
        long take = directory.usableBytes() - bytes;
        try (var file = directory.create("other")) {
            file.write(ByteBuffer.allocate((int) take), 0);
        }
    }

    @Test
    void reserveFileGrowsIncrementallyAndShrinksInBlocks() throws IOException {
        long usable = directory.usableBytes();
        Reserve reserve = Reserve.open(directory);
        assertTrue(reserve.grow(2 * PIECE));
        assertEquals(PIECE, reserve.bytes(), "each call grows the file by one increment at most");
        assertTrue(reserve.grow(2 * PIECE));
        assertFalse(reserve.grow(2 * PIECE), "the file already has the target length");
        assertEquals(usable - 2 * PIECE, directory.usableBytes(), "the space is really allocated");
        assertTrue(reserve.shrink(5000));
        assertEquals(2 * PIECE - 8192, reserve.bytes());
        assertTrue(reserve.grow(2 * PIECE));
        assertEquals(usable - 2 * PIECE, directory.usableBytes());
        assertTrue(reserve.shrink(1 << 20), "shrinks to zero");
        assertFalse(reserve.shrink(1), "nothing is left");
        assertFalse(directory.exists(StoreFiles.RESERVE));
        assertEquals(usable, directory.usableBytes());
        assertEquals(List.of(), directory.leaks());
    }

    @Test
    void reserveFileIsReleasedOnlyOnce() throws IOException {
        Reserve reserve = reserve(PIECE);
        assertTrue(reserve.shrink(Long.MAX_VALUE));
        assertFalse(reserve.shrink(Long.MAX_VALUE));
        assertEquals(0, reserve.bytes());
        assertFalse(directory.exists(StoreFiles.RESERVE));
    }

    @Test
    void reserveFileKeepsItsSizeIfGrowingFails() throws IOException {
        Reserve reserve = reserve(PIECE);
        directory.failAt(1, Fault.ENOSPC.on(Fault.Call.WRITE));
        assertFalse(reserve.grow(2 * PIECE));
        assertEquals(PIECE, reserve.bytes());
        assertEquals(PIECE, directory.content(StoreFiles.RESERVE).length, "the partial growth is rolled back");
        assertTrue(reserve.grow(2 * PIECE));
        directory.failAt(1, Fault.EIO.on(Fault.Call.TRUNCATE));
        assertTrue(reserve.shrink(1));
        assertFalse(directory.exists(StoreFiles.RESERVE), "the file is deleted if it cannot be truncated");
        assertEquals(0, reserve.bytes());
    }

    @Test
    void existingReserveFileIsReusedOnOpen() throws IOException {
        reserve(2 * PIECE).close();
        Reserve next = Reserve.open(directory);
        assertEquals(2 * PIECE, next.bytes());
        assertTrue(next.shrink(PIECE));
        assertEquals(PIECE, next.bytes());
        assertTrue(next.grow(3 * PIECE), "a file left by another process is rewritten from the start");
        next.close();
        assertEquals(PIECE, directory.content(StoreFiles.RESERVE).length);
        assertEquals(List.of(), directory.leaks());
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(8).putInt(i).putInt(~i).array();
    }

    private long length() throws IOException {
        return directory.exists(StoreFiles.RESERVE) ? directory.content(StoreFiles.RESERVE).length : 0;
    }

    /** Returns a store with some segments and a RESERVE file, on a disk that a foreign file then fills completely. */
    private Stave storeOnExternallyFilledDisk() throws IOException {
        directory.capacity(VOLUME);
        Stave store = Engine.open(directory, OPTIONS, INLINE);
        for (int i = 0; i < 150; i++) {
            store.put(key(i), Keys.value(i, 500));
        }
        leave(40_000);
        for (int i = 0; i < 20; i++) {
            store.put(key(i), Keys.value(i + 1000, 500));
        }
        assertTrue(length() > 8192 * 5 / 4, "room for a copy of a segment and its hint");
        leave(0);
        return store;
    }

    @Test
    void deletesAndMergesWorkOnExternallyFilledDisk() throws IOException {
        try (Stave store = storeOnExternallyFilledDisk()) {
            long length = length();
            assertThrows(StoreFullException.class, () -> store.put(key(999), new byte[500]));
            for (int i = 0; i < 20; i++) {
                assertTrue(store.delete(key(i)) > 0, "delete " + i);
            }
            assertTrue(length() < length, "the deletes used part of the reserve");
            assertTrue(length() > 8192 * 5 / 4, "the merge's share remains");
            assertTrue(store.merge().bytesReclaimed() > 15 * 500, "the first two segments are dead");
            assertEquals(length, length(), 4096, "space freed by the merge refills the reserve immediately");
            assertArrayEquals(Keys.value(30, 500), store.get(key(30)));
        }
        assertEquals(List.of(), directory.leaks());
    }

    @Test
    void storeOpensOnExternallyFilledDisk() throws IOException {
        Stave store = storeOnExternallyFilledDisk();
        // Crash without closing the store.
        SimulatedDirectory after = directory.crash(CrashState.everything());
        assertNotNull(store);
        directory = after;
        leave(0);
        try (Stave again = Engine.open(directory, OPTIONS, INLINE)) {
            assertEquals(150, again.stats().keys());
        }
    }

    @Test
    void reserveFileIsRegrownWhenSpaceBecomesFree() throws IOException {
        try (Stave store = storeOnExternallyFilledDisk()) {
            long length = length();
            for (int i = 30; i < 40; i++) {
                store.delete(key(i));
            }
            assertTrue(length() < length);
            leave(60_000);
            for (int i = 0; i < 30; i++) {
                store.put(key(i), Keys.value(i, 500));
            }
            assertEquals(length, length(), 4096);
            directory.capacity(1L << 30);
            for (int i = 0; i < 30; i++) {
                store.put(key(i), Keys.value(i, 500));
            }
            assertEquals(0, length(), "no space is reserved on a disk with ample free space");
        }
    }
}
