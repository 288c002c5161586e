package io.stave.server.service;

import io.stave.server.service.Command.Divide;
import io.stave.server.service.Command.RaiseVersions;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * A group that has got slots of another one, and begins with the data that was there. That stays as it was until the
 * record of this is deleted, so that each member can still be made a copy.
 *
 * @param group its number
 * @param slots what it has got
 * @param members who is in it from the beginning, as the cluster names them
 * @param version of the entry of the log that says so; those of the new group go on behind it, for they never go back
 * @param time of that entry, in milliseconds since 1970
 * @param epoch its record {@link RaiseVersions#KEY}; 0 if it begins without one
 * @param behind its record {@link Times#BEHIND}; likewise
 */
public record Offspring(
        int group, Slots slots, List<String> members, long version, long time, long epoch, long behind) {

    /** What the keys of the records begin with. */
    public static final String PREFIX = "offspring/";

    private static final byte[] STORED_PREFIX = Key.ofServers(PREFIX).stored();

    /** Comes before what the group inherits, where the record says that. No name begins with this byte. */
    private static final byte INHERITS = 0;

    /** {@return the key of the record about a group} */
    public static Key key(int group) {
        return Key.ofServers(PREFIX + group);
    }

    /** {@return whether a key is that of such a record} */
    public static boolean isKey(Key key) {
        return key.isOfService() && key.startsWith(STORED_PREFIX);
    }

    /** {@return the index behind which its log begins} */
    public long index() {
        return version - epoch * RaiseVersions.GAP;
    }

    /** The record holds what is inherited, for the parent may have changed its own when a member makes its copy. */
    static byte[] encode(Divide divide, State parent) {
        byte[] names = String.join(",", divide.members()).getBytes(StandardCharsets.US_ASCII);
        byte[] range = divide.slots().encode();
        int inherited = divide.inherits() ? 1 + 2 * Long.BYTES : 0;
        ByteBuffer record = ByteBuffer.allocate(range.length + inherited + names.length);
        record.put(range);
        if (divide.inherits()) {
            record.put(INHERITS);
            record.putLong(Value.number(parent.get(RaiseVersions.KEY)));
            record.putLong(Value.number(parent.get(Times.BEHIND)));
        }
        return record.put(names).array();
    }

    public static Offspring decode(int group, Value record) {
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
        return new Offspring(
                group, slots, List.of(names.split(",")), record.version(), record.written(), epoch, behind);
    }
}
