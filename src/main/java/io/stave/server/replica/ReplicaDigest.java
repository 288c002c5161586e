package io.stave.server.replica;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Snapshot;
import io.stave.server.replica.codec.StoredForm;
import io.stave.server.service.Key;
import io.stave.server.service.Slots;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.function.LongConsumer;

/** The digest of a replica's data: those that have applied the same entries have the same. */
public final class ReplicaDigest {

    private ReplicaDigest() {}

    /**
     * Computes it from all that the disk returns. Reads the segments from their first byte to their last; as their
     * order differs from replica to replica, the digest is the sum of those of all entries.
     *
     * <p>What belongs to other groups does not count: each node deletes that when it has time.
     *
     * @param pace is told of each entry how many bytes it has, and may wait
     * @return how far the log was applied, and the digest in hexadecimal digits
     * @throws CorruptionException if something does not verify
     */
    public static String of(Snapshot snapshot, LongConsumer pace) {
        MessageDigest digest;
        try {
            digest = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
        byte[] range = snapshot.get(Slots.KEY.stored());
        Slots slots = Slots.of(range == null ? null : StoredForm.decode(ByteBuffer.wrap(range), 0));
        long index = 0;
        long[] sums = new long[digest.getDigestLength() / Long.BYTES];
        try (Snapshot.Cursor<Entry> entries = snapshot.entries()) {
            while (entries.hasNext()) {
                Entry entry = entries.next();
                if (Key.ofStored(entry.key()).equals(ReplicaState.APPLIED)) {
                    index = ByteBuffer.wrap(entry.value()).getLong(1);
                    continue;
                }
                if (!slots.equals(Slots.ALL) && !slots.has(LongValues.owner(entry, snapshot))) {
                    continue;
                }
                digest.update(ByteBuffer.allocate(Integer.BYTES)
                        .putInt(entry.key().length)
                        .flip());
                digest.update(entry.key());
                ByteBuffer one = ByteBuffer.wrap(digest.digest(entry.value()));
                for (int i = 0; i < sums.length; i++) {
                    sums[i] += one.getLong();
                }
                pace.accept(entry.key().length + entry.value().length);
            }
        }
        StringBuilder text = new StringBuilder().append(index).append(' ');
        for (long sum : sums) {
            text.append(HexFormat.of().toHexDigits(sum));
        }
        return text.toString();
    }
}
