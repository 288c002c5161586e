package io.stave.server.cluster.machine;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Deletes directory trees in a node's cluster directory. */
public final class Directories {

    private Directories() {}

    /** Deletes a directory recursively, if it exists. */
    public static void delete(Path directory) throws IOException {
        if (Files.exists(directory)) {
            empty(directory);
            Files.delete(directory);
        }
    }

    /** Deletes a directory's contents. */
    public static void empty(Path directory) throws IOException {
        List<Path> all;
        try (Stream<Path> found = Files.walk(directory)) {
            all = found.skip(1).sorted(Comparator.reverseOrder()).toList();
        }
        for (Path one : all) {
            Files.delete(one);
        }
    }
}
