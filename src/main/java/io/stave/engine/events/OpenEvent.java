package io.stave.engine.events;

import jdk.jfr.DataAmount;
import jdk.jfr.Description;
import jdk.jfr.Label;
import jdk.jfr.Name;
import org.jspecify.annotations.Nullable;

/** JFR event for opening a store, including recovery, whether or not it succeeded. */
@Name("io.stave.Open")
@Label("Store Opened")
@Description("An attempt to open a store, including recovery")
final class OpenEvent extends StaveEvent {

    static final OpenEvent PROBE = new OpenEvent();

    @Label("Created")
    @Description("Whether a new store was created")
    boolean created;

    @Label("Clean")
    @Description("Whether the store was closed cleanly and needed no recovery")
    boolean clean;

    @Label("Segments")
    int segments;

    @Label("Segments Scanned")
    @Description("Segments that were scanned because they had no valid hint")
    int segmentsScanned;

    @Label("Bytes Scanned")
    @DataAmount
    long bytesScanned;

    @Label("Records Recovered")
    @Description("Keys of the store")
    long recordsRecovered;

    @Label("Cuts")
    @Description("Torn tails that were truncated")
    int cuts;

    @Label("Failure")
    @Description("Why the store could not be opened; null if it was")
    @Nullable
    String failure;
}
