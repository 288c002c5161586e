package io.stave.server.replica;

import io.stave.CorruptionException;
import io.stave.Entry;
import io.stave.Snapshot;
import io.stave.server.replica.codec.ValueCodec;
import io.stave.server.service.NamespacedKey;
import io.stave.server.service.Slots;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.function.LongConsumer;

/** A checksum of a replica's data, equal on replicas that have applied the same entries. */
public final class ReplicaDigest {

    private ReplicaDigest() {}

    /**
     * Computes the digest with a sequential scan of all segments. Since their order differs between replicas, it is the
     * sum of the digests of all entries.
     *
     * <p>Keys of other shards are excluded, because each node deletes them at its own pace.
     *
     * @param throttle receives the size of each entry, and may block to throttle the scan
     * @return the applied index and the digest in hexadecimal
     * @throws CorruptionException if a record is corrupt
     */
    public static String of(Snapshot snapshot, LongConsumer throttle) {
        MessageDigest digest;
        try {
            digest = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
        byte[] range = snapshot.get(Slots.KEY.stored());
        Slots slots = Slots.of(range == null ? null : ValueCodec.decode(ByteBuffer.wrap(range), 0));
        long index = 0;
        long[] sums = new long[digest.getDigestLength() / Long.BYTES];
        try (Snapshot.Cursor<Entry> entries = snapshot.entriesInDiskOrder()) {
            while (entries.hasNext()) {
                Entry entry = entries.next();
                if (NamespacedKey.ofStored(entry.key()).equals(ReplicaState.APPLIED)) {
                    index = ByteBuffer.wrap(entry.value()).getLong(1);
                    continue;
                }
                if (!slots.equals(Slots.ALL) && !slots.has(ChunkedValues.owner(entry, snapshot))) {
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
                throttle.accept(entry.key().length + entry.value().length);
            }
        }
        StringBuilder text = new StringBuilder().append(index).append(' ');
        for (long sum : sums) {
            text.append(HexFormat.of().toHexDigits(sum));
        }
        return text.toString();
    }
}
