package io.stave.server.replica;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.stave.server.service.Namespace;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Slots;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The persistent form of {@link QuotaUsage}: the slots (8 bytes), then each namespace's key prefix and tally.
 *
 * @param slots the slots that were counted; after a split they differ from the replica's until the next recount
 */
record StoredUsage(Slots slots, Map<Namespace, UsageTally> tallies) {

    private static final int BUFFER_BYTES = 128;

    long totalBytes() {
        return tallies.values().stream().mapToLong(UsageTally::bytes).sum();
    }

    byte[] encode() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        CodedOutputStream out = CodedOutputStream.newInstance(bytes, BUFFER_BYTES);
        try {
            out.writeRawBytes(slots.encode());
            for (Map.Entry<Namespace, UsageTally> tally : tallies.entrySet()) {
                out.writeByteArrayNoTag(tally.getKey().prefix());
                tally.getValue().encode(out);
            }
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes.toByteArray();
    }

    /** Decodes the rest of a buffer; returns null if it holds no usage. */
    static @Nullable StoredUsage decode(ByteBuffer bytes) {
        if (!bytes.hasRemaining()) {
            return null;
        }
        Slots slots = Slots.decode(bytes);
        Map<Namespace, UsageTally> tallies = new HashMap<>();
        CodedInputStream in = CodedInputStream.newInstance(bytes);
        try {
            while (!in.isAtEnd()) {
                tallies.put(NamespacedKey.ofStored(in.readByteArray()).namespace(), UsageTally.decode(in));
            }
        } catch (IOException e) {
            return null;
        }
        return new StoredUsage(slots, tallies);
    }
}
