package io.stave.engine.events;

import jdk.jfr.Category;
import jdk.jfr.Description;
import jdk.jfr.Event;
import jdk.jfr.Label;
import jdk.jfr.StackTrace;

/** Base class for Stave's JFR events. The fields are confined to the thread that created the event. */
@Category("Stave")
@StackTrace(false)
abstract class StaveEvent extends Event {

    @Label("Store")
    @Description("Directory of the store")
    String store = "";
}
