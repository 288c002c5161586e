/**
 * {@code stave tour}: a demo that loads a folder into a store, kills the writer, then recovers, merges and reopens the
 * store and verifies every acknowledged write. Start with {@link io.stave.cli.tour.Tour}.
 */
@NullMarked
package io.stave.cli.tour;

import org.jspecify.annotations.NullMarked;
