package io.stave.engine.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/** A directory and its immediate subdirectories, none of which need exist yet. Thread-safe. */
public interface FileTree extends Closeable {

    /** Names the top directory. */
    String ROOT = "";

    /**
     * A file.
     *
     * @param age the time since it was written, by the file system's clock, which may differ from this machine's
     */
    record Entry(String name, long length, Duration age) {}

    Path path();

    /**
     * Opens a directory, which stays open until the tree is closed.
     *
     * @throws java.nio.file.NoSuchFileException if it does not exist
     */
    StoreDirectory open(String directory) throws IOException;

    /** Like {@link #open}, but durably creates it if it is missing, closed to other users. */
    StoreDirectory create(String directory) throws IOException;

    /** Lists the files of a directory, or nothing if it does not exist. */
    List<Entry> list(String directory) throws IOException;

    static FileTree at(Path root) {
        return new RealTree(root);
    }
}
