package io.stave.compare.work;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** Utilities for the directories that the harness creates. */
public final class Directories {
    private Directories() {}

    /** {@return the regular files in a directory} */
    public static List<Path> files(Path directory) throws IOException {
        try (Stream<Path> all = Files.list(directory)) {
            return all.filter(Files::isRegularFile).toList();
        }
    }

    /** Recursively deletes a directory if it exists. */
    public static void delete(Path directory) throws IOException {
        if (!Files.exists(directory)) {
            return;
        }
        List<Path> all;
        try (Stream<Path> walk = Files.walk(directory)) {
            all = walk.sorted(Comparator.reverseOrder()).toList();
        }
        for (Path one : all) {
            Files.deleteIfExists(one);
        }
    }

    /**
     * Syncs the whole file system, so that the next workload does not share the disk with the previous one's writeback.
     * Does nothing if the command is unavailable.
     */
    public static void sync(Path directory) throws InterruptedException {
        try {
            new ProcessBuilder("sync", "-f", directory.toString())
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start()
                    .waitFor();
        } catch (IOException e) {
            System.err.println("cannot sync before workloads: " + e.getMessage());
        }
    }

    /** Deletes a directory and ignores errors; a process that is being killed may still write to it. */
    public static void deleteQuietly(Path directory) {
        try {
            delete(directory);
        } catch (IOException e) {
            System.err.println("left behind: " + directory);
        }
    }

    /** Evicts a file from the page cache. Linux only. */
    public static void evict(Path file) throws IOException, InterruptedException {
        Process dd = new ProcessBuilder(
                        "dd", "of=" + file, "oflag=nocache", "conv=notrunc,fdatasync", "count=0", "status=none")
                .inheritIO()
                .start();
        if (dd.waitFor() != 0) {
            throw new IOException("cannot evict " + file + " from the page cache");
        }
    }
}
