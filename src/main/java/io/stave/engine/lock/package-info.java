/** The lock that the engine uses instead of monitors, the order of its locks, and waits that ignore interrupts. */
@NullMarked
package io.stave.engine.lock;

import org.jspecify.annotations.NullMarked;
