package io.stave.engine.events;

import jdk.jfr.DataAmount;
import jdk.jfr.Description;
import jdk.jfr.Label;
import jdk.jfr.Name;
import jdk.jfr.Threshold;

/** JFR event for the fsync of a segment. */
@Name("io.stave.Force")
@Label("Force")
@Description("A segment was fsynced")
@Threshold("10 ms")
final class ForceEvent extends StaveEvent {

    static final ForceEvent PROBE = new ForceEvent();

    @Label("Segment")
    String segment = "";

    @Label("Bytes")
    @Description("Bytes made durable by this fsync")
    @DataAmount
    long bytes;

    /** The offset up to which the segment was already synced. */
    transient long from;
}
