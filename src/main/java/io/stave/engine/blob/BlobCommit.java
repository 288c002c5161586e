package io.stave.engine.blob;

import io.stave.engine.common.ExpiryClock;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.read.ReadPath;
import io.stave.engine.write.PutExpiry;
import io.stave.engine.write.Write;
import io.stave.engine.write.WriteQueue;
import java.nio.ByteBuffer;

/** Writes the record that refers to a complete large value, which is its commit point. */
public final class BlobCommit {

    private final ReadPath reads;
    private final WriteQueue writeQueue;
    private final PutExpiry expiries;

    public BlobCommit(ReadPath reads, WriteQueue writeQueue, ExpiryClock clock) {
        this.reads = reads;
        this.writeQueue = writeQueue;
        this.expiries = new PutExpiry(reads, clock);
    }

    /** The condition on which a value is written; as in {@link Write}. */
    public record Condition(Write.Condition kind, long expectedVersion) {

        /** Always. */
        public static final Condition NONE = new Condition(Write.Condition.ALWAYS, 0);

        /** Checks it. */
        public Condition {
            Write.checkVersion(expectedVersion);
        }

        /** Only if the key has this version. */
        public static Condition version(long expected) {
            return new Condition(Write.Condition.VERSION, expected);
        }
    }

    /** Writes a record that refers to a blob; returns its version, or 0 if the condition did not hold. */
    long refer(BlobTarget target, BlobReference blob, Condition condition) {
        return write(
                target,
                condition,
                (kind, expectedVersion, expiry) -> writeQueue.write(Write.blob(
                        target.key(),
                        reads.fingerprint(target.key()),
                        blob.encode(),
                        expiry,
                        kind,
                        expectedVersion,
                        target.durability())));
    }

    /** Writes a value that turned out to be short, in the same way. */
    long put(BlobTarget target, ByteBuffer value, Condition condition) {
        return write(
                target,
                condition,
                (kind, expectedVersion, expiry) -> writeQueue.write(Write.put(
                        target.key(),
                        reads.fingerprint(target.key()),
                        value,
                        expiry,
                        kind,
                        expectedVersion,
                        target.durability())));
    }

    private long write(BlobTarget target, Condition condition, PutExpiry.Put put) {
        return expiries.write(target.key(), condition.kind, condition.expectedVersion, target.how(), put);
    }
}
