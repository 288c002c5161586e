/**
 * The tail of the log. {@link io.stave.engine.log.ActiveLog} appends {@link io.stave.engine.log.GroupRecords} to the
 * active segment, fsyncs it, and rolls to the next segment from {@link io.stave.engine.log.SegmentPreallocator}.
 * {@link io.stave.engine.log.PeriodicSync} syncs writes that no caller waits for, and
 * {@link io.stave.engine.log.Sealer} seals full segments.
 */
@NullMarked
package io.stave.engine.log;

import org.jspecify.annotations.NullMarked;
