package io.stave.server.service;

import io.stave.server.service.Command.RaiseVersions;
import io.stave.server.service.Command.SplitShard;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * The record that a split leaves in the parent shard, describing the new shard. Each node creates its replica of the
 * child by copying the parent's data, so the parent keeps the moved keys unchanged until this record is deleted.
 *
 * @param group the child's Raft group number
 * @param slots the slots that it took over
 * @param members its initial nodes
 * @param version the version of the split entry; the child's versions continue after it, since versions never decrease
 * @param time the time of that entry, in epoch milliseconds
 * @param epoch the parent's recovery epoch ({@link RaiseVersions#KEY}), or 0
 * @param behind the offset of the parent's expiry clock from the wall clock ({@link ExpiryTimeBase#BEHIND}), or 0
 */
public record ChildShard(
        int group, Slots slots, List<String> members, long version, long time, long epoch, long behind) {

    /** The key prefix of these records. */
    public static final String PREFIX = "offspring/";

    private static final byte[] STORED_PREFIX =
            NamespacedKey.clusterRecord(PREFIX).stored();

    /** Marks the optional inherited fields. No node name starts with this byte. */
    private static final byte INHERITS = 0;

    /** {@return the key of a child's record} */
    public static NamespacedKey key(int group) {
        return NamespacedKey.clusterRecord(PREFIX + group);
    }

    /** {@return whether a key belongs to such a record} */
    public static boolean isKey(NamespacedKey key) {
        return key.isInternal() && key.startsWith(STORED_PREFIX);
    }

    /** {@return the index after which the child's log starts} */
    public long index() {
        return version - epoch * RaiseVersions.GAP;
    }

    /** Copies the inherited values into the record, since the parent's may change before a member makes its copy. */
    static byte[] encode(SplitShard splitCommand, KeyState parent) {
        byte[] names = String.join(",", splitCommand.members()).getBytes(StandardCharsets.US_ASCII);
        byte[] range = splitCommand.slots().encode();
        int inherited = splitCommand.inherits() ? 1 + 2 * Long.BYTES : 0;
        ByteBuffer record = ByteBuffer.allocate(range.length + inherited + names.length);
        record.put(range);
        if (splitCommand.inherits()) {
            record.put(INHERITS);
            record.putLong(Value.number(parent.get(RaiseVersions.KEY)));
            record.putLong(Value.number(parent.get(ExpiryTimeBase.BEHIND)));
        }
        return record.put(names).array();
    }

    public static ChildShard decode(int group, Value record) {
        ByteBuffer bytes = ByteBuffer.wrap(record.bytes());
        Slots slots = Slots.decode(bytes);
        long epoch = 0;
        long behind = 0;
        if (bytes.hasRemaining() && bytes.get(bytes.position()) == INHERITS) {
            bytes.position(bytes.position() + 1);
            epoch = bytes.getLong();
            behind = bytes.getLong();
        }
        String names = StandardCharsets.US_ASCII.decode(bytes).toString();
        return new ChildShard(
                group, slots, List.of(names.split(",")), record.version(), record.written(), epoch, behind);
    }
}
