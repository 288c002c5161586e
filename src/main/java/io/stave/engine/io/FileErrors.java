package io.stave.engine.io;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import org.jspecify.annotations.Nullable;

/**
 * Builds helpful messages for file errors. JDK channel exceptions omit the path, and many other exceptions give only
 * the path.
 */
public final class FileErrors {

    private static final Path THIS_PROCESS = Path.of("/proc/self");

    private FileErrors() {}

    /** Returns a human-readable message with the path and the reason. */
    public static String describe(IOException failure) {
        if (failure instanceof FileSystemException known && known.getFile() != null && known.getReason() == null) {
            return known.getFile() + ": " + defaultReason(known, known.getFile());
        }
        String message = failure.getMessage();
        return message == null ? failure.toString() : message;
    }

    /**
     * Returns an exception of the same type whose message has the path and the reason. A full disk becomes a
     * {@link NoSpaceException}.
     */
    static IOException named(Path file, IOException failure) {
        if (failure instanceof NoSpaceException
                || failure instanceof FileInUseException
                || failure instanceof ClosedByInterruptException
                || (String.valueOf(failure.getMessage()).startsWith(file + ": ") && !hasNoSpaceReason(failure))) {
            return failure;
        }
        String reason = reason(failure);
        if (NoSpaceException.isNoSpace(reason)) {
            NoSpaceException noSpace = new NoSpaceException(file.toString(), reason);
            noSpace.initCause(failure);
            return noSpace;
        }
        if (failure instanceof FileSystemException known) {
            FileSystemException named = ofSameType(known, file.toString());
            // No cause is attached, because its message may contain an internal /proc/self/fd path.
            named.setStackTrace(failure.getStackTrace());
            return named;
        }
        return new IOException(file + ": " + reasonOf(failure), failure);
    }

    private static boolean hasNoSpaceReason(IOException failure) {
        return failure instanceof FileSystemException known && NoSpaceException.isNoSpace(known.getReason());
    }

    private static FileSystemException ofSameType(FileSystemException failure, String file) {
        String reason = failure.getReason() == null ? defaultReason(failure, file) : failure.getReason();
        if (failure instanceof NoSuchFileException) {
            return new NoSuchFileException(file, null, reason);
        }
        if (failure instanceof FileAlreadyExistsException) {
            return new FileAlreadyExistsException(file, null, reason);
        }
        if (failure instanceof AccessDeniedException) {
            return new AccessDeniedException(file, null, reason);
        }
        return failure instanceof NotDirectoryException
                ? new NotDirectoryException(file)
                : new FileSystemException(file, null, reason);
    }

    /** Returns the reason, without the path if the exception stores it separately. */
    static String reasonOf(IOException failure) {
        String reason = reason(failure);
        return reason == null ? failure.toString() : reason;
    }

    private static @Nullable String reason(IOException failure) {
        if (failure instanceof ClosedChannelException) {
            return "the file is closed";
        }
        String message = failure.getMessage();
        if (failure instanceof FileNotFoundException && message != null && message.endsWith(")")) {
            return message.substring(message.lastIndexOf('(') + 1, message.length() - 1); // the reason follows the path
        }
        return failure instanceof FileSystemException named ? named.getReason() : message;
    }

    private static String defaultReason(FileSystemException failure, String file) {
        if (failure instanceof NoSuchFileException) {
            return "no such file or directory";
        }
        if (failure instanceof FileAlreadyExistsException) {
            return "file already exists";
        }
        if (failure instanceof AccessDeniedException) {
            return denied(file);
        }
        if (failure instanceof NotDirectoryException) {
            return "not a directory";
        }
        return failure instanceof DirectoryNotEmptyException
                ? "the directory is not empty"
                : failure.getClass().getSimpleName();
    }

    /** Explains a permission error with the file's owner, the process's user, and a suggested fix. */
    private static String denied(String file) {
        try {
            Path whole = Path.of(file).toAbsolutePath();
            Path barrier = deniedPath(whole);
            PosixFileAttributes attributes = Files.readAttributes(barrier, PosixFileAttributes.class);
            String owner = attributes.owner().getName();
            String user = user();
            return "permission denied. " + (barrier.equals(whole) ? "It" : barrier) + " belongs to " + owner + " ("
                    + PosixFilePermissions.toString(attributes.permissions()) + "), and this process runs as " + user
                    + ". "
                    + remedy(owner, user);
        } catch (IOException | InvalidPathException | UnsupportedOperationException e) {
            return "permission denied";
        }
    }

    private static String remedy(String owner, String user) {
        if (owner.equals(user)) {
            return "Change its permissions with chmod.";
        }
        // Do not suggest running as root or taking over root's files.
        return owner.equals("root")
                ? "Use a file or directory that you own."
                : "Run it as " + owner + ", or change the owner with chown.";
    }

    /**
     * Returns the path that denied access: the first directory that cannot be entered, the parent of a missing file, or
     * the file itself.
     */
    private static Path deniedPath(Path file) {
        Path last = file.getRoot();
        for (Path name : file) {
            if (last != null && !Files.isExecutable(last)) {
                return last;
            }
            Path next = last == null ? name : last.resolve(name);
            if (!Files.exists(next)) {
                return last == null ? file : last;
            }
            last = next;
        }
        return file;
    }

    /** The effective user, which may differ from the one in the environment. */
    private static String user() {
        try {
            return Files.getOwner(THIS_PROCESS).getName();
        } catch (IOException | UnsupportedOperationException e) {
            return System.getProperty("user.name", "another user");
        }
    }
}
