/** Backups of a cluster with several shards: {@link io.stave.server.cluster.backup.ClusterBackup}. */
@NullMarked
package io.stave.server.cluster.backup;

import org.jspecify.annotations.NullMarked;
