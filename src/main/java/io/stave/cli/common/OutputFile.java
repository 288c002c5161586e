package io.stave.cli.common;

import io.stave.cli.terminal.ExitCode;
import io.stave.engine.io.DurableFiles;
import io.stave.engine.segments.StoreFiles;
import java.io.Closeable;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.UUID;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A file that a command writes. The content goes to a temporary file, which replaces the target in {@link #commit}, so
 * a failure leaves the target as it was. Pipes, devices and file descriptors are written directly.
 *
 * <p>No user gains access to the target or its new content. If the temporary file cannot be given the target's owner,
 * mode and ACL, it stays private, and the target is overwritten in place.
 */
public final class OutputFile implements Closeable {

    /** The limit of Linux. Opening a longer chain reports the loop. */
    private static final int MAX_LINKS = 40;

    /** Where {@code /dev/stdout} leads. A descriptor would keep referring to a file that was replaced. */
    private static final Pattern DESCRIPTORS = Pattern.compile("/dev/fd|/proc/.+/fd");

    private static final Pattern STANDARD_OUTPUT = Pattern.compile("/dev/stdout|(/dev|/proc/self)/fd/1");

    private final Path target;
    private final @Nullable Path temporary;
    private final OutputStream out;

    private OutputFile(Path target, @Nullable Path temporary, OutputStream out) {
        this.target = target;
        this.temporary = temporary;
        this.out = out;
    }

    /** Starts writing a file. If it is a symbolic link, the link stays and its target is replaced. */
    public static OutputFile open(Path file) throws IOException {
        Path target = replaceable(file);
        if (target == null && STANDARD_OUTPUT.matcher(file.toString()).matches()) {
            return new OutputFile(file, null, standardOutput());
        }
        if (target == null) {
            // A descriptor may be a file that the shell has opened for appending.
            OpenOption mode = Files.isRegularFile(file) ? StandardOpenOption.APPEND : StandardOpenOption.CREATE;
            return new OutputFile(file, null, Files.newOutputStream(file, mode));
        }
        if (isOfAStore(target)) {
            throw new CommandException(ExitCode.USAGE, file + " is a file of a store: choose another name");
        }
        if (Files.exists(target) && !Files.isWritable(target)) {
            throw new AccessDeniedException(file.toString());
        }
        Path temporary = createTemporary(target);
        temporary.toFile().deleteOnExit(); // for Ctrl-C
        return new OutputFile(target, temporary, naming(target, Files.newOutputStream(temporary)));
    }

    /** Reopening it would not advance the file offset that the shell shares with the next command. */
    private static OutputStream standardOutput() {
        return new FileOutputStream(FileDescriptor.out) {
            @Override
            public void close() {
                // The descriptor belongs to the process.
            }
        };
    }

    /** Adds the target's name to a failed write, whose message has only the reason. */
    private static OutputStream naming(Path target, OutputStream file) {
        return new FilterOutputStream(file) {
            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                try {
                    file.write(bytes, offset, length);
                } catch (IOException e) {
                    throw new FileSystemException(target.toString(), null, e.getMessage());
                }
            }
        };
    }

    private static boolean isOfAStore(Path file) throws IOException {
        Path directory = file.toAbsolutePath().resolveSibling(".");
        return StoreFiles.kindOf(String.valueOf(file.getFileName())) != null
                && Files.isReadable(directory)
                && StorePaths.isStore(directory);
    }

    /** Follows links to a regular file or an unused name. Returns null if they lead to anything else. */
    private static @Nullable Path replaceable(Path file) throws IOException {
        Path at = file;
        for (int links = 0; links < MAX_LINKS; links++) {
            Path parent = at.toAbsolutePath().getParent();
            if (parent == null
                    || !Files.isDirectory(parent)
                    || DESCRIPTORS.matcher(parent.toRealPath().toString()).matches()) {
                return null;
            }
            if (!Files.isSymbolicLink(at)) {
                return Files.isRegularFile(at) || Files.notExists(at) ? at : null;
            }
            at = at.resolveSibling(Files.readSymbolicLink(at));
        }
        return null;
    }

    /** Creates an empty file that no user can read who cannot read the target. */
    private static Path createTemporary(Path target) throws IOException {
        Path file = createSibling(target);
        if (file != null
                && (AccessLists.MASKED_BY_MODE || !Files.exists(target) || AccessLists.areSame(file, target))) {
            return file;
        }
        if (file != null) {
            Files.delete(file);
        }
        return Files.createTempFile("stave-", ".tmp");
    }

    /** Returns null if the target exists in a read-only directory. */
    private static @Nullable Path createSibling(Path target) throws IOException {
        Path sibling = target.resolveSibling(".stave-" + UUID.randomUUID() + ".tmp");
        boolean exists = Files.exists(target);
        try {
            // Private until it gets the target's permissions, which may be stricter than the default.
            return exists && Files.getFileAttributeView(target, PosixFileAttributeView.class) != null
                    ? Files.createFile(
                            sibling, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")))
                    : Files.createFile(sibling);
        } catch (FileSystemException e) {
            if (exists && !Files.isWritable(target.toAbsolutePath().resolveSibling("."))) {
                return null;
            }
            // The user knows only the target's name.
            throw e instanceof AccessDeniedException
                    ? new AccessDeniedException(target.toString())
                    : new FileSystemException(target.toString(), null, e.getReason());
        }
    }

    /** Returns the unbuffered stream for the content. */
    public OutputStream stream() {
        return out;
    }

    /** Whether the target is a pipe, a device or a descriptor, which may be the standard output. */
    public boolean isStream() {
        return temporary == null;
    }

    /** Whether {@link #commit} would discard earlier content. */
    public boolean replacesContent() throws IOException {
        return temporary != null && Files.exists(target) && Files.size(target) > 0;
    }

    /** Fsyncs the content, and makes it the target's. */
    public void commit() throws IOException {
        out.close();
        if (temporary != null) {
            DurableFiles.sync(temporary);
            if (!copyAccess(temporary) || !rename(temporary, target)) {
                overwrite(temporary);
            }
        }
    }

    /**
     * Leaves the target as it is, and puts the content next to it, under its name plus a suffix. That file is as
     * private as the temporary one. Returns its path.
     */
    public Path commitWithSuffix(String suffix) throws IOException {
        out.close();
        if (temporary == null) {
            return target;
        }
        Path destination = target.resolveSibling(target.getFileName() + suffix);
        DurableFiles.sync(temporary);
        return isSibling(temporary) && rename(temporary, destination) ? destination : keep(temporary, suffix);
    }

    private boolean isSibling(Path file) {
        return file.resolveSibling(target.getFileName()).equals(target);
    }

    /** Saves a temporary file from deletion. */
    private static Path keep(Path temporary, String suffix) throws IOException {
        return Files.move(temporary, temporary.resolveSibling(temporary.getFileName() + suffix));
    }

    /** This can fail or be interrupted after the old content is gone, so the new content is kept until the end. */
    private void overwrite(Path from) throws IOException {
        Path kept = keep(from, ".complete");
        try {
            try (InputStream in = Files.newInputStream(kept);
                    OutputStream inPlace = Files.newOutputStream(target)) {
                long unused = in.transferTo(inPlace);
            }
            DurableFiles.sync(target);
        } catch (IOException e) {
            throw new IOException(
                    "cannot write " + target + " (" + e.getMessage() + "); its new content is in " + kept, e);
        }
        Files.delete(kept);
    }

    /** Returns false if a replacement would change who may access the target. */
    private boolean copyAccess(Path to) throws IOException {
        if (!Files.exists(target)) {
            return true;
        }
        // Another directory may let in users that the target's keeps out.
        if (!isSibling(to) || !AccessLists.areSame(to, target)) {
            return false;
        }
        PosixFileAttributeView view = Files.getFileAttributeView(to, PosixFileAttributeView.class);
        if (view == null) {
            return true;
        }
        PosixFileAttributes wanted = Files.readAttributes(target, PosixFileAttributes.class);
        PosixFileAttributes found = view.readAttributes();
        try {
            if (!found.owner().equals(wanted.owner())) {
                view.setOwner(wanted.owner());
            }
            if (!found.group().equals(wanted.group())) {
                view.setGroup(wanted.group());
            }
            if (!found.permissions().equals(wanted.permissions())) {
                view.setPermissions(wanted.permissions());
            }
            return true;
        } catch (FileSystemException e) {
            return false;
        }
    }

    /** Returns false if the name cannot be replaced: its directory is read-only, or the file is a mount point. */
    private static boolean rename(Path from, Path to) throws IOException {
        try {
            DurableFiles.rename(from, to);
            return true;
        } catch (FileSystemException e) {
            if (Files.exists(from)) {
                return false;
            }
            if (e instanceof AccessDeniedException) {
                return true; // A directory that is writable but not readable cannot be opened for an fsync.
            }
            throw e;
        }
    }

    /** Discards the content unless it was committed. */
    @Override
    public void close() throws IOException {
        try {
            out.close();
        } finally {
            if (temporary != null) {
                Files.deleteIfExists(temporary);
            }
        }
    }
}
