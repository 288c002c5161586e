package io.stave.server.replica;

import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Slots;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The persistent form of {@link QuotaUsage}: the slots (8 bytes), then each namespace's key prefix and bytes (8).
 *
 * @param slots the slots that were counted; after a split they differ from the replica's until the next recount
 */
record StoredUsage(Slots slots, Map<Namespace, Long> bytes) {

    byte[] encode() {
        byte[] range = slots.encode();
        int length = range.length
                + bytes.keySet().stream()
                        .mapToInt(namespace -> namespace.prefix().length + Long.BYTES)
                        .sum();
        ByteBuffer out = ByteBuffer.allocate(length).put(range);
        bytes.forEach((namespace, used) -> out.put(namespace.prefix()).putLong(used));
        return out.array();
    }

    /** Decodes the rest of a buffer; returns null if it is empty. */
    static @Nullable StoredUsage decode(ByteBuffer in) {
        if (!in.hasRemaining()) {
            return null;
        }
        Slots slots = Slots.decode(in);
        Map<Namespace, Long> bytes = new HashMap<>();
        while (in.hasRemaining()) {
            byte[] prefix = new byte[1 + in.get(in.position())];
            in.get(prefix);
            bytes.put(NamespacedKey.ofStored(prefix).namespace(), in.getLong());
        }
        return new StoredUsage(slots, bytes);
    }
}
