/**
 * The Bitcask storage engine. References such as (I1) cite the invariants in {@code docs/internals/RECOVERY.md}, and
 * {@code docs/internals/ARCHITECTURE.md} has a glossary. {@link io.stave.engine.Engine} implements a writable store and
 * {@link io.stave.engine.ReadOnlyEngine} a read-only one. Start with {@link io.stave.engine.StoreComponents}, which
 * shows how the subpackages fit together.
 */
@NullMarked
package io.stave.engine;

import org.jspecify.annotations.NullMarked;
