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
import java.time.Duration;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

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

    /** Long enough to measure CPU time, which the operating system counts in steps of 10 ms or more. */
    private static final int WATCHDOG_MILLIS = 500;

    /** Added to the timeout while the store opens, which is mostly class loading. */
    private static final Duration OPEN_TIMEOUT = Duration.ofSeconds(10);

    private final Application application;
    private final WorkloadJournal journal;

    /** Whether the store is open. The timeout starts anew then, so that it does not include the kit's own startup. */
    private volatile boolean opened;

    private WorkloadMain(Application application, WorkloadJournal journal) {
        this.application = application;
        this.journal = journal;
    }

    /**
     * Arguments: the directory, the {@link Mode}, the phase in which to arm the rules, the parent's process id, the id
     * of the targeted {@link CallSite} with the hit on it, which is 0 if there is no target, and the {@link CrashState}
     * up to which the run is recorded, or "-".
     */
    public static void main(String[] arguments) throws IOException, ClassNotFoundException {
        Path directory = Path.of(arguments[0]);
        StoreScope.install(Application.store(directory));
        WorkloadMain child = new WorkloadMain(Application.read(directory), WorkloadJournal.append(directory));
        PrintStream output = new PrintStream(new CappedOutput(System.out), true, UTF_8);
        System.setOut(output);
        System.setErr(output);
        Runtime.getRuntime().addShutdownHook(new Thread(child::exiting));
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> child.threw(e));
        new Thread(() -> child.watch(Long.parseLong(arguments[3])), "crash-test-watchdog").start();
        try {
            WriteTracer.Target target =
                    new WriteTracer.Target(Integer.parseInt(arguments[4]), Integer.parseInt(arguments[5]));
            Recorder recorder = arguments[6].equals("-")
                    ? null
                    : Recorder.install(directory, child.journal, CrashState.decode(arguments[6]));
            child.run(directory, Mode.valueOf(arguments[1]), Rule.Phase.valueOf(arguments[2]), target, recorder);
            if (recorder != null) {
                recorder.save();
            }
        } catch (Throwable e) {
            child.threw(e);
        }
        child.halt(Event.FINISHED, "");
    }

    private void run(
            Path directory, Mode mode, Rule.Phase armed, WriteTracer.Target target, @Nullable Recorder recorder)
            throws Exception {
        arm(armed == Rule.Phase.CREATE || armed == Rule.Phase.RECOVERY);
        try (Stave store = application.open(directory)) {
            opened = true;
            if (mode == Mode.REOPEN) {
                return;
            }
            // A merge waits for earlier writes and fsyncs them, which would hide what a targeted fault looks for.
            WriteTracer tracer = WriteTracer.install(store, journal, target, mode == Mode.RUN && target.hit() == 0);
            arm(armed == Rule.Phase.WORKLOAD);
            application.workload().run(store, operation -> {
                CallSite site = CallSite.current(CallSite.Call.DONE);
                tracer.done(site, operation);
                if (recorder != null) {
                    recorder.done(site, operation);
                }
                tracer.mergeIfDue();
            });
            tracer.mergeIfDue();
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
        Watchdog watchdog = new Watchdog(application.timeout().plus(OPEN_TIMEOUT), sample());
        boolean restarted = false;
        String verdict = null;
        while (verdict == null) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(WATCHDOG_MILLIS));
            if (opened && !restarted) {
                restarted = true;
                watchdog = new Watchdog(application.timeout(), sample());
            } else {
                verdict = isChildOf(parent) ? watchdog.check(sample()) : "the test's JVM has exited";
            }
        }
        StringBuilder stacks = new StringBuilder(verdict);
        Thread.getAllStackTraces().forEach((thread, frames) -> {
            if (!thread.isDaemon() && !thread.equals(Thread.currentThread())) {
                stacks.append("\nthread ").append(thread.getName());
                Arrays.stream(frames).forEach(frame -> stacks.append("\n\tat ").append(frame));
            }
        });
        halt(Event.TIMED_OUT, stacks.toString());
    }

    private static boolean isChildOf(long parent) {
        return ProcessHandle.current()
                .parent()
                .filter(process -> process.pid() == parent)
                .isPresent();
    }

    private Watchdog.Sample sample() {
        Duration cpu = ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
        return new Watchdog.Sample(System.nanoTime(), cpu.toNanos(), journal.events());
    }

    private void halt(Event event, String text) {
        try {
            journal.add(event, text);
        } finally {
            Runtime.getRuntime().halt(0);
        }
    }
}
