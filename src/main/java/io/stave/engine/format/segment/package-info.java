/**
 * Segments, the files with the records: the format of a record, the active segment, sealed ones, and the scanner, which
 * distinguishes a torn end from corruption.
 */
@NullMarked
package io.stave.engine.format.segment;

import org.jspecify.annotations.NullMarked;
