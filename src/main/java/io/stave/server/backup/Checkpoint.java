package io.stave.server.backup;

import io.stave.engine.io.HostName;
import java.nio.file.Path;

/**
 * A checkpoint that a running server has taken for a backup.
 *
 * @param data the server's directory
 * @param directory where the checkpoint lies; the next one takes its place
 * @param version the last version in it
 * @param server eight hexadecimal digits that all nodes of a cluster have in common, and no other server has
 * @param node which of the nodes this is
 */
public record Checkpoint(Path data, Path directory, long version, String server, String node) {

    /** Whoever has the data. */
    public interface Source {
        /**
         * Takes a checkpoint of all that was acknowledged before the call.
         *
         * @throws BackupException if that does not succeed
         */
        Checkpoint take();
    }

    /** {@return the name of this machine} */
    public static String machine() {
        return HostName.get();
    }
}
