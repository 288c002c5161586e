package io.stave.kafka;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of one state store in its task's directory: Stave's, and those that RocksDB may have left.
 *
 * <pre>
 * NAME@stave        the store. Store names cannot contain "@"
 * NAME@discarded    a directory that is being deleted
 * rocksdb/NAME      a key-value store of RocksDB
 * NAME              a window or session store of RocksDB
 * NAME.position     RocksDB's position, up to Kafka 4.2
 * DIRECTORY@old     a store that was replaced, and that its changelog cannot restore
 * </pre>
 */
final class StoreFiles {
    private static final Logger LOG = LoggerFactory.getLogger(StoreFiles.class);
    private static final String ROCKS_DB = "rocksdb";

    private final Path task;
    private final String name;

    StoreFiles(Path task, String name) {
        this.task = task;
        this.name = name;
    }

    String name() {
        return name;
    }

    Path directory() {
        return task.resolve(name + "@stave");
    }

    boolean hasOffsetFile() {
        return Files.exists(task.resolve(OffsetFile.NAME));
    }

    boolean hasRocksDb() {
        return rocksDb().stream().anyMatch(Files::isDirectory);
    }

    void removeRocksDb(boolean restorable) throws IOException {
        Files.deleteIfExists(task.resolve(name + ".position"));
        for (Path directory : rocksDb()) {
            remove(directory, restorable);
        }
    }

    private List<Path> rocksDb() {
        Path keyValue = task.resolve(ROCKS_DB).resolve(name);
        return name.equals(ROCKS_DB) ? List.of(keyValue) : List.of(keyValue, task.resolve(name));
    }

    /** Deletes a store if a changelog has its data, and otherwise sets it aside in place of the previous one. */
    void remove(Path directory, boolean restorable) throws IOException {
        if (restorable) {
            discard(directory);
        } else if (Files.isDirectory(directory)) {
            Path old = directory.resolveSibling(directory.getFileName() + "@old");
            if (Files.exists(old)) {
                LOG.warn("Deleting {}, which an earlier switch has left, to make room for a newer copy", old);
            }
            discard(old);
            Files.move(directory, old, StandardCopyOption.ATOMIC_MOVE);
            KafkaInternals.syncDirectory(directory.resolveSibling(""));
            LOG.warn("The previous state of store {} may not be in its changelog, and has been moved to {}", name, old);
        }
    }

    /** Renames a directory before deleting it, so that a crash cannot leave part of a store under its name. */
    private void discard(Path directory) throws IOException {
        if (Files.isDirectory(directory)) {
            Files.move(directory, discarded(), StandardCopyOption.ATOMIC_MOVE);
            KafkaInternals.syncDirectory(task);
            deleteDiscarded();
        }
    }

    void deleteDiscarded() throws IOException {
        if (Files.exists(discarded())) {
            try (Stream<Path> files = Files.walk(discarded())) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.delete(file);
                }
            }
        }
    }

    private Path discarded() {
        return task.resolve(name + "@discarded");
    }
}
