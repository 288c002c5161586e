/** Snapshots of read-only stores. */
@NullMarked
package io.stave.engine.query.secondary;

import org.jspecify.annotations.NullMarked;
