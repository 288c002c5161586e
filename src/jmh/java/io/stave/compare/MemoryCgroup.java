package io.stave.compare;

import io.stave.compare.work.Directories;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;

/** A Linux control group that limits the memory of child processes, including their page cache. */
final class MemoryCgroup implements AutoCloseable {
    private final Path directory;

    private MemoryCgroup(Path directory) {
        this.directory = directory;
    }

    /** Creates a child of this process's cgroup; in version 2 a sibling, since only leaves may have processes. */
    static MemoryCgroup create(long bytes) throws IOException {
        boolean version1 = Files.isDirectory(Path.of("/sys/fs/cgroup/memory"));
        Path parent = version1
                ? Path.of("/sys/fs/cgroup/memory", ownPath(":memory:"))
                : Path.of("/sys/fs/cgroup", ownPath("0::").replaceFirst("/[^/]*$", ""));
        Path directory = Files.createDirectory(
                parent.resolve("stave-bench-" + ProcessHandle.current().pid()));
        try {
            Path limit = directory.resolve(version1 ? "memory.limit_in_bytes" : "memory.max");
            Files.writeString(limit, Long.toString(bytes), StandardOpenOption.WRITE);
        } catch (IOException e) {
            Files.delete(directory);
            throw e;
        }
        // For an interrupted run. This happens after the shutdown hooks, which end the child.
        directory.toFile().deleteOnExit();
        return new MemoryCgroup(directory);
    }

    private static String ownPath(String label) throws IOException {
        return Files.readAllLines(Path.of("/proc/self/cgroup")).stream()
                .filter(line -> line.contains(label))
                .map(line -> line.substring(line.indexOf(label) + label.length()))
                .findFirst()
                .orElseThrow(() -> new IOException("/proc/self/cgroup has no " + label));
    }

    /** Returns a command that runs the given one in this cgroup. */
    List<String> wrap(List<String> command) {
        List<String> wrapped = new ArrayList<>(List.of(
                "sh",
                "-c",
                "echo $$ >\"$0\" && exec \"$@\"",
                directory.resolve("cgroup.procs").toString()));
        wrapped.addAll(command);
        return wrapped;
    }

    /**
     * Reads a store's files past the page cache. A hypervisor may cache the disk, which would otherwise favor the store
     * that was filled last. Does nothing on a file system without direct I/O.
     */
    static void readFromDisk(Path store) throws IOException, InterruptedException {
        for (Path file : Directories.files(store)) {
            new ProcessBuilder("dd", "if=" + file, "of=/dev/null", "iflag=direct", "bs=4M")
                    .redirectError(ProcessBuilder.Redirect.DISCARD)
                    .start()
                    .waitFor();
        }
    }

    /** Evicts a store's files, whose cached pages would not count against the limit. Returns their total length. */
    static long evict(Path store) throws IOException, InterruptedException {
        long bytes = 0;
        for (Path file : Directories.files(store)) {
            Directories.evict(file);
            bytes += Files.size(file);
        }
        return bytes;
    }

    @Override
    public void close() throws IOException {
        Files.delete(directory);
    }
}
