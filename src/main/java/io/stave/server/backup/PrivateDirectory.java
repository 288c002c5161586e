package io.stave.server.backup;

import io.stave.engine.io.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.EnumSet;
import java.util.Objects;
import java.util.Set;

/**
 * Directories for what servers store. Whoever has an account on the machine must not be able to read there what the
 * server gives out for a token alone, whatever the umask: no others may enter them.
 */
public final class PrivateDirectory {

    private static final Set<PosixFilePermission> OWNER = PosixFilePermissions.fromString("rwx------");
    private static final Set<PosixFilePermission> OTHERS = PosixFilePermissions.fromString("------rwx");

    private PrivateDirectory() {}

    /**
     * Makes a directory, and those above it that are missing. One that is there stays as it is. If somebody has let the
     * group and nobody else into the one above, the group may enter the new one too.
     */
    public static Path create(Path directory) throws IOException {
        Path above = directory.toAbsolutePath();
        while (!Files.exists(above)) {
            above = Objects.requireNonNull(above.getParent(), "the root is always there");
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

    /** Has nobody but its owner read a file, also in a directory that others may enter. */
    static void hide(Path file) throws IOException {
        if (file.getFileSystem().supportedFileAttributeViews().contains("posix")) {
            var unused = Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        }
    }
}
