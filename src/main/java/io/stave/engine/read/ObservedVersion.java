package io.stave.engine.read;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Location;

/**
 * The version and location of a key's record at the time it was read, for evaluating a condition later.
 *
 * @param segment the handle of the segment
 * @param offset the record's offset in the segment
 * @param version the record's sequence
 * @param expiry the expiry, possibly in the past, or {@link RecordFormat#NO_EXPIRY}
 */
public record ObservedVersion(int segment, int offset, long version, long expiry) {
    public boolean isAt(Location at) {
        return segment == at.segment && offset == at.offset;
    }
}
