/** Segment files: the record format, and the scanner that tells a torn tail from corruption. */
@NullMarked
package io.stave.engine.format.segment;

import org.jspecify.annotations.NullMarked;
