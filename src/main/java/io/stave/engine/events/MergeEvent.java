package io.stave.engine.events;

import jdk.jfr.DataAmount;
import jdk.jfr.Description;
import jdk.jfr.Label;
import jdk.jfr.Name;
import org.jspecify.annotations.Nullable;

/** JFR event for a manual merge or one background round. Its duration includes any wait for another merge. */
@Name("io.stave.Merge")
@Label("Merge")
@Description("A manual merge or one background merge round")
final class MergeEvent extends StaveEvent {

    static final MergeEvent PROBE = new MergeEvent();

    @Label("Background")
    @Description("Whether the merge policy triggered the merge")
    boolean background;

    @Label("Inputs")
    @Description("Segments that were replaced")
    int inputs;

    @Label("Outputs")
    @Description("Segments that took their place")
    int outputs;

    @Label("Bytes Read")
    @DataAmount
    long bytesRead;

    @Label("Bytes Written")
    @DataAmount
    long bytesWritten;

    @Label("Bytes Reclaimed")
    @DataAmount
    long bytesReclaimed;

    @Label("Records Copied")
    long recordsCopied;

    @Label("Records Dropped")
    long recordsDropped;

    @Label("Damaged Segments")
    int damagedSegments;

    @Label("Failure")
    @Description("The failure that cut the merge short, or null")
    @Nullable
    String failure;
}
