package io.stave.engine.query.range;

import io.stave.Entry;
import io.stave.engine.read.Extent;
import io.stave.engine.read.ReadAhead;
import io.stave.engine.read.SegmentReplacedException;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Supplies one range cursor with the keys of a store or snapshot. */
public interface RangeSource {

    /** Throws if the store or snapshot is closed. */
    void ensureOpen();

    /**
     * Opens an iterator over the keys within the bounds. It may also return keys that are absent.
     *
     * @param damaged the names of segments to read only up to their first corrupt record
     * @throws io.stave.CorruptionException if corruption in another segment hides some of its keys
     * @throws SegmentReplacedException if a merge has replaced a segment concurrently
     */
    CandidateKeys open(Bounds bounds, Set<String> damaged) throws IOException;

    /** Whether the current key of {@code keys} exists. */
    boolean contains(CandidateKeys keys) throws IOException;

    /** Returns the entry of the current key, or null if it is absent. {@code ahead} may hold its record. */
    @Nullable
    Entry entry(CandidateKeys keys, @Nullable Extent ahead) throws IOException;

    /** Whether {@link #entry} would return this entry, which was read since {@code keys} entered its current leaf. */
    boolean accepts(CandidateKeys keys, Entry early);

    ReadAhead readAhead();

    /** Returns the number of keys within the bounds if it is known without a scan, or else -1. */
    default long count(Bounds bounds) {
        return -1;
    }
}
