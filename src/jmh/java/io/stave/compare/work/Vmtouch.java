package io.stave.compare.work;

import java.io.IOException;
import java.nio.file.Path;

/** Controls whether the files of a directory tree are in the page cache. Needs {@code vmtouch}. */
public final class Vmtouch implements AutoCloseable {
    private final Process process;

    private Vmtouch(String option, Path directory) throws IOException {
        process = new ProcessBuilder("stdbuf", "-oL", "vmtouch", option, "-m", "1000G", directory.toString())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        if (process.inputReader().readLine() == null) {
            throw new IOException("vmtouch failed on " + directory);
        }
    }

    /** Locks the files in the page cache until it is closed, because some virtual machines evict idle pages. */
    public static Vmtouch lock(Path directory) throws IOException {
        return new Vmtouch("-l", directory);
    }

    /** Syncs the files first, since only clean pages can be evicted. */
    public static void evict(Path directory) throws IOException, InterruptedException {
        Directories.sync(directory);
        new Vmtouch("-e", directory).close();
    }

    @Override
    public void close() throws InterruptedException {
        process.destroyForcibly().waitFor();
    }
}
