package io.stave.cli.tour;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Owns the crash-recovery demo's temporary directory and child process, and cleans up both on close or JVM shutdown.
 */
final class Workspace implements AutoCloseable {

    private static final long CLOSE_TIMEOUT_SECONDS = 10;
    private static final int MAX_DELETE_ATTEMPTS = 5;

    private final Path directory;
    private final Thread hook = new Thread(this::abandon, "stave-tour-cleanup");
    private final CountDownLatch closed = new CountDownLatch(1);
    private volatile boolean abandoned;
    private volatile @Nullable ProcessHandle child;

    private Workspace(Path directory) {
        this.directory = directory;
    }

    /** Creates a workspace under {@code parent}. */
    static Workspace in(Path parent) throws IOException {
        Workspace workspace = new Workspace(Files.createTempDirectory(parent, "stave-tour-"));
        Runtime.getRuntime().addShutdownHook(workspace.hook);
        return workspace;
    }

    Path store() {
        return directory.resolve("store");
    }

    /** The file that receives the child's standard error. */
    Path childStderr() {
        return directory.resolve("child.err");
    }

    /** Takes responsibility for killing a process. */
    void adopt(ProcessHandle process) {
        child = process;
        if (abandoned) {
            process.destroyForcibly();
        }
    }

    /** Throws if the JVM is shutting down. Call it between slow operations. */
    void checkRunning() {
        if (abandoned) {
            throw new CommandException(ExitCode.FAILED, "interrupted");
        }
    }

    /**
     * The shutdown hook: kills the child, aborts the tour, and waits briefly so that the store is closed before it is
     * deleted.
     */
    private void abandon() {
        abandoned = true;
        killChild();
        try {
            if (!closed.await(CLOSE_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                delete();
            }
        } catch (InterruptedException e) {
            delete();
        }
    }

    @Override
    public void close() {
        killChild();
        delete();
        closed.countDown();
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // The JVM is already shutting down.
        }
    }

    private void killChild() {
        ProcessHandle process = child;
        if (process != null && process.destroyForcibly()) {
            process.onExit().join();
        }
    }

    /** Deletes the directory, retrying if files are still being created in it. */
    private void delete() {
        for (int i = 0; i < MAX_DELETE_ATTEMPTS && Files.exists(directory); i++) {
            try (Stream<Path> files = Files.walk(directory)) {
                for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                    Files.deleteIfExists(file);
                }
            } catch (IOException | UncheckedIOException e) {
                // Retry; after the last attempt, leave it to the system's temp directory cleanup.
            }
        }
    }
}
