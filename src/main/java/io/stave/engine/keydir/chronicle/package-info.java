/**
 * The full-key keydir, {@link io.stave.engine.keydir.chronicle.ChronicleKeydir}, built on off-heap Chronicle Maps.
 *
 * <p>Chronicle Map is an optional dependency, so {@link io.stave.engine.keydir.chronicle.ChronicleRequirements} must be
 * checked before any other class in this package is used.
 */
@NullMarked
package io.stave.engine.keydir.chronicle;

import org.jspecify.annotations.NullMarked;
