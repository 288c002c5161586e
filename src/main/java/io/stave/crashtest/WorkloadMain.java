package io.stave.crashtest;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.stave.Stave;
import io.stave.StaveException;
import io.stave.crashtest.WorkloadJournal.Event;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.Runner;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The child JVM of a {@link CrashTest}. It halts when the workload ends, the timeout expires or the parent dies. */
final class WorkloadMain {

    enum Mode {
        /** Runs the workload and closes the store. */
        RUN,
        /** Runs the workload and halts, which leaves a store to recover. */
        ABANDON,
        /** Only opens and closes the store. */
        REOPEN
    }

    private static final int WATCHDOG_MILLIS = 100;

    private final Application application;
    private final WorkloadJournal journal;

    private WorkloadMain(Application application, WorkloadJournal journal) {
        this.application = application;
        this.journal = journal;
    }

    /** Arguments: the directory, the {@link Mode}, the phase in which to arm the rules, and the parent's process id. */
    public static void main(String[] arguments) throws IOException, ClassNotFoundException {
        Path directory = Path.of(arguments[0]);
        WorkloadMain child = new WorkloadMain(Application.read(directory), WorkloadJournal.append(directory));
        PrintStream output = new PrintStream(new CappedOutput(System.out), true, UTF_8);
        System.setOut(output);
        System.setErr(output);
        Runtime.getRuntime().addShutdownHook(new Thread(child::exiting));
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> child.threw(e));
        new Thread(() -> child.watch(Long.parseLong(arguments[3])), "crash-test-watchdog").start();
        try {
            child.run(directory, Mode.valueOf(arguments[1]), Rule.Phase.valueOf(arguments[2]));
        } catch (Throwable e) {
            child.threw(e);
        }
        child.halt(Event.FINISHED, "");
    }

    private void run(Path directory, Mode mode, Rule.Phase armed) throws Exception {
        arm(armed == Rule.Phase.CREATE || armed == Rule.Phase.RECOVERY);
        try (Stave store = application.open(directory)) {
            if (mode == Mode.REOPEN) {
                return;
            }
            WriteTracer.install(store, journal, mode == Mode.RUN);
            arm(armed == Rule.Phase.WORKLOAD);
            application.workload().run(store, operation -> journal.add(Event.DONE, operation));
            if (mode == Mode.ABANDON) {
                halt(Event.FINISHED, "");
            }

            arm(armed == Rule.Phase.CLOSE);
        }
    }

    private static void arm(boolean now) {
        if (now) {
            System.setProperty(Rule.ARMED, "true");
        }
    }

    private void threw(Throwable e) {
        boolean fromStore =
                Stream.iterate(e, Objects::nonNull, Throwable::getCause).anyMatch(StaveException.class::isInstance);
        journal.add(fromStore ? Event.STORE_THREW : Event.THREW, Runner.stackTrace(e));
    }

    private void exiting() {
        journal.add(
                Event.EXITED,
                Thread.getAllStackTraces().values().stream()
                        .flatMap(frames -> Arrays.stream(frames)
                                .map(frame -> "\n\tat " + frame)
                                .dropWhile(frame -> !frame.contains("java.lang.System.exit("))
                                .limit(2))
                        .collect(Collectors.joining()));
    }

    /** Polls, because a thread that blocks on standard input would delay every halt by 300 ms. */
    private void watch(long parent) {
        long deadline = System.nanoTime() + application.timeout().toNanos();
        while (System.nanoTime() - deadline < 0
                && ProcessHandle.current()
                        .parent()
                        .filter(process -> process.pid() == parent)
                        .isPresent()) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(WATCHDOG_MILLIS));
        }
        StringBuilder stacks = new StringBuilder();
        Thread.getAllStackTraces().forEach((thread, frames) -> {
            if (!thread.isDaemon() && !thread.equals(Thread.currentThread())) {
                stacks.append("\nthread ").append(thread.getName());
                Arrays.stream(frames).forEach(frame -> stacks.append("\n\tat ").append(frame));
            }
        });
        halt(Event.HUNG, stacks.toString());
    }

    private void halt(Event event, String text) {
        try {
            journal.add(event, text);
        } finally {
            Runtime.getRuntime().halt(0);
        }
    }
}
