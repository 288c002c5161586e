/** The change feed: finds the records after a given version and returns them in version order. */
@NullMarked
package io.stave.engine.changes;

import org.jspecify.annotations.NullMarked;
