package io.stave.engine.blob;

import io.stave.BatchResult;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.write.BatchWrites;
import io.stave.engine.write.WriteRequest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The blobs of one batch or transaction. They are durable before its records are written, so the commit stays atomic
 * (I5). Closing deletes them unless a record may refer to them. Not thread-safe.
 */
public final class StagedBlobs implements BatchWrites.LargeValues, AutoCloseable {

    /** Ends a commit whose conditions have failed before its first blob was written. */
    public static final class KnownConflictException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        public final transient BatchResult result;

        KnownConflictException(BatchResult result) {
            super(null, null, false, false);
            this.result = result;
        }
    }

    private final Blobs blobs;
    private final Supplier<WriteRequest> conditions;
    private final int threshold;
    private final List<BlobReference> staged = new ArrayList<>();
    private @Nullable WriteRequest request;
    private boolean entered;

    /** The index in {@link #staged} of the next large value. */
    private int next;

    StagedBlobs(Blobs blobs, int threshold, Supplier<WriteRequest> conditions) {
        this.conditions = conditions;
        this.blobs = blobs;
        this.threshold = threshold;
    }

    @Override
    public @Nullable ByteBuffer stage(ByteBuffer value) {
        if (value.remaining() <= threshold) {
            return null;
        }
        if (next < staged.size()) {
            return staged.get(next++).encode();
        }
        if (!entered) {
            blobs.enter();
            entered = true;
        }
        if (staged.isEmpty()) {
            BatchResult checked = blobs.check(conditions.get());
            if (!checked.applied()) {
                throw new KnownConflictException(checked);
            }
        }
        BlobReference blob = blobs.write(value);
        staged.add(blob);
        next++;
        return blob.encode();
    }

    @Override
    public void rewind() {
        next = 0;
    }

    /** Records the request that refers to them, before it is submitted, and returns it. */
    public WriteRequest referredBy(WriteRequest commit) {
        request = commit;
        return commit;
    }

    @Override
    public void close() {
        if (!entered) {
            return;
        }
        try {
            if (request == null || !request.mayBeWritten()) {
                staged.forEach(blobs::discard);
            }
        } finally {
            blobs.exit();
        }
    }
}
