/**
 * The lock that the engine uses instead of monitors, the order of its locks, waits that ignore interrupts, and its
 * access to time and threads.
 */
@NullMarked
package io.stave.engine.lock;

import org.jspecify.annotations.NullMarked;
