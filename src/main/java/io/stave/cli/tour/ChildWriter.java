package io.stave.cli.tour;

import io.stave.Stave;
import io.stave.cli.common.CommandException;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.cli.terminal.Units;
import java.io.BufferedOutputStream;
import java.io.BufferedReader;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Drives the child process of the crash-recovery demo: starts it, sends it writes, records its acknowledgements, and
 * kills it with SIGKILL once half of the changes are acknowledged. It keeps one change in flight per writer thread, so
 * the kill is likely, but not certain, to interrupt a write.
 */
final class ChildWriter {

    /** The exit code of a process killed by SIGKILL: 128 plus the signal number. */
    static final int KILLED = 128 + 9;

    /** Enough pipelined puts to keep every writer busy. */
    private static final int MAX_PUTS_IN_FLIGHT = 64;

    private static final int MAX_STDERR_LENGTH = 4000;

    private final Workspace workspace;
    private final TourPlan plan;
    private final AckLog log;
    private final ProgressReporter progress;
    private final Process process;
    private final BufferedReader acks;
    private final DataOutputStream requests;

    /**
     * The outcome of the child's run.
     *
     * @param putting the time taken to put all files
     * @param puts the number of files put
     * @param changes the number of changes acknowledged before the kill
     * @param inFlight the number of changes with an unknown outcome
     * @param exitCode the child's exit code
     */
    record KillResult(Duration putting, int puts, int changes, int inFlight, int exitCode) {}

    private ChildWriter(Workspace workspace, TourPlan plan, AckLog log, ProgressReporter progress) throws IOException {
        this.workspace = workspace;
        this.plan = plan;
        this.log = log;
        this.progress = progress;
        process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-cp",
                        System.getProperty("java.class.path"),
                        ChildMain.class.getName(),
                        workspace.store().toString(),
                        Long.toString(plan.segmentLength()))
                .redirectError(workspace.childStderr().toFile())
                .start();
        workspace.adopt(process.toHandle());
        acks = process.inputReader(StandardCharsets.US_ASCII);
        requests = new DataOutputStream(new BufferedOutputStream(process.getOutputStream()));
    }

    /** Starts a child process, lets it write, and kills it. */
    static KillResult writeAndKill(Workspace workspace, TourPlan plan, AckLog log, ProgressReporter progress)
            throws IOException {
        return new ChildWriter(workspace, plan, log, progress).run();
    }

    private KillResult run() throws IOException {
        int files = plan.files().size();
        progress.step("storing " + Units.counted(files, "file") + " from a child JVM");
        if (next().kind() != Ack.Kind.READY) {
            throw failure("it wrote before it was ready");
        }
        long begin = System.nanoTime();
        write(IntStream.range(0, files).mapToObj(plan::put).toList(), MAX_PUTS_IN_FLIGHT, files);
        Duration putting = Duration.ofNanos(System.nanoTime() - begin);
        progress.step("overwriting and deleting until the child JVM is killed");
        List<TourWrite> changes = plan.changes().stream().map(plan::change).toList();
        write(changes, ChildMain.WRITERS, changes.size() / 2);
        return kill(putting);
    }

    /** Sends writes, keeping up to {@code ahead} in flight, until {@code enough} are acknowledged. */
    private void write(List<TourWrite> writes, int ahead, int enough) throws IOException {
        Iterator<TourWrite> left = writes.iterator();
        for (int i = 0; i < ahead && left.hasNext(); i++) {
            send(left.next());
        }
        for (int done = 1; done <= enough; done++) {
            log.record(next());
            progress.at(done, writes.size());
            if (done < enough && left.hasNext()) {
                send(left.next());
            }
        }
    }

    private void send(TourWrite write) throws IOException {
        log.markInFlight(write.index());
        try {
            write.writeTo(requests);
            requests.flush();
        } catch (IOException e) {
            // The dead child's error output is more informative than a broken pipe.
            throw failure("cannot send it a write: " + e.getMessage());
        }
    }

    private Ack next() throws IOException {
        Ack ack = Ack.read(acks);
        workspace.checkRunning();
        if (ack == null) {
            throw failure("it exited unexpectedly");
        }
        if (ack.kind() == Ack.Kind.DELETE && ack.version() == Stave.NO_VERSION && log.last(ack.file()) != null) {
            throw failure("the store cannot find "
                    + plan.files().get(ack.file()).name() + ", though its put was acknowledged");
        }
        return ack;
    }

    private KillResult kill(Duration putting) throws IOException {
        // Use the handle: Process.destroyForcibly() would also close the pipe and discard unread acknowledgements.
        process.toHandle().destroyForcibly();
        for (Ack ack = Ack.read(acks); ack != null; ack = Ack.read(acks)) {
            log.record(ack);
        }
        int exitCode = process.onExit().join().exitValue();
        if (exitCode != KILLED) {
            throw failure("expected it to die of SIGKILL");
        }
        return new KillResult(putting, log.puts(), log.changes(), log.inFlight(), exitCode);
    }

    private CommandException failure(String what) throws IOException {
        workspace.checkRunning();
        process.toHandle().destroyForcibly();
        int exitCode = process.onExit().join().exitValue();
        boolean typed = exitCode == ExitCode.CORRUPTION || exitCode == ExitCode.LOCKED;
        String complaints = new String(Files.readAllBytes(workspace.childStderr()), StandardCharsets.UTF_8).strip();
        return new CommandException(
                typed ? exitCode : ExitCode.FAILED,
                "the writing child failed: " + what + "; exit code " + exitCode + (complaints.isEmpty() ? "" : "\n")
                        + complaints.substring(0, Math.min(complaints.length(), MAX_STDERR_LENGTH)));
    }
}
