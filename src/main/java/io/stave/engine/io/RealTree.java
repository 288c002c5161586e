package io.stave.engine.io;

import io.stave.engine.lock.Platform;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;

/** The {@link FileTree} implementation for the real file system. */
final class RealTree implements FileTree {

    private final Path root;
    private final Map<String, StoreDirectory> opened = new ConcurrentHashMap<>();
    private final Set<String> durable = ConcurrentHashMap.newKeySet();

    RealTree(Path root) {
        this.root = root;
    }

    @Override
    public Path path() {
        return root;
    }

    @Override
    public StoreDirectory open(String directory) throws IOException {
        StoreDirectory known = opened.get(directory);
        if (known != null) {
            return known;
        }
        StoreDirectory fresh = RealDirectory.open(root.resolve(directory));
        known = opened.putIfAbsent(directory, fresh);
        if (known == null) {
            return fresh;
        }
        fresh.close();
        return known;
    }

    @Override
    public StoreDirectory create(String directory) throws IOException {
        if (!durable.contains(directory)) {
            // The second call fsyncs the name even if a process that was killed has created it.
            RealDirectory.create(PrivateDirectory.create(root.resolve(directory)))
                    .close();
            durable.add(directory);
        }
        return open(directory);
    }

    @Override
    public List<Entry> list(String directory) throws IOException {
        List<Entry> entries = new ArrayList<>();
        long now = now();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(root.resolve(directory))) {
            for (Path file : files) {
                if (!DesktopFiles.matches(file)) { // a volume's own directories are unreadable
                    add(file, now, entries);
                }
            }
        } catch (NoSuchFileException e) {
            return new ArrayList<>();
        } catch (DirectoryIteratorException e) {
            throw Objects.requireNonNull(e.getCause());
        }
        return entries;
    }

    private static void add(Path file, long now, List<Entry> entries) throws IOException {
        try {
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            if (!attributes.isDirectory()) {
                Duration age =
                        Duration.ofMillis(now - attributes.lastModifiedTime().toMillis());
                entries.add(new Entry(String.valueOf(file.getFileName()), attributes.size(), age));
            }
        } catch (NoSuchFileException e) {
            // Another process has just deleted it.
        }
    }

    private long now() {
        Path probe = root.resolve(new UUID(Platform.randomLong(), Platform.randomLong()) + ".tmp");
        try {
            Files.createFile(probe);
            long now = Files.getLastModifiedTime(probe).toMillis();
            Files.delete(probe);
            return now;
        } catch (IOException e) {
            return Platform.now().toEpochMilli(); // a read-only user does not need exact ages
        }
    }

    @Override
    public void close() throws IOException {
        for (StoreDirectory directory : opened.values()) {
            directory.close();
        }
    }
}
