package io.stave.engine.query.range;

import io.stave.engine.format.hint.SortedHint;
import java.lang.ref.WeakReference;
import java.util.Arrays;
import java.util.List;

/**
 * Records which runs of a set of hints have keys in each interval of the key space, so that a scan can skip the others.
 * A simplification of REMIX (Zhong et al., FAST 2021), without cursor offsets or an order within an interval.
 *
 * <p>Hints are immutable, so a view stays valid for those of its hints that are still open. Thread-safe.
 */
final class SortedView {

    /** A hint, whose runs are numbered from {@code firstRun}. Held weakly, so that a merge frees its index. */
    record Member(long segmentId, WeakReference<SortedHint> hint, int firstRun) {}

    static final SortedView NONE = new SortedView(List.of(), 0, new ViewIntervals());

    private final Member[] members;
    private final long[] segmentIds;
    private final int runs;
    private final ViewIntervals intervals;

    /** The members must be in order of their segment ids. */
    SortedView(List<Member> members, int runs, ViewIntervals intervals) {
        this.members = members.toArray(new Member[0]);
        this.segmentIds = new long[members.size()];
        for (int i = 0; i < segmentIds.length; i++) {
            segmentIds[i] = members.get(i).segmentId;
        }
        this.runs = runs;
        this.intervals = intervals;
    }

    /** Returns the number of a hint's first run, or -1 if the view was not built from this very hint. */
    int firstRun(long segmentId, SortedHint hint) {
        int at = Arrays.binarySearch(segmentIds, segmentId);
        return at >= 0 && members[at].hint.refersTo(hint) ? members[at].firstRun : -1;
    }

    int runs() {
        return runs;
    }

    ViewIntervals intervals() {
        return intervals;
    }
}
