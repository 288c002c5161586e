/** Range scans: one or more sorted runs of keys per segment, and the iterator that merges them. */
@NullMarked
package io.stave.engine.query.range;

import org.jspecify.annotations.NullMarked;
