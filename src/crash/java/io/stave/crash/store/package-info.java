/**
 * Crash tests of the library on real file systems: a workload in a child JVM is killed, or its disk loses power, fills
 * up or fails.
 */
@org.jspecify.annotations.NullMarked
package io.stave.crash.store;
