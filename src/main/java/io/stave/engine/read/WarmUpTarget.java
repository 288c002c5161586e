package io.stave.engine.read;

import io.stave.engine.common.WarmUpSettings;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.io.Mapping;
import io.stave.engine.segments.Segment;
import org.jspecify.annotations.Nullable;

/** What a warm-up reads of each segment. */
enum WarmUpTarget {
    /** They leave half of the spare memory, since a store keeps growing. */
    RECORDS(1, 2) {
        @Override
        Mapping mapping(Segment segment) {
            return segment.mapping();
        }

        @Override
        long length(Segment segment) {
            return segment.length();
        }

        @Override
        boolean isCached(Segment segment, int offset, int length) {
            return segment.mapping().resident(offset, length);
        }
    },

    /** A single scan can miss in every hint, and scans soon read all of them anyway, even if the records do not fit. */
    HINTS(4, 1) {
        @Override
        @Nullable
        Mapping mapping(Segment segment) {
            SortedHint hint = segment.hint().peekSorted();
            return hint == null ? null : hint.mapping();
        }

        @Override
        long length(Segment segment) {
            SortedHint hint = segment.hint().peekSorted();
            return hint == null ? 0 : hint.length();
        }

        @Override
        boolean isCached(Segment segment, int offset, int length) {
            SortedHint hint = segment.hint().peekSorted();
            return hint == null || !hint.isCold(offset, length);
        }
    };

    /** A round starts after this multiple of {@link WarmUpSettings#misses}. */
    final int missesFactor;

    /** All these files must fit into 1/N of the spare memory. */
    final int memoryDivisor;

    WarmUpTarget(int missesFactor, int memoryDivisor) {
        this.missesFactor = missesFactor;
        this.memoryDivisor = memoryDivisor;
    }

    /**
     * Returns null if the file is not in use. The mapping may be released at any time, so only its file can be read.
     */
    abstract @Nullable Mapping mapping(Segment segment);

    abstract long length(Segment segment);

    /** The caller is inside the reader epoch, and has checked that no merge has replaced the segment. */
    abstract boolean isCached(Segment segment, int offset, int length);
}
