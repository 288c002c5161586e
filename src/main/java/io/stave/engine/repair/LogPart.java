package io.stave.engine.repair;

import io.stave.engine.format.manifest.ListedSegment;
import org.jspecify.annotations.Nullable;

/**
 * An unsealed segment, and how much of it belongs to the log.
 *
 * @param segment the segment as the MANIFEST lists it
 * @param end where the log ends; what lies behind was never known to be durable, and an open would cut it off;
 *     {@link Salvage#WHOLE} if that is not known
 * @param reason what is wrong in the synced part, in words; null if nothing is
 */
record LogPart(ListedSegment segment, long end, @Nullable String reason) {}
