package io.stave.engine.events;

import jdk.jfr.Description;
import jdk.jfr.Label;
import jdk.jfr.Name;
import jdk.jfr.StackTrace;
import jdk.jfr.Threshold;
import jdk.jfr.Timespan;

/** JFR event for a slow transaction or update. */
@Name("io.stave.Transaction")
@Label("Transaction")
@Description("A transaction or update took longer than the threshold, with all its attempts")
@Threshold("20 ms")
@StackTrace
final class TransactionEvent extends StaveEvent {

    static final TransactionEvent PROBE = new TransactionEvent();

    @Label("Committed")
    boolean committed;

    @Label("Conflicts")
    @Description("Attempts that were discarded because something that they had read changed")
    int conflicts;

    @Label("Queued")
    @Description("Time spent waiting for conflicting calls")
    @Timespan
    long queued;
}
