/** Backups of a sharded cluster; start with {@link io.stave.server.cluster.backup.ClusterBackup}. */
@NullMarked
package io.stave.server.cluster.backup;

import org.jspecify.annotations.NullMarked;
