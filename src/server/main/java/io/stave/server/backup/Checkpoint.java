package io.stave.server.backup;

import io.stave.BackupException;
import io.stave.engine.io.HostName;
import java.nio.file.Path;

/**
 * A checkpoint that a running server has taken for a backup.
 *
 * @param data the server's directory
 * @param directory the checkpoint's directory, which the next checkpoint replaces
 * @param version the last version in the checkpoint
 * @param server the server id: eight hexadecimal digits, shared by all nodes of a cluster
 * @param node the node that took it
 */
public record Checkpoint(Path data, Path directory, long version, String server, String node) {

    /** Takes checkpoints on request. */
    public interface Source {
        /**
         * Takes a checkpoint of every write acknowledged before the call.
         *
         * @throws BackupException on failure
         */
        Checkpoint take();

        /**
         * Reports a file of the checkpoint as damaged. The store verifies its own copy, and its next checkpoint omits
         * the file if only dead records are affected.
         */
        default void recheck(String file) {}
    }

    /** {@return the name of this machine} */
    public static String machine() {
        return HostName.get();
    }
}
