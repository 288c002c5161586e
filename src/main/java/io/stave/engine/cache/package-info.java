/** An off-heap cache of records. {@link io.stave.engine.cache.RecordCache} is its whole interface. */
@NullMarked
package io.stave.engine.cache;

import org.jspecify.annotations.NullMarked;
