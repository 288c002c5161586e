/**
 * Server backups: the repository format ({@link io.stave.server.backup.Repository}), creating and restoring backups,
 * and scheduling them.
 */
@NullMarked
package io.stave.server.backup;

import org.jspecify.annotations.NullMarked;
