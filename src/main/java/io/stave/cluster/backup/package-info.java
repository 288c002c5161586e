/** Backups of a cluster with several shards: {@link io.stave.cluster.backup.ClusterBackup}. */
@NullMarked
package io.stave.cluster.backup;

import org.jspecify.annotations.NullMarked;
