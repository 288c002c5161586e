/** The lock that the engine uses instead of monitors. */
@NullMarked
package io.stave.engine.lock;

import org.jspecify.annotations.NullMarked;
