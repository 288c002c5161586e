package io.stave.server.backup;

import io.stave.BackupException;
import io.stave.backup.repository.BackupTarget;
import io.stave.backup.repository.DirectoryTarget;
import io.stave.backup.repository.Repository;
import java.nio.file.Path;

/** Opens a repository by its address: a directory, or {@code s3://bucket/prefix}. */
public final class Repositories {

    private Repositories() {}

    /**
     * Opens the repository in a target.
     *
     * @param create whether to initialize an empty target
     * @throws BackupException if the target holds other data or is unreachable
     */
    public static Repository open(String address, boolean create) {
        return open(address, create, new TargetWatchdog());
    }

    /** Opens the repository under a watchdog, which also covers the operations of this call. */
    static Repository open(String address, boolean create, TargetWatchdog watchdog) {
        BackupTarget target = watchdog.watch(target(address));
        return Repository.open(
                target,
                target.isRemote() ? address : Path.of(address).toAbsolutePath().toString(),
                create);
    }

    static BackupTarget target(String address) {
        Path directory = DirectoryTarget.parse(address);
        return directory == null ? S3Target.of(address) : new DirectoryTarget(directory);
    }
}
