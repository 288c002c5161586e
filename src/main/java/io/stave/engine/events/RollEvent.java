package io.stave.engine.events;

import jdk.jfr.DataAmount;
import jdk.jfr.Description;
import jdk.jfr.Label;
import jdk.jfr.Name;
import org.jspecify.annotations.Nullable;

/** JFR event for a roll to a new segment. Its duration is the time that writers were blocked. */
@Name("io.stave.Roll")
@Label("Segment Rolled")
@Description("Writes go to a new segment from now on")
final class RollEvent extends StaveEvent {

    static final RollEvent PROBE = new RollEvent();

    @Label("Segment")
    @Description("File of the new segment")
    String segment = "";

    @Label("Previous Segment")
    @Description("File of the completed segment; null for the first roll after opening")
    @Nullable
    String previous;

    @Label("Previous Length")
    @DataAmount
    long previousLength;
}
