package io.stave.server.backup;

import io.stave.engine.io.DesktopFiles;
import io.stave.engine.io.DurableFiles;
import io.stave.engine.io.FileErrors;
import io.stave.server.backup.BackupException.Reason;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;

/** A backup target in a directory on a local or network file system. */
final class DirectoryTarget implements BackupTarget {

    private static final String TEMPORARY = ".tmp";

    /** Files that an empty target may contain, such as leftovers of a process killed while initializing it. */
    private static final Pattern LEFTOVER =
            Pattern.compile("lost\\+found|(stave-backups-)?[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\\.tmp");

    private final Path root;

    DirectoryTarget(Path root) {
        this.root = root;
    }

    @Override
    public List<Item> list(String prefix) {
        return walk(prefix).stream()
                .filter(item -> !item.name().endsWith(TEMPORARY))
                .toList();
    }

    @Override
    public boolean isEmpty() {
        try (Stream<Path> files = Files.list(root)) {
            return files.allMatch(file -> DesktopFiles.matches(file)
                    || LEFTOVER.matcher(file.getFileName().toString()).matches());
        } catch (NoSuchFileException e) {
            return true;
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public void clean() {
        walk("").stream()
                .filter(item -> item.name().endsWith(TEMPORARY) && item.age().compareTo(Repository.GRACE_PERIOD) > 0)
                .forEach(item -> delete(item.name()));
    }

    private List<Item> walk(String prefix) {
        List<Item> items = new ArrayList<>();
        try {
            long now = now();
            Files.walkFileTree(root.resolve(prefix), new SimpleFileVisitor<>() {
                @Override
                public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                    Duration age = Duration.ofMillis(
                            now - attributes.lastModifiedTime().toMillis());
                    String name = root.relativize(file).toString().replace('\\', '/');
                    if (!DesktopFiles.matches(file)) {
                        items.add(new Item(name, attributes.size(), age));
                    }
                    return FileVisitResult.CONTINUE;
                }

                /** Another process may have just deleted it, and a volume's own directories are unreadable. */
                @Override
                public FileVisitResult visitFileFailed(Path file, IOException failure) throws IOException {
                    if (failure instanceof NoSuchFileException || DesktopFiles.matches(file)) {
                        return FileVisitResult.CONTINUE;
                    }
                    throw failure;
                }
            });
            return items;
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /** The file system's current time. A network file system's clock may differ from ours. */
    private long now() {
        Path probe = root.resolve(UUID.randomUUID() + TEMPORARY);
        try {
            Files.createFile(probe);
            long now = Files.getLastModifiedTime(probe).toMillis();
            Files.delete(probe);
            return now;
        } catch (IOException e) {
            return System.currentTimeMillis(); // a read-only user does not need exact ages
        }
    }

    private interface Writer {
        void write(OutputStream out) throws IOException;
    }

    @Override
    public void put(String name, byte[] content) {
        try {
            write(name, out -> out.write(content));
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public long put(String name, Path file) throws IOException {
        try (CheckedInputStream in = new CheckedInputStream(Files.newInputStream(file), new CRC32C())) {
            write(name, in::transferTo);
            return in.getChecksum().getValue();
        } catch (NoSuchFileException e) {
            throw e;
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private void write(String name, Writer writer) throws IOException {
        Path file = root.resolve(name);
        Path directory = Objects.requireNonNull(file.toAbsolutePath().getParent(), "it is inside the target");
        directory = PrivateDirectory.create(directory);
        Path temporary = directory.resolve(file.getFileName() + "-" + UUID.randomUUID() + TEMPORARY);
        try {
            try (OutputStream out =
                    Files.newOutputStream(temporary, StandardOpenOption.WRITE, StandardOpenOption.CREATE_NEW)) {
                writer.write(out);
            }
            DurableFiles.rename(temporary, file);
        } catch (IOException e) {
            try {
                boolean unused = Files.deleteIfExists(temporary);
            } catch (IOException more) {
                e.addSuppressed(more);
            }
            throw e instanceof NoSuchFileException ? new IOException(FileErrors.describe(e), e) : e;
        }
    }

    @Override
    public InputStream open(String name, long from) throws IOException {
        try {
            return new SectionInputStream(Files.newInputStream(root.resolve(name)), from, Long.MAX_VALUE);
        } catch (NoSuchFileException e) {
            throw new BackupException(Reason.ABSENT, root.resolve(name) + " no longer exists", e);
        } catch (AccessDeniedException e) {
            throw failure(e);
        }
    }

    @Override
    public void delete(String name) {
        try {
            boolean unused = Files.deleteIfExists(root.resolve(name));
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private BackupException failure(IOException e) {
        String message = FileErrors.describe(e);
        Reason reason = e instanceof AccessDeniedException || message.contains("Read-only file system")
                ? Reason.REFUSED
                : message.contains("No space left") || message.contains("quota exceeded")
                        ? Reason.FULL
                        : e instanceof NoSuchFileException ? Reason.ABSENT : Reason.UNREACHABLE;
        return new BackupException(reason, "the backups in " + root + " cannot be used: " + message, e);
    }

    @Override
    public String toString() {
        return root.toString();
    }
}
