package io.stave.engine.blob;

import io.stave.BatchResult;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.read.ReadPath;
import io.stave.engine.write.PutExpiry;
import io.stave.engine.write.Write;
import io.stave.engine.write.WriteQueue;
import io.stave.engine.write.WriteRequest;
import java.nio.ByteBuffer;

/** Writes the record that refers to a finished blob, which is the blob's commit point. */
public final class BlobCommit {

    private final ReadPath reads;
    private final WriteQueue writeQueue;
    private final PutExpiry expiries;
    private final ReplacedBlobs replaced;

    public BlobCommit(ReadPath reads, WriteQueue writeQueue, ExpiryClock clock, ReplacedBlobs replaced) {
        this.reads = reads;
        this.writeQueue = writeQueue;
        this.expiries = new PutExpiry(writeQueue, reads, clock);
        this.replaced = replaced;
    }

    /** The precondition of the write, as in {@link Write}. */
    public record Condition(Write.Condition kind, long expectedVersion) {

        /** Unconditional. */
        public static final Condition NONE = new Condition(Write.Condition.ALWAYS, 0);

        /** Validates the version. */
        public Condition {
            Write.checkVersion(expectedVersion);
        }

        /** Requires the key to have this version. */
        public static Condition version(long expected) {
            return new Condition(Write.Condition.VERSION, expected);
        }
    }

    /** Whether a condition holds now. If not, the put fails without writing its blob. */
    boolean holds(KeyBytes key, Condition condition) {
        return condition.kind != Write.Condition.VERSION
                || check(WriteRequest.check(key, reads.fingerprint(key), condition.expectedVersion))
                        .applied();
    }

    /** Evaluates a request without writes. Like any other, it waits for the pending writes that decide it (I2). */
    BatchResult check(WriteRequest conditions) {
        long unused = writeQueue.write(conditions);
        return conditions.result();
    }

    /** Writes a blob reference. Returns its version, or 0 if the condition failed. */
    long refer(BlobTarget target, BlobReference blob, Condition condition) {
        PutExpiry.Put put = (kind, expectedVersion, expiry) -> writeQueue.write(Write.blob(
                target.key(),
                reads.fingerprint(target.key()),
                blob.encode(),
                expiry,
                kind,
                expectedVersion,
                target.durability()));
        return replaced.replace(target.key(), () -> write(target, condition, put));
    }

    /** Writes a value that turned out to be too short for a blob as an ordinary put. */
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
        return expiries.write(target.key(), condition.kind, condition.expectedVersion, target.writeOptions(), put);
    }
}
