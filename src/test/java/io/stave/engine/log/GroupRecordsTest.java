package io.stave.engine.log;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Durability;
import io.stave.Stave;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.Overlay;
import io.stave.engine.support.Background;
import io.stave.engine.write.Write;
import io.stave.engine.write.WriteRequest;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class GroupRecordsTest {

    private static final int NO_LIMIT = GroupRecords.CAPACITY;

    private GroupRecords group = new GroupRecords();

    private static Write put(long high, int low, ByteBuffer value, Durability durability) {
        return Write.put(key(high), fingerprint(high, low), value, 0, Write.Condition.ALWAYS, 0, durability);
    }

    private static boolean hasRoom(GroupRecords group, int keyLength, int valueLength, int limit) {
        return group.hasRoom(RecordFormat.length(keyLength, valueLength, false), limit);
    }

    private static GroupRecords ofBatch(int bytes, int count) {
        GroupRecords records = new GroupRecords();
        records.reserve(bytes, count);
        return records;
    }

    private void add(Write write, long sequence) {
        group.reserve(write.recordLength(), 1);
        group.add(write, sequence, false);
    }

    private void addBatch(List<Write> writes, long firstSequence) {
        group.reserve(writes.stream().mapToInt(Write::recordLength).sum(), writes.size());
        for (int i = 0; i < writes.size(); i++) {
            group.add(writes.get(i), firstSequence + i, i < writes.size() - 1);
        }
    }

    private static Write put(long high) {
        return put(high, 0, ByteBuffer.wrap(new byte[] {1, 2, 3}), Durability.SYNC);
    }

    private static Write delete(long high) {
        return Write.delete(key(high), fingerprint(high, 0), Write.Condition.PRESENT, 0, Durability.OS);
    }

    private static KeyBytes key(long high) {
        return KeyBytes.of(ByteBuffer.allocate(8).putLong(0, high));
    }

    private static Fingerprint fingerprint(long high, int low) {
        Fingerprint fingerprint = new Fingerprint();
        fingerprint.high = high;
        fingerprint.low = low;
        return fingerprint;
    }

    @Test
    void grownWriteGroupBufferIsReusedButCanBeCollected() {
        group.reserve(500_000, 1);
        ByteBuffer grown = group.buffer();
        group = group.emptied();
        group.reserve(100_000, 1);
        assertSame(grown, group.buffer());

        add(put(1), 6);
        assertEquals(8, group.key(0).length());

        WeakReference<ByteBuffer> reference = new WeakReference<>(grown);
        grown = null;
        group = group.emptied();
        Background.await(() -> {
            System.gc();
            return reference.refersTo(null);
        });
        add(put(1, 0, ByteBuffer.allocate(100_000), Durability.OS), 7);
        assertEquals(7, group.sequence(0));
    }

    private static ByteBuffer value(int length) {
        return ByteBuffer.allocate(length);
    }

    @Test
    void writeGroupLookupFindsTheNewestRecordOfAKey() {
        add(put(7), 1);
        add(put(8), 2);
        add(delete(7), 3);
        assertEquals(3, group.sequence(group.find(7, 0)));
        assertFalse(group.isPut(group.find(7, 0)));
        assertEquals(2, group.sequence(group.find(8, 0)));
        assertEquals(-1, group.find(9, 0));
    }

    @Test
    void keysWithEqualHighFingerprintBitsStayDistinct() {
        add(put(7, 1, value(1), Durability.OS), 1);
        add(put(7, 2, value(1), Durability.OS), 2);
        assertEquals(0, group.find(7, 1));
        assertEquals(1, group.find(7, 2));
        assertEquals(-1, group.find(7, 3));
    }

    @Test
    void writeGroupLookupFindsEveryKeyAsTheGroupGrows() {
        for (int i = 0; i < 3000; i++) {
            // Every third key falls into the same bucket, and keys repeat in pairs.
            add(put((i / 2) * (i % 3 == 0 ? 1L << 20 : 1)), i + 1);
            for (int j = 0; j <= i; j += 1 + i / 50) {
                assertNewest(j, i);
            }
        }
    }

    private void assertNewest(int j, int last) {
        long high = (j / 2) * (j % 3 == 0 ? 1L << 20 : 1);
        int i = Math.min(last, j | 1); // only its pair can have the same key
        long newest = (i / 2) * (i % 3 == 0 ? 1L << 20 : 1) == high ? i + 1 : j + 1;
        int found = group.find(high, 0);
        assertEquals(newest, group.sequence(found));
        assertEquals(high, group.high(found));
    }

    /** Its buffer starts small and is copied when it grows. */
    @Test
    void writeGroupKeepsItsRecordsWhenItsBufferGrows() {
        for (int i = 0; hasRoom(group, 8, 1000, NO_LIMIT); i++) {
            byte[] value = new byte[1000];
            java.util.Arrays.fill(value, (byte) i);
            add(put(i, i, ByteBuffer.wrap(value), Durability.OS), i + 1);
        }
        assertEquals((GroupRecords.CAPACITY - GroupRecords.FIRST) / RecordFormat.length(8, 1000, false), group.count());
        byte[] value = new byte[1000];
        for (int i = 0; i < group.count(); i++) {
            assertEquals(i, group.find(i, i));
            assertEquals(i + 1, group.sequence(i));
            group.buffer().get(RecordFormat.valueOffset(group.at(i), 0, 8), value);
            assertEquals((byte) i, value[0]);
            assertEquals((byte) i, value[999]);
        }
    }

    @Test
    void clearedWriteGroupHasNoRecords() {
        for (int i = 0; i < 100; i++) {
            add(put(i), i + 1);
        }
        group = group.emptied();
        assertEquals(0, group.count());
        assertEquals(0, group.puts());
        assertEquals(0, group.bytes());
        for (int i = 0; i < 100; i++) {
            assertEquals(-1, group.find(i, 0));
        }
    }

    /** A failed write can leave the buffer's limit anywhere. */
    @Test
    void writeGroupIsReusableRegardlessOfBufferPosition() {
        add(put(1), 1);
        group.buffer().limit(group.end()).position(3);
        group = group.emptied();
        add(put(2, 0, value(1000), Durability.SYNC), 2);
        assertEquals(2, group.sequence(group.find(2, 0)));
        assertEquals(8 + 1000 + RecordFormat.HEADER_LENGTH, group.bytes());
    }

    /**
     * The leader moves the buffer's limit as it fills in checksums, while other threads evaluate conditions against the
     * group.
     */
    @Test
    void groupRecordsStayReadableWhileLeaderWritesChecksums() throws Exception {
        for (int i = 0; i < 50; i++) {
            add(put(i), i + 1);
        }
        AtomicBoolean sealed = new AtomicBoolean();
        Background<Boolean> leader = Background.start(() -> {
            for (int round = 0; round < 5000; round++) {
                for (int i = 0; i < group.count(); i++) {
                    RecordFormat.writeChecksum(group.buffer(), group.at(i), group.length(i), i);
                }
            }
            sealed.set(true);
        });
        while (!sealed.get() && !leader.done()) {
            int i = group.find(49, 0);
            assertEquals(50, group.sequence(i));
            assertTrue(group.isPut(i));
        }
        leader.join();
    }

    @Test
    void writeGroupAcceptsRecordsUpToItsSizeLimit() {
        int record = RecordFormat.length(8, 3, false);
        int limit = GroupRecords.FIRST + 3 * record;
        for (int i = 0; i < 3; i++) {
            assertTrue(hasRoom(group, 8, 3, limit));
            add(put(i), i + 1);
        }
        assertFalse(hasRoom(group, 8, 3, limit));
        assertTrue(hasRoom(group, 8, 3, limit + record));
        assertEquals(limit, group.end());
    }

    @Test
    void firstRecordMayExceedTheWriteGroupSizeLimit() {
        assertTrue(hasRoom(group, 8, 10_000, 4032));
        add(put(1, 0, value(10_000), Durability.SYNC), 1);
        assertFalse(hasRoom(group, 1, 0, 4032));
    }

    @Test
    void emptyWriteGroupAcceptsAMaximumSizeRecord() {
        assertTrue(hasRoom(group, Stave.MAX_KEY_LENGTH, WriteRequest.LARGE, NO_LIMIT));
        byte[] longest = new byte[Stave.MAX_KEY_LENGTH];
        ByteBuffer largest = value(Stave.MAX_VALUE_LENGTH);
        Write write = Write.put(
                KeyBytes.of(longest), fingerprint(1, 1), largest, 0, Write.Condition.ALWAYS, 0, Durability.SYNC);
        add(write, 1);
        assertEquals(RecordFormat.MAX_LENGTH - RecordFormat.EXPIRY_LENGTH, group.bytes());
        assertEquals(group.bytes(), group.length(0));
    }

    @Test
    void valuesAreReadWithoutMovingTheCallersBuffer() {
        List<ByteBuffer> values = new ArrayList<>();
        values.add(ByteBuffer.wrap("..value..".getBytes()).position(2).limit(7));
        values.add(ByteBuffer.wrap("..value..".getBytes(), 2, 5).slice());
        values.add(ByteBuffer.wrap("value".getBytes()).asReadOnlyBuffer());
        values.add(ByteBuffer.allocateDirect(9)
                .put("..value..".getBytes())
                .position(2)
                .limit(7));
        for (ByteBuffer value : values) {
            int position = value.position();
            int limit = value.limit();
            group = group.emptied();
            add(put(1, 0, value, Durability.SYNC), 1);
            byte[] stored = new byte[5];
            group.buffer().get(RecordFormat.valueOffset(group.at(0), 0, 8), stored);
            assertEquals("value", new String(stored));
            assertEquals(position, value.position());
            assertEquals(limit, value.limit());
        }
    }

    @Test
    void writeGroupCountsPutsAndDeletes() {
        add(delete(1), 1);
        assertEquals(0, group.puts());
        add(put(2), 2);
        assertEquals(2, group.count());
        assertEquals(1, group.puts());
        assertEquals(2, group.lastSequence());
    }

    private int flags(int i) {
        return RecordFormat.flags(group.buffer(), group.at(i));
    }

    /** The scanner relies on a continuation flag in every record of a batch but the last. */
    @Test
    void allBatchRecordsButTheLastHaveTheContinuationFlag() {
        add(put(1), 5);
        addBatch(List.of(put(2), delete(3), put(4)), 6);
        add(put(5), 9);
        assertTrue(group.hasBatch());
        int[] flags = {0, RecordFormat.CONTINUES, RecordFormat.CONTINUES, 0, 0};
        for (int i = 0; i < flags.length; i++) {
            assertEquals(flags[i], flags(i));
            assertEquals(5 + i, group.sequence(i));
        }
        assertEquals(9, group.lastSequence());
        assertEquals(4, group.puts());
        group = group.emptied();
        assertFalse(group.hasBatch());
    }

    @Test
    void singleRecordBatchIsEncodedAsAPlainWrite() {
        addBatch(List.of(put(2)), 6);
        assertFalse(group.hasBatch());
        assertEquals(0, flags(0));
    }

    @Test
    void largeBatchGetsSequenceNumbersAfterItIsEncoded() {
        GroupRecords own = ofBatch(100 * put(1).recordLength(), 100);
        for (int i = 0; i < 100; i++) {
            own.add(put(i), 1, i < 99);
        }
        own.number(1000);
        for (int i = 0; i < 100; i++) {
            assertEquals(1000 + i, own.sequence(i));
            assertEquals(i, own.find(i, 0));
            int flags = RecordFormat.flags(own.buffer(), own.at(i));
            assertEquals(i == 99 ? 0 : RecordFormat.CONTINUES, flags);
        }
        assertEquals(1099, own.lastSequence());
        assertTrue(own.hasBatch());
    }

    /** Readers may keep using the overlay indefinitely. */
    @Test
    void batchLookupTableStaysValidAfterWriteGroupIsReused() {
        addBatch(List.of(put(1), delete(2), put(3, 0, value(9), Durability.OS), put(1, 0, value(7), Durability.OS)), 1);
        group.appendedAt(1000);
        Overlay overlay = group.changes(77);
        int last = group.at(3);
        group = group.emptied();
        for (int i = 0; i < 200; i++) {
            add(delete(i), i + 1);
        }
        Location location = new Location();
        assertEquals(Overlay.Result.PRESENT, overlay.find(1, 0, location));
        assertEquals(77, location.segment);
        assertEquals(1000 + last, location.offset);
        assertEquals(RecordFormat.length(8, 7, false), location.length);
        assertEquals(0, location.flags);
        location.segment = 5;
        assertEquals(Overlay.Result.ABSENT, overlay.find(2, 0, location));
        assertEquals(Overlay.Result.UNKNOWN, overlay.find(4, 0, location));
        assertEquals(Overlay.Result.UNKNOWN, overlay.find(1, 1, location));
        assertEquals(5, location.segment, "the location is unchanged");
    }

    @Test
    void batchLookupTablePreservesTheExpiryFlag() {
        Write expiring =
                Write.put(key(1), fingerprint(1, 0), value(3), 12345, Write.Condition.ALWAYS, 0, Durability.OS);
        addBatch(List.of(expiring, put(2)), 1);
        Location location = new Location();
        assertEquals(Overlay.Result.PRESENT, group.changes(7).find(1, 0, location));
        assertEquals(Location.EXPIRY, location.flags);
        assertEquals(RecordFormat.length(8, 3, true), location.length);
        assertEquals(12345, group.expiry(0));
    }

    /** A lookup must not traverse all records of a key that a batch writes repeatedly (I11). */
    @Test
    @Timeout(600)
    void lookupStaysFastWithAHotKeyInTheSameBucket() {
        int count = 400_000;
        GroupRecords own = ofBatch(count * put(1).recordLength(), count);
        own.add(put(1L << 40), 1, true);
        for (int i = 1; i < count; i++) {
            own.add(put(1L << 41), 1, i < count - 1);
        }
        for (int i = 0; i < count; i++) {
            assertEquals(0, own.find(1L << 40, 0));
        }
        assertEquals(count - 1, own.find(1L << 41, 0));
    }
}
