/**
 * Crash recovery and keydir loading. {@link io.stave.engine.recovery.Recovery} inspects the store read-only before it
 * changes anything (I4, I10).
 */
@NullMarked
package io.stave.engine.recovery;

import org.jspecify.annotations.NullMarked;
