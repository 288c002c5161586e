package io.stave.engine.events;

import jdk.jfr.DataAmount;
import jdk.jfr.Description;
import jdk.jfr.Label;
import jdk.jfr.Name;

/** JFR event for a change in the free disk space level. */
@Name("io.stave.LowDisk")
@Label("Low Disk")
@Description("Free disk space has become low or has recovered")
final class LowDiskEvent extends StaveEvent {

    static final LowDiskEvent PROBE = new LowDiskEvent();

    @Label("Level")
    @Description("AMPLE, LOW or EXHAUSTED")
    String level = "";

    @Label("Usable Bytes")
    @DataAmount
    long usableBytes;

    @Label("Spare Bytes")
    @Description("Bytes available to puts before they are rejected")
    @DataAmount
    long spareBytes;
}
