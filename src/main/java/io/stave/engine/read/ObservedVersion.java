package io.stave.engine.read;

import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.keydir.Location;

/**
 * The version and the place of a key's record when it was read, for a condition that is decided later.
 *
 * @param segment the handle of the segment
 * @param offset the offset of the record there
 * @param version its sequence
 * @param expiry when it expires, perhaps in the past, or {@link RecordFormat#NO_EXPIRY}
 */
public record ObservedVersion(int segment, int offset, long version, long expiry) {
    public boolean liesAt(Location at) {
        return segment == at.segment && offset == at.offset;
    }
}
