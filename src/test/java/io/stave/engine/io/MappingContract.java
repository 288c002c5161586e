package io.stave.engine.io;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.ReadOnlyBufferException;
import java.nio.file.NoSuchFileException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Contract tests for every {@link Mapping}, whether of a file or of private memory. */
abstract class MappingContract {

    protected StoreDirectory directory;

    /** Returns an empty directory. */
    abstract StoreDirectory newDirectory() throws IOException;

    @BeforeEach
    void openDirectory() throws IOException {
        directory = newDirectory();
    }

    @AfterEach
    void closeDirectory() throws IOException {
        directory.close();
    }

    private Mapping map(String name, long length) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            return file.map(length);
        }
    }

    private Mapping mapOf(String content) throws IOException {
        StoreDirectoryContract.create(directory, "a", content.getBytes(UTF_8));
        return map("a", content.length());
    }

    @Test
    void fileMappingIsLittleEndianAndReadOnly() throws IOException {
        Mapping mapping = mapOf("0123456789");
        ByteBuffer buffer = mapping.buffer();
        assertEquals(ByteOrder.LITTLE_ENDIAN, buffer.order());
        assertEquals(10, buffer.capacity());
        assertEquals(0x33323130, buffer.getInt(0));
        assertThrows(ReadOnlyBufferException.class, () -> buffer.put(0, (byte) 1));
        assertFalse(buffer.hasArray());
        assertEquals(10, mapping.length());
        mapping.release();
        assertEquals(10, mapping.length());
    }

    @Test
    void mappingSeesLaterWritesWithinItsLength() throws IOException {
        try (WritableFile file = directory.create("a")) {
            file.extend(10_000);
            Mapping whole = map("a", 10_000);
            Mapping part = map("a", 5);
            file.write(ByteBuffer.wrap("0123456789".getBytes(UTF_8)), 0);
            file.write(ByteBuffer.wrap("x".getBytes(UTF_8)), 9_999);
            file.write(ByteBuffer.wrap("y".getBytes(UTF_8)), 10_000);
            assertEquals(0x33323130, whole.buffer().getInt(0));
            assertEquals('9', whole.buffer().get(9));
            assertEquals('x', whole.buffer().get(9_999));
            assertEquals(0x33323130, part.buffer().getInt(0));
            assertEquals('4', part.buffer().get(4));
            assertEquals(5, part.buffer().capacity());
            whole.release();
            part.release();
        }
    }

    @Test
    void mappingBeyondEndOfFileIsRejected() throws IOException {
        StoreDirectoryContract.create(directory, "a", new byte[4711]);
        try (ReadableFile file = directory.open("a")) {
            EOFException refused = assertThrows(EOFException.class, () -> file.map(4712));
            StoreDirectoryContract.assertNames("a", refused);
            assertTrue(refused.getMessage().contains("4711"), refused.getMessage());
            assertTrue(refused.getMessage().contains("4712"), refused.getMessage());
            assertThrows(IllegalArgumentException.class, () -> file.map(-1));
            assertThrows(IllegalArgumentException.class, () -> file.map(1L << 31));
        }
    }

    @Test
    void emptyMappingIsEmpty() throws IOException {
        StoreDirectoryContract.create(directory, "a", new byte[0]);
        Mapping mapping = map("a", 0);
        assertEquals(0, mapping.buffer().capacity());
        mapping.release();
    }

    @Test
    void mappingStaysReadableAfterUnlinkAndDirectoryClose() throws IOException {
        Mapping mapping = mapOf("0123456789");
        Mapping memory = directory.allocate(100);
        directory.delete("a");
        directory.forceNames();
        directory.close();
        assertEquals('7', mapping.buffer().get(7));
        assertEquals(0, memory.buffer().putInt(4, 1).getInt(0));
        mapping.release();
        memory.release();
    }

    @Test
    void unlinkedFileCannotBeMapped() throws IOException {
        StoreDirectoryContract.create(directory, "a", "right".getBytes(UTF_8));
        StoreDirectoryContract.create(directory, "b", "wrong".getBytes(UTF_8));
        try (ReadableFile file = directory.open("a")) {
            if (WindowsFiles.IS_WINDOWS) {
                directory.delete("a"); // an open file cannot be replaced atomically
            }
            directory.rename("b", "a");
            assertThrows(NoSuchFileException.class, () -> file.map(5));
            directory.delete("a");
            assertThrows(NoSuchFileException.class, () -> file.map(5));
        }
    }

    @Test
    void borrowedSliceIsReadOnlyBigEndianAndBounded() throws IOException {
        Mapping mapping = mapOf("0123456789");
        if (!mapping.canLend()) {
            mapping.release();
            return;
        }
        ByteBuffer lent = mapping.lend(2, 5);
        assertEquals(ByteOrder.BIG_ENDIAN, lent.order());
        assertEquals(0, lent.position());
        assertEquals(5, lent.limit());
        assertEquals(5, lent.capacity());
        assertEquals(0x32333435, lent.getInt());
        assertThrows(ReadOnlyBufferException.class, () -> lent.put(0, (byte) 1));
        assertThrows(IndexOutOfBoundsException.class, () -> mapping.lend(6, 5));
        assertThrows(IndexOutOfBoundsException.class, () -> mapping.lend(-1, 2));
        assertThrows(IndexOutOfBoundsException.class, () -> mapping.lend(0, -1));
        mapping.release();
    }

    @Test
    void releasedMappingRejectsAccess() throws IOException {
        for (Mapping mapping : new Mapping[] {mapOf("0123456789"), directory.allocate(10)}) {
            mapping.release();
            mapping.release();
            assertThrows(IllegalStateException.class, mapping::buffer);
        }
    }

    @Test
    void unmapIsDeferredUntilAllBorrowedSlicesAreReturned() throws IOException {
        Mapping mapping = mapOf("0123456789");
        if (!mapping.canLend()) {
            mapping.release();
            return;
        }
        ByteBuffer one = mapping.lend(0, 5);
        ByteBuffer two = mapping.lend(5, 5);
        assertThrows(IndexOutOfBoundsException.class, () -> mapping.lend(6, 5)); // not lent: nothing to return
        mapping.release();
        assertThrows(IllegalStateException.class, mapping::buffer);
        assertThrows(IllegalStateException.class, () -> mapping.lend(0, 1));
        assertEquals('4', one.get(4));
        mapping.endLoan();
        assertEquals('9', two.get(4));
        mapping.release();
        assertEquals('9', two.get(4));
        mapping.endLoan();
    }

    @Test
    void unmapIsImmediateIfNoSliceIsBorrowed() throws IOException {
        Mapping mapping = mapOf("0123456789");
        if (!mapping.canLend()) {
            mapping.release();
            return;
        }
        mapping.lend(0, 1);
        mapping.endLoan();
        assertEquals('1', mapping.buffer().get(1));
        mapping.release();
        mapping.release();
        assertThrows(IllegalStateException.class, mapping::buffer);
        assertThrows(IllegalStateException.class, () -> mapping.lend(0, 1));
    }

    @Test
    void allocatedMemoryIsZeroedPrivateAndWritable() throws IOException {
        int length = 1_000_000;
        for (int round = 0; round < 3; round++) { // later rounds would see leftovers of earlier ones
            Mapping one = directory.allocate(length);
            Mapping two = directory.allocate(length + 1);
            assertEquals(ByteOrder.LITTLE_ENDIAN, one.buffer().order());
            assertEquals(length, one.buffer().capacity());
            assertEquals(length + 1, two.buffer().capacity());
            for (int at = 0; at + 8 <= length; at += 8) {
                assertEquals(0, one.buffer().getLong(at));
                one.buffer().putLong(at, ~at);
            }
            for (int at = 0; at + 8 <= length; at += 8) {
                assertEquals(0, two.buffer().getLong(at), "two allocations overlap");
                assertEquals(~at, one.buffer().getLong(at));
                two.buffer().putLong(at, at);
            }
            two.buffer().putLong(length - 7, -1);
            one.buffer().putInt(0, 0x01020304);
            assertEquals(4, one.buffer().get(0));
            one.release();
            two.release();
        }
        assertTrue(directory.list().isEmpty(), "the allocation left a file: " + directory.list());
    }

    @Test
    void invalidAllocationSizesAreRejected() {
        assertThrows(IllegalArgumentException.class, () -> directory.allocate(0));
        assertThrows(IllegalArgumentException.class, () -> directory.allocate(-1));
        assertThrows(IllegalArgumentException.class, () -> directory.allocate(1L << 31));
    }

    @Test
    void allocatedMemorySupportsAtomicAccess() {
        // Java 22 and later forbid this on heap buffers, so no implementation may use them.
        Mapping memory = directory.allocate(64);
        var longs = java.lang.invoke.MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
        assertTrue(longs.compareAndSet(memory.buffer(), 8, 0L, 5L));
        assertEquals(5L, (long) longs.getVolatile(memory.buffer(), 8));
        memory.release();
    }
}
