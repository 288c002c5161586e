package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.Text;
import io.stave.cli.terminal.Units;
import io.stave.server.cluster.node.NodeDirectory;
import io.stave.server.migrate.Follower;
import io.stave.server.migrate.Follower.Figures;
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

/** {@code stave follow}: keeps a copy of a server's data up to date, until it is told to end. */
@Command(
        name = "follow",
        header = "Keep a copy of a server's data up to date.",
        description = {
            "",
            "Copies all keys of a server or a cluster, and then what changes, until it is ended; when it is started"
                    + " again, it goes on where it was. Prints now and then for how long the copy may have missed"
                    + " changes. If the server is lost, 'stave serve --data DIR' serves the copy.",
            "",
            "A token may stand in the address, where other users of this machine can see it, or in the variable"
                    + " STAVE_TOKEN. It needs the right to read; one for a single namespace copies that alone.",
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
    private static final long PATIENCE_SECONDS = 20;

    private final Terminal terminal;
    private final CountDownLatch told = new CountDownLatch(1);
    private final CountDownLatch closed = new CountDownLatch(1);

    @Parameters(
            index = "0",
            paramLabel = "SOURCE",
            description = "The server, or any node of a cluster: http://[:TOKEN@]HOST[:PORT]; https:// with TLS.")
    private String source = "";

    @Parameters(index = "1", paramLabel = "DIR", description = "Where the copy is, or is to be.")
    private Path data = Path.of("");

    @Option(
            names = "--every",
            paramLabel = "TIME",
            defaultValue = "10s",
            description = "How often to print the lag. Default: 10s.")
    private String every = "";

    @Option(
            names = "--ca",
            paramLabel = "FILE",
            description = "Certificates in PEM to trust, beside those that Java trusts.")
    private @Nullable Path authorities;

    @Option(
            names = "--recopy",
            description = "Copy all keys again and delete those that the server lacks, even if it is another server"
                    + " or has gone back to older data. Without this, follow stops in those cases.")
    private boolean recopy;

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    private boolean help;

    /** Writes to a terminal. */
    public FollowCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Duration pause = Typed.time("--every", every);
        if (NodeDirectory.isNode(data) || Files.exists(data.resolve("MANIFEST"))) {
            throw new CommandException(
                    ExitCode.FAILED, "there is other data in " + data + ", and no copy: name an empty directory");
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
                DataDirectory.giveUp(data);
            }
            forget(hook);
            closed.countDown();
        }
        return ExitCode.OK;
    }

    /** Prints how the copy is, when it is complete for the first time, and from time to time. */
    private void print(Follower follower, Duration pause) throws InterruptedException {
        boolean wasComplete = false;
        long printed = System.nanoTime();
        while (!told.await(TICK_MILLIS, TimeUnit.MILLISECONDS)) {
            Figures figures = follower.figures();
            boolean isNews = figures.complete() && !wasComplete;
            if (isNews || System.nanoTime() - printed >= pause.toNanos()) {
                terminal.out().println(describe(figures));
                terminal.out().flush();
                wasComplete |= isNews;
                printed = System.nanoTime();
            }
        }
    }

    static String describe(Figures figures) {
        String lag = figures.lagMillis() < 0
                ? "not complete yet"
                : "lag " + Units.duration(Duration.ofMillis(figures.lagMillis()));
        String trouble = figures.trouble();
        return lag + ", " + Units.counted(figures.copied(), "change") + " copied"
                + (trouble == null ? "" : "; " + Text.safe(trouble));
    }

    private static void forget(Thread hook) {
        try {
            boolean unused = Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException e) {
            // It runs, and waits for the end of this.
        }
    }

    /** To be told to end is no failure. */
    private void stop() {
        told.countDown();
        try {
            boolean unused = closed.await(PATIENCE_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            // Nobody has a reason to.
        }
        Runtime.getRuntime().halt(ExitCode.OK);
    }
}
