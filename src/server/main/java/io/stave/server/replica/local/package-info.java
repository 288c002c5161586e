/**
 * The standalone server: its service, {@link io.stave.server.replica.local.StandaloneService}, its write queue and its
 * change feed.
 */
@NullMarked
package io.stave.server.replica.local;

import org.jspecify.annotations.NullMarked;
