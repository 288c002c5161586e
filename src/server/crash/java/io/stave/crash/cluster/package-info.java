/**
 * Crash tests of real server processes: a nemesis injects faults and an operator runs procedures while clients record
 * histories.
 */
@org.jspecify.annotations.NullMarked
package io.stave.crash.cluster;
