/**
 * Backups of a server: what a target holds ({@link io.stave.server.backup.Repository}), how a checkpoint gets there and
 * back, and the schedule of a running server.
 */
@NullMarked
package io.stave.server.backup;

import org.jspecify.annotations.NullMarked;
