package io.stave.engine.transaction;

import io.stave.BlobReader;
import io.stave.WriteOptions;
import io.stave.engine.common.ExpiryClock;
import io.stave.engine.read.VersionedValue;
import io.stave.internal.Constants;
import org.jspecify.annotations.Nullable;

/** Serves the reads of one {@link TransactionAttempt}, and validates them when it commits. */
sealed interface Backend extends AutoCloseable permits EngineBackend, ApiBackend {

    /** What the attempt has to keep of the keys that it reads one by one. */
    enum Memory {
        /** The store may change, and a repeated read must not. */
        VALUES,
        /** Only which keys are already conditions of the commit. */
        VERSIONS,
        NOTHING
    }

    default Memory memory() {
        return Memory.VALUES;
    }

    /** Throws if the attempt can no longer commit, because of something other than a conflict. */
    default void ensureOpen() {}

    ExpiryClock clock();

    /** The size limit of the attempt. */
    default long maxBytes() {
        return Constants.MAX_BATCH_BYTES;
    }

    /** Reads a key for the first time. The array is retained. */
    VersionedValue read(byte[] key, boolean withValue);

    /** Reads a key again, without changing the version that it is required to have. */
    VersionedValue reread(byte[] key, boolean withValue);

    /** Like {@link #reread}, but a blob is left in its file. The caller must close the reader. */
    @Nullable
    BlobReader open(byte[] key);

    /** Requires a key to keep the version that {@link #open} has found. The array is retained. */
    void require(byte[] key, VersionedValue found);

    /**
     * Applies the writes if all reads are still current, and returns whether they were. On success, the writes and
     * everything that was read are acknowledged.
     *
     * @param onAdmission may be run as soon as later commits are ordered after this one
     */
    boolean commit(WriteBuffer writes, WriteOptions options, Runnable onAdmission);

    /** Whether a read has seen a write that was not acknowledged yet. */
    boolean hasReadPending();

    /** Waits until the writes that were read are acknowledged. Returns false if one of them may have failed. */
    boolean awaitPending();

    @Override
    void close();
}
