package io.stave.engine.enumeration;

import io.stave.engine.model.History;

/**
 * One step of a script.
 *
 * @param from the index of its first disk operation; it lasts until the next step starts
 * @param what a description
 * @param known what a crash during the step may undo: earlier acknowledged writes are known, and its own are still
 *     unacknowledged
 * @param now the clock time, in epoch milliseconds
 * @param largestVersion an upper bound on the versions issued by the end of the step
 */
record Step(int from, String what, History known, long now, long largestVersion) {}
