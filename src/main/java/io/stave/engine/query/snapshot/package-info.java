/**
 * Snapshots: point-in-time views that stay readable while writes continue, and their cursors. Start with
 * {@link io.stave.engine.query.snapshot.Snapshots}.
 */
@NullMarked
package io.stave.engine.query.snapshot;

import org.jspecify.annotations.NullMarked;
