/** The format of the file {@code SUMMARY}. */
@NullMarked
package io.stave.engine.format.summary;

import org.jspecify.annotations.NullMarked;
