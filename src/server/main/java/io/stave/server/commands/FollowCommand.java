package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.migrate.Follower;
import io.stave.server.migrate.Follower.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code stave follow}: keeps a copy of a server's data up to date until it is stopped. */
@Command(
        name = "follow",
        header = "Keep a copy of a server's data up to date.",
        description = {
            "",
            "Copies all keys of a server or a cluster, then follows its changes until stopped. It resumes where it left off, and periodically prints the replication lag. If the server is lost, 'stave serve --data DIR' serves the copy.",
            "",
            "A token can be given in the URL, where other users of this machine can see it, or in the variable"
                    + " STAVE_TOKEN. It needs read permission. A token limited to one namespace copies only that namespace.",
            ""
        },
        footer = {
            "",
            "Examples:",
            "  stave follow http://10.0.0.1:7379 copy",
            "  stave follow --every=1m https://:TOKEN@db.example.com:7379 /mnt/copy"
        })
public final class FollowCommand implements Callable<Integer> {

    private static final long TICK_MILLIS = 100;
    private static final long SHUTDOWN_TIMEOUT_SECONDS = 20;

    private final Terminal terminal;
    private final CountDownLatch stopRequested = new CountDownLatch(1);
    private final CountDownLatch closed = new CountDownLatch(1);

    @Parameters(
            index = "0",
            paramLabel = "SOURCE",
            description = "The server, or any node of a cluster: http://[:TOKEN@]HOST[:PORT]; https:// with TLS.")
    private String source = "";

    @Parameters(index = "1", paramLabel = "DIR", description = "The directory of the copy.")
    private Path data = Path.of("");

    @Option(
            names = "--every",
            paramLabel = "TIME",
            defaultValue = "10s",
            description = "How often to print the lag. Default: 10s.")
    private String every = "";

    @Option(names = "--ca", paramLabel = "FILE", description = "PEM certificates to trust in addition to the JDK's.")
    private @Nullable Path authorities;

    @Option(
            names = "--recopy",
            description = "Copy all keys again and delete those that the server lacks, even if it is another server"
                    + " or was restored to an earlier state. Without this, follow stops in those cases.")
    private boolean recopy;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    public FollowCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Duration pause = OptionValues.time("--every", every);
        if (NodeDirectory.isNode(data) || Files.exists(data.resolve("MANIFEST"))) {
            throw new CommandException(ExitCode.FAILED, data + " holds other data, not a copy: use an empty directory");
        }
        boolean isNew = DataDirectory.prepare(data, false);
        Thread hook = new Thread(this::stop, "stave-stop");
        Runtime.getRuntime().addShutdownHook(hook);
        boolean runs = false;
        try (Follower follower =
                Follower.start(source, System.getenv("STAVE_TOKEN"), authorities, data.resolve("store"), recopy)) {
            runs = true;
            print(follower, pause);
        } finally {
            if (isNew && !runs) {
                DataDirectory.removeIfEmpty(data);
            }
            forget(hook);
            closed.countDown();
        }
        return ExitCode.OK;
    }

    /** Prints the copy's status periodically, and when it first catches up. */
    private void print(Follower follower, Duration pause) throws InterruptedException {
        boolean wasComplete = false;
        long printed = System.nanoTime();
        while (!stopRequested.await(TICK_MILLIS, TimeUnit.MILLISECONDS)) {
            Status status = follower.status();
            boolean justCompleted = status.complete() && !wasComplete;
            if (justCompleted || System.nanoTime() - printed >= pause.toNanos()) {
                terminal.out().println(describe(status));
                terminal.out().flush();
                wasComplete |= justCompleted;
                printed = System.nanoTime();
            }
        }
    }

    static String describe(Status status) {
        String lag = status.lagMillis() < 0
                ? "not complete yet"
                : "lag " + Units.duration(Duration.ofMillis(status.lagMillis()));
        String lastError = status.lastError();
        return lag + ", " + Units.counted(status.copied(), "change") + " copied"
                + (lastError == null ? "" : "; " + Text.safe(lastError));
    }

    private static void forget(Thread hook) {
        try {
            boolean unused = Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // The hook is already running and waiting for this command to finish.
        }
    }

    /** A stop signal is a normal exit. */
    private void stop() {
        stopRequested.countDown();
        try {
            boolean unused = closed.await(SHUTDOWN_TIMEOUT_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            // This thread is never interrupted.
        }
        Runtime.getRuntime().halt(ExitCode.OK);
    }
}
