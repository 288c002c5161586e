package io.stave.engine.segments;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.KeyCollisionException;
import io.stave.StaveException;
import io.stave.StoreIOException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.StoreId;
import io.stave.engine.keydir.Location;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

class RecordReaderTest {

    private static final StoreId STORE = new StoreId(3, 4);
    private static final long ID = 5;
    private static final byte[] KEY = "the key".getBytes(UTF_8);
    private static final byte[] VALUE = "the value".getBytes(UTF_8);
    private static final int AT = SegmentHeader.LENGTH + 11;

    private final ByteBuffer memory = ByteBuffer.allocate(128 * 1024).order(ByteOrder.LITTLE_ENDIAN);
    private final Segment segment = TestSegments.sealed(STORE, ID, new HeapMapping(memory), memory.limit(), 1);
    private final RecordReader reader = new RecordReader();

    private record HeapMapping(ByteBuffer buffer) implements Mapping {
        @Override
        public int length() {
            return buffer.capacity();
        }

        @Override
        public boolean canLend() {
            return true;
        }

        @Override
        public ByteBuffer lend(int offset, int length) {
            return buffer.slice(offset, length).asReadOnlyBuffer();
        }

        @Override
        public void endLoan() {
            // Freed by the garbage collector.
        }

        @Override
        public void release() {
            // Freed by the garbage collector.
        }
    }

    private int put(int at, byte[] key, byte[] value, long sequence, long expiry) {
        int flags = expiry == 0 ? 0 : RecordFormat.EXPIRY;
        int length = RecordFormat.length(key.length, value.length, expiry != 0);
        RecordFormat.putHeader(memory, at, RecordKind.PUT, flags, sequence, key.length, value.length);
        if (expiry != 0) {
            RecordFormat.putExpiry(memory, at, expiry);
        }
        memory.put(RecordFormat.keyOffset(at, flags), key);
        memory.put(RecordFormat.valueOffset(at, flags, key.length), value);
        RecordFormat.writeChecksum(memory, at, length, RecordFormat.mask(STORE, ID, at));
        return length;
    }

    private static Location location(int offset, int length) {
        Location at = new Location();
        at.offset = offset;
        at.length = length;
        return at;
    }

    private byte[] value(int offset, int length, byte[] key) {
        return reader.value(segment, location(offset, length), null, KeyBytes.of(key));
    }

    private void verify(int offset, int length, byte[] key) {
        reader.verify(segment, location(offset, length), null, KeyBytes.of(key));
    }

    private RecordReader.Loan lend(int offset, int length, byte[] key) {
        return reader.lend(segment, location(offset, length), null, KeyBytes.of(key));
    }

    @Test
    void recordRoundTrips() {
        int length = put(AT, KEY, VALUE, 42, 0);
        assertArrayEquals(VALUE, value(AT, length, KEY));
        assertEquals(42, reader.sequence());
        verify(AT, length, KEY);
        try (RecordReader.Loan loan = lend(AT, length, KEY)) {
            assertEquals(ByteBuffer.wrap(VALUE), loan.value());
            assertEquals(42, loan.sequence());
        }
    }

    @Test
    void readsRecordsWithAnExpiry() {
        int length = put(AT, KEY, VALUE, 43, 1_800_000_000_000L);
        assertArrayEquals(VALUE, value(AT, length, KEY));
        assertEquals(ByteBuffer.wrap(VALUE), lend(AT, length, KEY).value());
    }

    @Test
    void lookupKeyMayBeASliceOfAnArray() {
        int length = put(AT, KEY, VALUE, 42, 0);
        byte[] around = ("__the key__").getBytes(UTF_8);
        assertArrayEquals(
                VALUE, reader.value(segment, location(AT, length), null, new KeyBytes(around, 2, KEY.length)));
    }

    @Test
    void recordsOfEveryLengthAreReadBack() {
        Random random = new Random(1);
        for (int keyLength : new int[] {1, 400, 484, 485, 486, 1000, 65_535}) {
            for (int valueLength : new int[] {0, 1, 4000, 4096, 8191, 8192, 8193, 40_000}) {
                byte[] key = new byte[keyLength];
                byte[] value = new byte[valueLength];
                random.nextBytes(key);
                random.nextBytes(value);
                int length = put(AT, key, value, 7, 0);
                assertArrayEquals(value, value(AT, length, key));
                verify(AT, length, key);
                assertEquals(ByteBuffer.wrap(value), lend(AT, length, key).value());
            }
        }
    }

    @Test
    void recordAtTheVeryEndOfTheMappingIsReadable() {
        int length = RecordFormat.length(KEY.length, VALUE.length, false);
        int at = memory.limit() - length;
        put(at, KEY, VALUE, 8, 0);
        assertArrayEquals(VALUE, value(at, length, KEY));
    }

    @Test
    void locationOutsideTheMappingIsReportedAsCorruption() {
        int length = put(AT, KEY, VALUE, 42, 0);
        int[][] locations = {
            {memory.limit() - length + 1, length},
            {memory.limit(), length},
            {Integer.MAX_VALUE, length},
            {AT, Integer.MAX_VALUE},
            {Integer.MAX_VALUE, Integer.MAX_VALUE},
            {0, length},
            {-1, length},
            {SegmentHeader.LENGTH - 1, length},
            {AT, RecordFormat.HEADER_LENGTH - 1},
            {AT, 0},
            {AT, -1},
        };
        for (int[] at : locations) {
            assertEveryReadThrows(CorruptionException.class, at[0], at[1], KEY);
        }
    }

    private void assertEveryReadThrows(Class<? extends StaveException> type, int offset, int length, byte[] key) {
        String what = "offset " + offset + ", length " + length;
        for (Executable way : new Executable[] {
            () -> value(offset, length, key), () -> verify(offset, length, key), () -> lend(offset, length, key)
        }) {
            StaveException thrown = assertThrows(type, way, what);
            assertTrue(thrown.getMessage().contains(segment.name()), thrown.getMessage());
        }
    }

    /** The record is intact, so two keys must share a fingerprint. */
    @Test
    void recordWithDifferentKeyIsReportedAsHashCollision() {
        int length = put(AT, KEY, VALUE, 42, 0);
        assertEveryReadThrows(KeyCollisionException.class, AT, length, "the kex".getBytes(UTF_8));
        assertEveryReadThrows(KeyCollisionException.class, AT, length, "the ke".getBytes(UTF_8));
        assertEveryReadThrows(KeyCollisionException.class, AT, length, "the key, and more".getBytes(UTF_8));
        assertEveryReadThrows(KeyCollisionException.class, AT, length, new byte[60_000]);
    }

    /** A flipped bit must never yield a wrong value or be misreported as a key collision. */
    @Test
    void everyBitFlipInARecordIsReportedAsCorruption() {
        for (long expiry : new long[] {0, 1_800_000_000_000L}) {
            int length = put(AT, KEY, VALUE, 42, expiry);
            for (int bit = 0; bit < 8 * length; bit++) {
                flip(bit);
                assertEveryReadThrows(CorruptionException.class, AT, length, KEY);
                flip(bit);
            }
            assertArrayEquals(VALUE, value(AT, length, KEY));
        }
    }

    /** Records up to 4 KiB are copied whole, longer ones in pieces. */
    @Test
    void recordsCopiedInPiecesAreVerified() {
        Random random = new Random(3);
        for (int length : new int[] {20_000, 4095, 4096, 4097, 20_000, 100}) {
            for (long expiry : new long[] {0, 1_800_000_000_000L}) {
                byte[] value = new byte[length - RecordFormat.length(KEY.length, 0, expiry != 0)];
                random.nextBytes(value);
                assertEquals(length, put(AT, KEY, value, 42, expiry));
                for (int bit = 0; bit < 8 * length; bit += bit < 8 * 64 ? 1 : 501) {
                    flip(bit);
                    assertEveryReadThrows(CorruptionException.class, AT, length, KEY);
                    flip(bit);
                }
                assertEveryReadThrows(CorruptionException.class, AT, length - 1, KEY);
                assertEveryReadThrows(CorruptionException.class, AT, length + 1, KEY);
                assertEveryReadThrows(KeyCollisionException.class, AT, length, "the kex".getBytes(UTF_8));
                assertArrayEquals(value, value(AT, length, KEY));
                assertEquals(ByteBuffer.wrap(value), lend(AT, length, KEY).value());
            }
        }
    }

    private void flip(int bit) {
        int at = AT + bit / 8;
        memory.put(at, (byte) (memory.get(at) ^ 1 << bit % 8));
    }

    /** Above 4 KiB, the value's buffer is sized from the lengths, and that size must not be negative. */
    @Test
    void recordLengthEndingInsideTheKeyIsReportedAsCorruption() {
        byte[] key = new byte[6000];
        put(AT, key, VALUE, 42, 0);
        for (int wrong = 4097; wrong < 6000; wrong += 97) {
            assertEveryReadThrows(CorruptionException.class, AT, wrong, key);
        }
    }

    @Test
    void wrongRecordLengthIsReportedAsCorruption() {
        int length = put(AT, KEY, VALUE, 42, 0);
        for (int wrong = RecordFormat.HEADER_LENGTH; wrong < length + 100; wrong++) {
            if (wrong != length) {
                assertEveryReadThrows(CorruptionException.class, AT, wrong, KEY);
            }
        }
    }

    @Test
    void randomBytesAreReportedAsCorruption() {
        Random random = new Random(2);
        byte[] noise = new byte[200];
        for (int i = 0; i < 2000; i++) {
            random.nextBytes(noise);
            memory.put(AT, noise);
            assertEveryReadThrows(CorruptionException.class, AT, 20 + random.nextInt(180), KEY);
        }
        Arrays.fill(noise, (byte) 0);
        memory.put(AT, noise);
        assertEveryReadThrows(CorruptionException.class, AT, 36, KEY);
    }

    /** The lengths add up, although the value length is negative. */
    @Test
    void negativeValueLengthIsReportedAsCorruption() {
        int length = RecordFormat.HEADER_LENGTH + KEY.length + 2;
        RecordFormat.putHeader(memory, AT, RecordKind.PUT, RecordFormat.EXPIRY, 42, KEY.length, 0);
        int valueLengthAt = AT + 4;
        memory.putInt(valueLengthAt, 2 - RecordFormat.EXPIRY_LENGTH);
        assertEveryReadThrows(CorruptionException.class, AT, length, KEY);
    }

    @Test
    void recordCopiedToAnotherLocationIsReportedAsCorruption() {
        int length = put(AT, KEY, VALUE, 42, 0);
        byte[] image = new byte[length];
        memory.get(AT, image);
        memory.put(AT + 1000, image);
        assertEveryReadThrows(CorruptionException.class, AT + 1000, length, KEY);
    }

    /** The page is gone because the disk failed or the file was truncated. */
    @Test
    void unreadablePageIsReported() {
        Mapping broken = new Mapping() {
            @Override
            public ByteBuffer buffer() {
                throw new InternalError("a fault occurred in an unsafe memory access operation");
            }

            @Override
            public int length() {
                return 4096;
            }

            @Override
            public ByteBuffer lend(int offset, int length) {
                throw new AssertionError("the record was not verified");
            }

            @Override
            public void endLoan() {
                throw new AssertionError("the callback was not called");
            }

            @Override
            public void release() {
                // Nothing to free.
            }
        };
        Segment cut = TestSegments.sealed(STORE, ID, broken, 1000, 1);
        StoreIOException failure =
                assertThrows(StoreIOException.class, () -> reader.value(cut, location(AT, 36), null, KeyBytes.of(KEY)));
        assertTrue(failure.getMessage().contains(cut.name())
                && failure.getMessage().contains("" + AT));
    }
}
