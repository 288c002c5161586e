/**
 * The number of keys in each key space that an application counts. Writers keep the
 * {@link io.stave.engine.query.size.SpaceSizes} up to date under the publication lock.
 */
@NullMarked
package io.stave.engine.query.size;

import org.jspecify.annotations.NullMarked;
