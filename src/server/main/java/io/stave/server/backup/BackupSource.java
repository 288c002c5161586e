package io.stave.server.backup;

import io.stave.BackupException;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.ProgressCallback;
import io.stave.backup.repository.Repository;
import java.time.Duration;

/**
 * What the backup scheduler needs from a running server: its identity, its role in the cluster, and a way to create a
 * backup.
 */
public interface BackupSource extends Checkpoint.Source {

    /** {@return the server id, as in {@link Checkpoint#server}} */
    String server();

    /** {@return the node name, as in {@link Checkpoint#node}} */
    String node();

    /** {@return whether this node is the cluster's leader; true for a standalone server} */
    boolean leads();

    /** {@return whether this server has used a target before, including in earlier runs} */
    default boolean knows(String target) {
        return false;
    }

    /** Records that this server uses a target. */
    default void remember(String target) {}

    /** {@return whether no single node has all the data, so that the nodes must make a backup together} */
    boolean isSharded();

    /**
     * Creates a backup.
     *
     * @param keep the retention period; zero to keep it until deleted
     * @throws BackupException on failure, in which case no backup is created
     */
    default NewBackup createBackup(Repository repository, Duration keep, ProgressCallback progress) {
        return BackupCreator.run(repository, this, keep, progress);
    }
}
