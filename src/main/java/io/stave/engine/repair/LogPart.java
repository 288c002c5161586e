package io.stave.engine.repair;

import io.stave.engine.format.manifest.ListedSegment;
import org.jspecify.annotations.Nullable;

/**
 * An unsealed segment and the extent of the log within it.
 *
 * @param segment its MANIFEST entry
 * @param end where the log ends, or {@link Salvage#WHOLE_FILE} if unknown. Later bytes were never known to be durable,
 *     and an open would truncate them
 * @param reason a description of any damage in the synced part, or null
 */
record LogPart(ListedSegment segment, long end, @Nullable String reason) {}
