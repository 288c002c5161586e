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
 * Describes what is wrong with a file. The channels of the JDK do not name it, and the message of many exceptions is
 * the path alone.
 */
public final class FileErrors {

    private static final Path THIS_PROCESS = Path.of("/proc/self");

    private FileErrors() {}

    /**
     * What is wrong with which file, for people.
     *
     * @param failure what an operation on a file has thrown
     * @return the path and the reason
     */
    public static String describe(IOException failure) {
        if (failure instanceof FileSystemException known && known.getFile() != null && known.getReason() == null) {
            return known.getFile() + ": " + words(known, known.getFile());
        }
        String message = failure.getMessage();
        return message == null ? failure.toString() : message;
    }

    /**
     * The same failure, of the same type, naming the file and the reason, ready to be thrown. A full disk gets a type
     * of its own.
     */
    static IOException named(Path file, IOException failure) {
        if (failure instanceof NoSpaceException
                || failure instanceof FileInUseException
                || failure instanceof ClosedByInterruptException
                || String.valueOf(failure.getMessage()).startsWith(file + ": ")) {
            return failure;
        }
        String reason = reason(failure);
        if (NoSpaceException.means(reason)) {
            NoSpaceException noSpace = new NoSpaceException(file.toString(), reason);
            noSpace.initCause(failure);
            return noSpace;
        }
        if (failure instanceof FileSystemException known) {
            FileSystemException named = ofSameType(known, file.toString());
            // In place of a cause, which may name the file by a path that nobody knows.
            named.setStackTrace(failure.getStackTrace());
            return named;
        }
        return new IOException(file + ": " + reasonOf(failure), failure);
    }

    private static FileSystemException ofSameType(FileSystemException failure, String file) {
        String reason = failure.getReason() == null ? words(failure, file) : failure.getReason();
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

    /** What went wrong, without the file if the failure knows it apart. */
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
            return message.substring(message.lastIndexOf('(') + 1, message.length() - 1); // behind the path
        }
        return failure instanceof FileSystemException named ? named.getReason() : message;
    }

    private static String words(FileSystemException failure, String file) {
        if (failure instanceof NoSuchFileException) {
            return "no such file or directory";
        }
        if (failure instanceof FileAlreadyExistsException) {
            return "there is a file of this name already";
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

    /** Names the owner of the file and the user of this process, and what to do. */
    private static String denied(String file) {
        try {
            Path whole = Path.of(file).toAbsolutePath();
            Path barrier = barrier(whole);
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
        // What belongs to root does so for a reason, and few programs should run as root.
        return owner.equals("root")
                ? "Take a file or directory of your own."
                : "Run it as " + owner + ", or change the owner with chown.";
    }

    /**
     * Returns the first directory on the path that may not be entered; otherwise the file itself, or the directory that
     * may not get a new one.
     */
    private static Path barrier(Path file) {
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

    /** The user whose rights count, which is not always the one in the environment. */
    private static String user() {
        try {
            return Files.getOwner(THIS_PROCESS).getName();
        } catch (IOException | UnsupportedOperationException e) {
            return System.getProperty("user.name", "another user");
        }
    }
}
