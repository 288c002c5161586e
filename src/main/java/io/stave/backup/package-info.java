/** Backups with generations: {@link io.stave.backup.Backups} creates, verifies and restores them. */
@NullMarked
package io.stave.backup;

import org.jspecify.annotations.NullMarked;
