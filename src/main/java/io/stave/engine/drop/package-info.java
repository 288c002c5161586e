/**
 * Finishes drops in the background. The core hides their keys at once; this package finds those keys in the hints, and
 * frees their memory and disk space.
 */
@NullMarked
package io.stave.engine.drop;

import org.jspecify.annotations.NullMarked;
