package io.stave.engine.merge;

import io.stave.MergePlan;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/** What a merge needs from the drops. All methods leave the keys that a snapshot sees. */
public interface UnfinishedDrops {

    /**
     * What {@link #release} and {@link #finish} would achieve.
     *
     * @param garbage the live bytes that would become garbage, by the handle of their segment
     * @param homes the ids of the segments that still could not be merged
     */
    record Forecast(Map<Integer, Long> garbage, Set<Long> homes) {}

    /**
     * Changes nothing. The purge waits until the planner returns, or keys that it removes meanwhile would count twice.
     */
    MergePlan plan(Function<Forecast, MergePlan> planner);

    /** Turns the records that they hide into garbage. */
    void release();

    /** Ends them, while no merge runs. Returns whether there were any, since that leaves more to merge. */
    boolean finish();

    /** The total length of the records that were written to finish drops since the open. */
    long writtenBytes();
}
