package io.stave.engine.events;

import jdk.jfr.Description;
import jdk.jfr.Label;
import jdk.jfr.Name;
import jdk.jfr.StackTrace;
import jdk.jfr.Threshold;

/** JFR event for a slow API call. */
@Name("io.stave.SlowOperation")
@Label("Slow Operation")
@Description("An API call took longer than the threshold")
@Threshold("20 ms")
@StackTrace
final class SlowOperationEvent extends StaveEvent {

    static final SlowOperationEvent PROBE = new SlowOperationEvent();

    @Label("Operation")
    @Description("Name of the method")
    String operation = "";
}
