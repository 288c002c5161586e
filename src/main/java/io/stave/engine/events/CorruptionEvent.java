package io.stave.engine.events;

import jdk.jfr.Description;
import jdk.jfr.Label;
import jdk.jfr.Name;
import jdk.jfr.StackTrace;

/** JFR event for corrupt data on disk. Emitted once per location. */
@Name("io.stave.Corruption")
@Label("Corruption")
@Description("Data on disk failed verification")
@StackTrace
final class CorruptionEvent extends StaveEvent {

    static final CorruptionEvent PROBE = new CorruptionEvent();

    @Label("File")
    String file = "";

    @Label("Offset")
    @Description("Where the damage begins, in bytes from the start of the file")
    long offset;

    @Label("Expected")
    String expected = "";

    @Label("Actual")
    String actual = "";
}
