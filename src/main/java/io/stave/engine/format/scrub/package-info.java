/** The format of the file {@code SCRUB}. */
@NullMarked
package io.stave.engine.format.scrub;

import org.jspecify.annotations.NullMarked;
