package io.stave.engine.io;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;
import java.util.Objects;
import java.util.Set;

/**
 * Creates data directories that are closed to other users regardless of the umask, so that a local account cannot read
 * on disk what a store or a server would not show it.
 */
public final class PrivateDirectory {

    private static final Set<PosixFilePermission> OWNER = PosixFilePermissions.fromString("rwx------");
    private static final Set<PosixFilePermission> OTHERS = PosixFilePermissions.fromString("------rwx");

    private PrivateDirectory() {}

    /**
     * Creates a directory and any missing parents, leaving existing ones unchanged. If the nearest existing parent
     * grants access to its group but not to others, the new directories do the same.
     */
    public static Path create(Path directory) throws IOException {
        Path above = directory.toAbsolutePath();
        while (!Files.exists(above)) {
            above = Objects.requireNonNull(above.getParent(), "the file system root must exist");
        }
        if (!above.getFileSystem().supportedFileAttributeViews().contains("posix")) {
            return DurableFiles.createDirectories(directory);
        }
        Set<PosixFilePermission> rights = EnumSet.copyOf(OWNER);
        Set<PosixFilePermission> chosen = Files.getPosixFilePermissions(above);
        if (chosen.stream().noneMatch(OTHERS::contains)) {
            rights.addAll(chosen);
        }
        return DurableFiles.createDirectories(directory, PosixFilePermissions.asFileAttribute(rights));
    }

    /** Makes a file readable only by its owner, even in a directory that others may enter. */
    public static void restrictToOwner(Path file) throws IOException {
        if (file.getFileSystem().supportedFileAttributeViews().contains("posix")) {
            var unused = Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        }
    }
}
