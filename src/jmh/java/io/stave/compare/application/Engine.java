package io.stave.compare.application;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The stores that the application workloads compare. */
public enum Engine {
    STAVE("Stave"),
    SQLITE("SQLite"),
    ROCKSDB("RocksDB");

    private final String title;

    Engine(String title) {
        this.title = title;
    }

    public String title() {
        return title;
    }

    /** Opens the database in a directory, and creates both if necessary. */
    Database open(Path directory) throws Exception {
        Files.createDirectories(directory);
        return switch (this) {
            case STAVE -> new StaveDatabase(directory);
            case SQLITE -> new SqliteDatabase(directory);
            case ROCKSDB -> throw new IllegalArgumentException("RocksDB runs only the workloads of a replica");
        };
    }

    /** Like {@link #open}. Keys expire after {@code lifetime}, unless that is zero. */
    Replica openReplica(Path directory, Duration lifetime) throws Exception {
        Files.createDirectories(directory);
        return switch (this) {
            case STAVE -> new StaveReplica(directory, lifetime);
            case ROCKSDB -> new RocksReplica(directory, lifetime);
            case SQLITE -> throw new IllegalArgumentException("SQLite has no drops or checkpoints");
        };
    }
}
