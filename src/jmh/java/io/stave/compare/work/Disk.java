package io.stave.compare.work;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/** Measures a directory's disk usage in allocated blocks, as {@code du} does, since files may be sparse. */
public final class Disk implements AutoCloseable {
    private static final long PERIOD_MILLIS = 500;

    private final Path directory;
    private final Thread sampler;
    private volatile boolean closed;
    private volatile long latest;
    private volatile long peak;

    private Disk(Path directory) {
        this.directory = directory;
        sampler = new Thread(this::sample, "disk");
        sampler.setDaemon(true);
    }

    /** Starts sampling twice per second. */
    static Disk watch(Path directory) {
        Disk disk = new Disk(directory);
        disk.sampler.start();
        return disk;
    }

    public static long bytes(Path directory) throws IOException, InterruptedException {
        Process du = new ProcessBuilder("du", "-sk", directory.toString())
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        // du exits with 1 if a file vanishes meanwhile, but the total is still valid.
        String said = new String(du.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        du.waitFor();
        String[] words = said.strip().split("\\s+");
        if (!words[0].matches("\\d+")) {
            throw new IOException("du printed no result for " + directory);
        }
        return Long.parseLong(words[0]) * 1024;
    }

    private void sample() {
        try {
            while (!closed) {
                latest = bytes(directory);
                peak = Math.max(peak, latest);
                TimeUnit.MILLISECONDS.sleep(PERIOD_MILLIS);
            }
        } catch (IOException | InterruptedException e) {
            // Stop sampling; the samples so far remain valid.
            closed = true;
        }
    }

    long latest() {
        return latest;
    }

    long peak() throws IOException, InterruptedException {
        return Math.max(peak, bytes(directory));
    }

    @Override
    public void close() throws InterruptedException {
        closed = true;
        sampler.interrupt();
        sampler.join();
    }
}
