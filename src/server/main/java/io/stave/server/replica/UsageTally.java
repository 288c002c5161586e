package io.stave.server.replica;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.stave.server.service.KeyState.Charge;
import io.stave.server.service.Value;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of one namespace, and a histogram of when they expire. Immutable.
 *
 * <p>It is stored with every batch, so it must be small: bucket 0 ends one second after a base time, and each further
 * bucket ends twice as far from it. Every recount renews the base.
 */
final class UsageTally {

    static final UsageTally EMPTY = startingAt(0);

    private static final int MAX_BUCKET = 31;

    private final long bytes;
    private final long base;

    /** A lower bound on all expiries. */
    private final long earliest;

    /** Up to the last bucket that was used. */
    private final long[] buckets;

    private UsageTally(long bytes, long base, long earliest, long[] buckets) {
        this.bytes = bytes;
        this.base = base;
        this.earliest = earliest;
        this.buckets = buckets;
    }

    static UsageTally startingAt(long base) {
        return new UsageTally(0, base, Long.MAX_VALUE, new long[0]);
    }

    /** {@return the total, including keys that have expired since they were added} */
    long bytes() {
        return bytes;
    }

    /** {@return a lower bound on the bytes that have expired at a time} */
    long surelyExpired(long now) {
        return Arrays.stream(buckets).limit(bucket(now)).sum();
    }

    /** {@return an upper bound on the bytes that have expired at a time} */
    long mayHaveExpired(long now) {
        return now < earliest
                ? 0
                : Arrays.stream(buckets).limit(bucket(now) + 1L).sum();
    }

    private int bucket(long time) {
        long seconds = Math.max(0, time - base) / 1_000;
        return Math.min(MAX_BUCKET, Long.SIZE - Long.numberOfLeadingZeros(seconds));
    }

    /** Moves the base if the histogram is still empty. */
    UsageTally rebased(long now) {
        return buckets.length == 0 ? new UsageTally(bytes, now, earliest, buckets) : this;
    }

    UsageTally plus(Charge charge) {
        return plus(-charge.oldBytes(), charge.oldExpiry()).plus(charge.newBytes(), charge.newExpiry());
    }

    UsageTally plus(long change, long expiry) {
        if (expiry == Value.NEVER) {
            return new UsageTally(bytes + change, base, earliest, buckets);
        }
        int bucket = bucket(expiry);
        long[] changed = Arrays.copyOf(buckets, Math.max(buckets.length, bucket + 1));
        changed[bucket] += change;
        return new UsageTally(bytes + change, base, Math.min(earliest, expiry), changed);
    }

    /** Adds a tally with the same base. */
    UsageTally plus(UsageTally other) {
        long[] sums = Arrays.copyOf(buckets, Math.max(buckets.length, other.buckets.length));
        for (int i = 0; i < other.buckets.length; i++) {
            sums[i] += other.buckets[i];
        }
        return new UsageTally(bytes + other.bytes, base, Math.min(earliest, other.earliest), sums);
    }

    /** Writes varints: the total, the number of buckets and, unless that is 0, base, earliest expiry and buckets. */
    void encode(CodedOutputStream out) throws IOException {
        out.writeInt64NoTag(bytes);
        out.writeInt32NoTag(buckets.length);
        if (buckets.length > 0) {
            out.writeInt64NoTag(base);
            out.writeInt64NoTag(earliest);
            for (long bucket : buckets) {
                out.writeInt64NoTag(bucket);
            }
        }
    }

    static UsageTally decode(CodedInputStream in) throws IOException {
        long bytes = in.readInt64();
        long[] buckets = new long[in.readInt32()];
        if (buckets.length == 0) {
            return EMPTY.plus(bytes, Value.NEVER);
        }
        long base = in.readInt64();
        long earliest = in.readInt64();
        for (int i = 0; i < buckets.length; i++) {
            buckets[i] = in.readInt64();
        }
        return new UsageTally(bytes, base, earliest, buckets);
    }

    @Override
    public boolean equals(@Nullable Object object) {
        return object instanceof UsageTally other
                && bytes == other.bytes
                && earliest == other.earliest
                && Arrays.equals(buckets, other.buckets)
                && (buckets.length == 0 || base == other.base);
    }

    @Override
    public int hashCode() {
        return 31 * Long.hashCode(bytes) + Arrays.hashCode(buckets);
    }
}
