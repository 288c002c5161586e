package io.stave.engine.write;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;

import io.stave.Durability;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.log.GroupRecords;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

/** Tests that the buffer of a large batch is reused, but never while the batch may still need it. */
class GroupQueueTest {

    private static final int LENGTH = 300_000;

    private final GroupQueue groups = new GroupQueue(GroupRecords.CAPACITY);

    private static Write write(int length) {
        ByteBuffer value = ByteBuffer.allocate(length);
        return Write.put(
                KeyBytes.of(new byte[] {1}), new Fingerprint(), value, 0, Write.Condition.ALWAYS, 0, Durability.OS);
    }

    private GroupRecords large() {
        GroupRecords spare = groups.spare();
        GroupRecords records = spare == null ? new GroupRecords() : spare;
        records.reserve(LENGTH, 1);
        records.add(write(LENGTH - 100), 1, false);
        return records;
    }

    private GroupRecords commit(WriteGroup group, boolean failed) {
        assertSame(group, groups.take());
        groups.ended(group, failed);
        return group.records;
    }

    @Test
    void bufferOfALargeRequestIsReused() {
        GroupRecords records = commit(groups.addLarge(large()), false);
        assertEquals(0, records.count());
        GroupRecords next = large();
        assertSame(records.buffer(), next.buffer());
        assertNotSame(records.buffer(), large().buffer(), "the buffer is in use");
    }

    @Test
    void failedLargeRequestKeepsItsBufferForRetry() {
        GroupRecords records = commit(groups.addLarge(large()), true);
        assertEquals(1, records.count());
        assertNotSame(records.buffer(), large().buffer());
    }

    /** Otherwise a store that is out of memory could not even fail its queued writes. */
    @Test
    void commitLeaderAlwaysHasABufferForTheNextGroup() {
        assertNull(groups.spare());
        WriteGroup first = groups.groupFor(LENGTH);
        first.records.reserve(900_100, 1);
        first.records.add(write(900_000), 1, false);
        assertNotSame(first, groups.groupFor(LENGTH), "a new group starts after the full one");
        assertNull(groups.spare());
        commit(first, true);
        assertNull(groups.spare());
        assertNotSame(first.records, groups.take().records);
    }
}
