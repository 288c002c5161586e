package io.stave.backup.repository;

import io.stave.BackupException;
import io.stave.BackupException.Reason;
import io.stave.engine.io.DesktopFiles;
import io.stave.engine.io.FileCopy;
import io.stave.engine.io.FileErrors;
import io.stave.engine.io.FileInUseException;
import io.stave.engine.io.FileInput;
import io.stave.engine.io.FileTree;
import io.stave.engine.io.FileView;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.RandomBytes;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** A backup target in a directory on a local or network file system. */
public final class DirectoryTarget implements BackupTarget {

    private static final String TEMPORARY = ".tmp";

    /** Files that an empty target may contain, such as leftovers of a process killed while initializing it. */
    private static final Pattern LEFTOVER =
            Pattern.compile("lost\\+found|(stave-backups-)?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\\.tmp");

    private final FileTree tree;

    public DirectoryTarget(Path root) {
        this(FileTree.at(root));
    }

    /** Closing the target closes the tree. */
    public DirectoryTarget(FileTree tree) {
        this.tree = tree;
    }

    /**
     * Returns the directory that an address names, or null if it names an S3 bucket.
     *
     * @throws BackupException if it names neither
     */
    public static @Nullable Path parse(String address) {
        if (address.startsWith("s3://")) {
            return null;
        } else if (address.isBlank() || address.matches("[a-zA-Z][a-zA-Z0-9+.-]+:/.*")) {
            throw new BackupException(
                    Reason.ABSENT, "backups go to a directory or to s3://BUCKET/PREFIX, not to '" + address + "'");
        }
        return Path.of(address);
    }

    private static String directory(String name) {
        return name.substring(0, Math.max(0, name.indexOf('/')));
    }

    private static String plainName(String name) {
        return name.substring(name.indexOf('/') + 1);
    }

    @Override
    public List<Item> list(String prefix) {
        return listAll(directory(prefix)).stream()
                .filter(item -> prefix.endsWith("/") || item.name().equals(prefix))
                .filter(item -> !item.name().endsWith(TEMPORARY))
                .toList();
    }

    private List<Item> listAll(String directory) {
        String prefix = directory.isEmpty() ? "" : directory + "/";
        try {
            return tree.list(directory).stream()
                    .map(entry -> new Item(prefix + entry.name(), entry.length(), entry.age()))
                    .toList();
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public boolean isEmpty() {
        try {
            return tree.open(FileTree.ROOT).list().stream()
                    .allMatch(name -> LEFTOVER.matcher(name).matches() || DesktopFiles.matches(name));
        } catch (NoSuchFileException e) {
            return true;
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public void clean() {
        for (String prefix : Repository.DIRECTORIES) {
            listAll(directory(prefix)).stream()
                    .filter(item -> item.name().endsWith(TEMPORARY))
                    .filter(item -> item.age().compareTo(Repository.GRACE_PERIOD) > 0)
                    .forEach(item -> delete(item.name()));
        }
    }

    @Override
    public void put(String name, byte[] content) {
        long unused = write(name, FileView.of(name, ByteBuffer.wrap(content)));
    }

    @Override
    public long put(String name, ReadableFile file) throws IOException {
        FileView.Source source = (target, position) -> {
            try {
                return file.read(target, position);
            } catch (IOException e) {
                throw new UncheckedIOException(e); // not the target's fault
            }
        };
        try {
            return write(name, new FileView(file.name(), file.length(), source, () -> {}));
        } catch (UncheckedIOException e) {
            throw Objects.requireNonNull(e.getCause());
        }
    }

    private long write(String name, ReadableFile content) {
        ByteBuffer random = RandomBytes.next(2 * Long.BYTES);
        String temporary = plainName(name) + "-" + new UUID(random.getLong(), random.getLong()) + TEMPORARY;
        CRC32C crc = new CRC32C();
        try {
            StoreDirectory directory = tree.create(directory(name));
            try {
                FileCopy.write(content, directory, temporary, crc::update);
                FileInUseException.retry(() -> directory.rename(temporary, plainName(name)));
            } catch (IOException | RuntimeException e) {
                discard(directory, temporary, e);
                throw e;
            }
            directory.forceNames();
            return crc.getValue();
        } catch (IOException e) {
            throw failure(e instanceof NoSuchFileException ? new IOException(FileErrors.describe(e), e) : e);
        }
    }

    private static void discard(StoreDirectory directory, String temporary, Exception cause) {
        try {
            directory.delete(temporary);
        } catch (IOException e) {
            cause.addSuppressed(e);
        }
    }

    @Override
    public InputStream open(String name, long from) throws IOException {
        try {
            ReadableFile file = tree.open(directory(name)).open(plainName(name));
            return new FileInput(file, from, Long.MAX_VALUE, file);
        } catch (NoSuchFileException e) {
            throw new BackupException(Reason.ABSENT, this + "/" + name + " no longer exists", e);
        } catch (AccessDeniedException e) {
            throw failure(e);
        }
    }

    @Override
    public void delete(String name) {
        try {
            StoreDirectory directory = tree.open(directory(name));
            // A manifest that came back after a power failure could have lost its files.
            if (directory.delete(plainName(name)) && name.startsWith(Repository.BACKUPS)) {
                directory.forceNames();
            }
        } catch (NoSuchFileException e) {
            // Not even its directory exists.
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private BackupException failure(IOException e) {
        String message = FileErrors.describe(e);
        Reason reason = Reason.UNREACHABLE;
        if (e instanceof AccessDeniedException || message.contains("Read-only file system")) {
            reason = Reason.REFUSED;
        } else if (e instanceof NoSpaceException
                || message.contains("No space left")
                || message.contains("quota exceeded")) {
            return new BackupException(
                    Reason.FULL,
                    "the disk of the backups in " + this + " is full (" + message + "). Earlier backups are unharmed."
                            + " Add space, or move the directory to a larger disk. The space of expired and deleted"
                            + " backups is freed only after a day, since a running backup may reuse their files",
                    e);
        } else if (e instanceof NoSuchFileException) {
            reason = Reason.ABSENT;
        } else if (e instanceof NotDirectoryException) {
            reason = Reason.FOREIGN;
        }
        return new BackupException(reason, "the backups in " + this + " cannot be used: " + message, e);
    }

    @Override
    public void close() {
        try {
            tree.close();
        } catch (IOException e) {
            // Everything that was written is durable already.
        }
    }

    @Override
    public String toString() {
        return tree.path().toString();
    }
}
