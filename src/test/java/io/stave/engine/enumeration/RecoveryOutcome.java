package io.stave.engine.enumeration;

import io.stave.engine.model.ModelValue;
import java.util.Map;

/**
 * The result of recovering a crash state.
 *
 * @param contents the content of the store after the open
 * @param nextVersion the version of the first put after the open
 * @param nextSegmentId the id of the segment that received that put
 */
public record RecoveryOutcome(Map<Integer, ModelValue> contents, long nextVersion, long nextSegmentId) {}
