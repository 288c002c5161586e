/**
 * What a store keeps in memory about its keys once an application asks for it: the
 * {@link io.stave.engine.index.RangeIndex} of the ranges that it scans often, and the
 * {@link io.stave.engine.index.SpaceSizes} of the key spaces that it counts. Writers keep both up to date under the
 * publication lock.
 */
@NullMarked
package io.stave.engine.index;

import org.jspecify.annotations.NullMarked;
