/**
 * The keys of the ranges that an application scans often, in memory. Writers keep the
 * {@link io.stave.engine.query.rangeindex.RangeIndex} up to date under the publication lock.
 */
@NullMarked
package io.stave.engine.query.rangeindex;

import org.jspecify.annotations.NullMarked;
