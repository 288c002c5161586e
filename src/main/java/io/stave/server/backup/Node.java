package io.stave.server.backup;

import java.time.Duration;

/** A running server, as its schedule knows it. */
public interface Node extends Checkpoint.Source {

    /** {@return as {@link Checkpoint#server}} */
    String server();

    /** {@return as {@link Checkpoint#node}} */
    String node();

    /** {@return whether it leads its cluster; true for a server on its own} */
    boolean leads();

    /** {@return whether this server had backups in a target, also before it was started} */
    default boolean knows(String target) {
        return false;
    }

    /** Takes note of a target that has, or is to have, backups of this server. */
    default void remember(String target) {}

    /** {@return whether no node has all data, so that only the nodes together can make a backup} */
    boolean isSpread();

    /**
     * Makes a backup.
     *
     * @param keep how long it is kept; zero until somebody deletes it
     * @throws BackupException if that does not succeed; then there is none
     */
    default Upload.Result back(Repository repository, Duration keep, Progress progress) {
        return Upload.run(repository, this, keep, progress);
    }
}
