package io.stave.server.commands;

import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Terminal;
import io.stave.cli.terminal.TextTable;
import io.stave.cli.terminal.Units;
import io.stave.server.cluster.ClusterBootstrap;
import io.stave.server.cluster.ClusterClient;
import io.stave.server.service.MemberState;
import io.stave.server.service.ServiceException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * {@code stave cluster tour}: kills the leader of a three-node cluster under write load, then checks for lost writes.
 */
@Command(
        name = "tour",
        header = "Start three local nodes, kill the leader, and show that no data is lost.",
        description = {
            "",
            "The nodes are separate processes that communicate over 127.0.0.1. While eight clients write over HTTP, the leader is killed with SIGKILL and later restarted. Finally, every acknowledged write is checked on each node. Takes about half a minute and leaves nothing behind.",
            ""
        })
public final class ClusterTourCommand implements Callable<Integer> {

    private static final int NODES = 3;
    private static final int WRITES = 5_000;
    private static final Duration STEP_TIMEOUT = Duration.ofSeconds(60);
    private static final int POLL_INTERVAL_MILLIS = 50;

    private final Terminal terminal;
    private final List<TourNode> nodes = new ArrayList<>();

    @Option(
            names = {"-h", "--help"},
            usageHelp = true,
            description = "Show this help.")
    @SuppressWarnings("UnusedVariable") // declares the option to picocli
    private boolean help;

    public ClusterTourCommand(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Path root = Files.createTempDirectory("stave-cluster-tour");
        Thread cleaner = new Thread(() -> clean(root), "stave-tour-end");
        Runtime.getRuntime().addShutdownHook(cleaner);
        try (ProgressReporter progress = new ProgressReporter(terminal)) {
            return run(root, progress);
        } catch (ServiceException | IllegalStateException e) {
            throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()));
        } finally {
            clean(root);
            boolean unused = Runtime.getRuntime().removeShutdownHook(cleaner);
        }
    }

    private int run(Path root, ProgressReporter progress) throws IOException, InterruptedException {
        progress.step("three nodes start, and form a cluster");
        Path first = Files.createDirectory(root.resolve("node-1"));
        String word = ClusterBootstrap.create(first, "127.0.0.1:" + TourNode.freePort());
        nodes.add(TourNode.start(first, List.of()));
        for (int i = 2; i <= NODES; i++) {
            nodes.add(TourNode.start(root.resolve("node-" + i), List.of("--join", word)));
        }
        try (ClusterClient cluster = new ClusterClient(first);
                TourClients clients = new TourClients(nodes)) {
            await("the cluster did not start", () -> isHealthy(cluster));

            progress.step("eight clients write");
            clients.start();
            await("the clients could not write", () -> clients.acknowledged() >= WRITES);

            int leads = leader(cluster);
            progress.step("the leader is killed, and the clients keep writing");
            nodes.get(leads).kill();
            clients.mark();
            await("writes did not resume after the leader was killed", () -> clients.sinceMark() >= WRITES);

            progress.step("the killed node starts again, and catches up");
            nodes.set(leads, nodes.get(leads).restart());
            await("the killed node did not rejoin", () -> isHealthy(cluster));
            clients.stop();
            await("the nodes did not catch up", () -> isHealthy(cluster));

            progress.step("every acknowledged write is checked on each node");
            return compare(clients, leads);
        }
    }

    private int compare(TourClients clients, int killed) throws InterruptedException {
        TextTable table = new TextTable("NODE", "", ">ACKNOWLEDGED", ">FOUND", ">LOST");
        long lost = 0;
        for (int i = 0; i < nodes.size(); i++) {
            long found = clients.found(nodes.get(i));
            lost += clients.acknowledged() - found;
            table.row(
                    "node-" + (i + 1),
                    i == killed ? "led, killed, came back" : "",
                    Units.count(clients.acknowledged()),
                    Units.count(found),
                    Units.count(clients.acknowledged() - found));
        }
        table.lines(terminal.outStyle()).forEach(terminal.out()::println);
        terminal.out().println();
        terminal.out()
                .println("After the leader's death the next write was acknowledged in " + Units.duration(clients.gap())
                        + ".");
        if (lost > 0) {
            throw new CommandException(ExitCode.FAILED, "acknowledged writes are lost");
        }
        terminal.out().println("No acknowledged write is lost.");
        return ExitCode.OK;
    }

    private static boolean isHealthy(ClusterClient cluster) {
        try {
            List<MemberState> members = cluster.members();
            return members.size() == NODES
                    && members.stream().anyMatch(MemberState::leads)
                    && members.stream().allMatch(member -> member.answers() && member.behind() < WRITES / 10);
        } catch (ServiceException e) {
            return false; // the contacted node is not up yet
        }
    }

    private int leader(ClusterClient cluster) {
        String leader = cluster.members().stream()
                .filter(MemberState::leads)
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("no node leads"))
                .http();
        for (int i = 0; i < nodes.size(); i++) {
            if (leader.endsWith(":" + nodes.get(i).httpPort())) {
                return i;
            }
        }
        throw new IllegalStateException("unknown leader " + leader);
    }

    private void await(String otherwise, BooleanSupplier condition) throws InterruptedException {
        long deadline = System.nanoTime() + STEP_TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(otherwise + "; node logs:\n"
                        + String.join("\n", nodes.stream().map(TourNode::log).toList()));
            }
            Thread.sleep(POLL_INTERVAL_MILLIS);
        }
    }

    private void clean(Path root) {
        nodes.forEach(TourNode::kill);
        if (!Files.exists(root)) {
            return;
        }
        try (Stream<Path> all = Files.walk(root)) {
            for (Path one : all.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(one);
            }
        } catch (IOException | UncheckedIOException e) {
            terminal.err().println("stave: " + root + " could not be deleted: " + e.getMessage());
        }
    }
}
