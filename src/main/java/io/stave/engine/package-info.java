/**
 * The Bitcask storage engine. {@link io.stave.engine.Engine} implements a writable store and
 * {@link io.stave.engine.ReadOnlyEngine} a read-only one. Start with {@link io.stave.engine.StoreComponents}, which
 * shows how the subpackages fit together.
 */
@NullMarked
package io.stave.engine;

import org.jspecify.annotations.NullMarked;
