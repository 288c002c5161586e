package io.stave.engine.query.range;

import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The keys of a range in scan order: all that are present, and possibly some that are not. Not thread-safe. */
public abstract sealed class CandidateKeys permits MergedKeys, IndexedKeys {

    /** Advances to the next key, or returns false at the end of the bounds. */
    abstract boolean next() throws IOException;

    /** Returns the current key and some that follow, at most {@code count} in all. */
    abstract List<byte[]> peek(int count);

    /** The current key, which must not be modified. */
    public abstract byte[] key();

    /** Its expiry in epoch milliseconds, or {@link io.stave.engine.format.segment.RecordFormat#NO_EXPIRY}. */
    public abstract long expiry();

    /**
     * Returns the merge of segments that knows the key's latest record. Null means: the key is from the range index.
     */
    public abstract @Nullable MergedKeys located();

    /** Whether the key is from the range index, and no write can have made that wrong for this reader. */
    public abstract boolean isExact();

    abstract ScanLengths lengths();

    /** Ends the scan. Optional, but must not be called twice. */
    abstract void close();
}
