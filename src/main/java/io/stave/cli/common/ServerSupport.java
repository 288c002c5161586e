package io.stave.cli.common;

import io.stave.backup.repository.Backup;
import io.stave.backup.repository.NewBackup;
import io.stave.backup.repository.Repository;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ServiceLoader;
import org.jspecify.annotations.Nullable;

/** What the server's jar adds to the backup commands, as a service: S3, and the directories of servers. */
public interface ServerSupport {

    /** Fills a new directory with a store of a damaged backup, given that store's directory in the backup. */
    interface Salvage {
        void into(String source, Path store) throws IOException;
    }

    /** Opens the repository at an address that is not a directory. */
    Repository openRemote(String address, boolean create);

    /** Rejects a target among the server's own files, and warns of one that would be lost with them. */
    void checkTarget(Path data, String target, Terminal terminal) throws IOException;

    /** Backs up the server that runs in a directory. */
    NewBackup create(Repository repository, Path data, Duration keep, ProgressReporter progress, Terminal terminal);

    /**
     * Restores a backup into the directory of a new server.
     *
     * @param salvage null to refuse a backup whose files are damaged
     * @return the damage that its files had when they were uploaded, or an empty string
     */
    String restore(
            Repository repository, Backup backup, Path data, @Nullable Salvage salvage, ProgressReporter progress)
            throws IOException;

    /** Returns the service, or throws a usage error if this is not the server's jar. {@code feature} needs it. */
    static ServerSupport require(String feature) {
        return ServiceLoader.load(ServerSupport.class, ServerSupport.class.getClassLoader())
                .findFirst()
                .orElseThrow(() ->
                        new CommandException(ExitCode.USAGE, feature + " needs the stave script or the server jar"));
    }
}
