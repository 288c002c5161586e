package io.stave.crashtest;

import io.stave.Stave;
import io.stave.crashtest.WorkloadJournal.Event;
import io.stave.crashtest.WorkloadMain.Mode;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.Runner;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** Runs an application's workload under one fault, and then its check. */
final class WorkloadRunner extends Runner {

    /** The child enforces the timeout itself. This is for one that hangs before it can. */
    private static final Duration STARTUP_TIMEOUT = Duration.ofMinutes(1);

    private static final int MAX_OUTPUT_LINES = 40;

    private final Campaign campaign;
    private final Trial trial;
    private final List<String> jvmOptions;
    private long acknowledged;
    private boolean exitedEarly;

    WorkloadRunner(Campaign campaign, Trial trial, Scratch scratch, List<String> jvmOptions) {
        super(trial.fault(), scratch, campaign.seed());
        this.campaign = campaign;
        this.trial = trial;
        this.jvmOptions = jvmOptions;
    }

    Path directory() {
        return scratch.path();
    }

    /** Whether the child ended before the workload, and not by its fault. */
    boolean exitedEarly() {
        return exitedEarly;
    }

    Trial trial() {
        return trial;
    }

    @Override
    protected String script() {
        return campaign.faults().instrumentation(trial) + super.script();
    }

    @Override
    protected int hit(Rule rule) {
        if (trial.site() != null) {
            return 1; // the tracer counts the calls, and lets only the target reach the rule
        }
        return trial.hit() == 0 ? super.hit(rule) : trial.hit();
    }

    @Override
    protected Jvm start(List<String> agentOptions) throws IOException, InterruptedException {
        List<String> agent =
                Stream.concat(agentOptions.stream(), jvmOptions.stream()).toList();
        Application application = campaign.application();
        if (fault.phase() != Rule.Phase.RECOVERY) {
            return application.start(scratch.path(), agent, Mode.RUN, fault.phase(), trial);
        }
        // This child never closes the store, so its rules are never armed.
        try (Jvm crashing = application.start(scratch.path(), agent, Mode.ABANDON, Rule.Phase.CLOSE, trial)) {
            drive(crashing);
        }
        return application.start(scratch.path(), agent, Mode.REOPEN, fault.phase(), trial);
    }

    @Override
    protected void drive(Jvm child) throws IOException, InterruptedException {
        Duration timeout = campaign.application().timeout();
        int exit = child.join(timeout.multipliedBy(2 * Watchdog.MAX_TIMEOUTS).plus(STARTUP_TIMEOUT));
        acknowledged = events(Event.WROTE).size();
        boolean injected = fault.targets().stream().anyMatch(rule -> hasFired(child, rule));
        List<String> timedOut = events(Event.TIMED_OUT);
        if (!timedOut.isEmpty()) {
            throw new AssertionError(timedOut.get(0) + '\n' + blame(injected));
        }
        if (injected && needsJdkRules() && fault.companions().stream().noneMatch(rule -> hasFired(child, rule))) {
            throw new AssertionError(
                    "the fault was reached but not injected: Byteman did not transform the classes of JDK "
                            + Runtime.version() + "; use a newer Byteman or an older JDK");
        }
        boolean storeMayThrow = injected && fault.is(Rule.Kind.FAILURE);
        if (!storeMayThrow) {
            reportThrown(Event.STORE_THREW);
        }
        if (!storeMayThrow || !campaign.faults().custom().containsAll(fault.targets())) {
            reportThrown(Event.THREW);
        }
        boolean killed = injected && fault.is(Rule.Kind.KILL);
        if (!killed && (exit != 0 || events(Event.FINISHED).isEmpty())) {
            exitedEarly = true;
            problems.add("the child JVM exited with " + exit + " before the workload had finished:"
                    + String.join("", events(Event.EXITED)) + '\n' + lastOutput(child));
        }
    }

    /** Whether the child ran as intended, so that its store can be checked. */
    boolean ranAsIntended() {
        return problems.isEmpty();
    }

    /** The companions of the built-in rules fail calls inside the JDK. Windows does its I/O in other classes. */
    private boolean needsJdkRules() {
        return !fault.companions().isEmpty()
                && campaign.faults().builtIn().containsAll(fault.rules())
                && !System.getProperty("os.name", "").startsWith("Windows");
    }

    private static String lastOutput(Jvm child) {
        List<String> lines = child.lines("").stream()
                .filter(line -> !line.isEmpty() && !line.startsWith(Rule.HIT) && !line.startsWith(Rule.FIRED))
                .toList();
        return String.join("\n", lines.subList(Math.max(0, lines.size() - MAX_OUTPUT_LINES), lines.size()))
                .indent(2)
                .stripTrailing();
    }

    private void reportThrown(Event event) throws IOException {
        events(event).stream().findFirst().ifPresent(trace -> problems.add("the workload threw " + trace));
    }

    @Override
    protected void verify() throws IOException, InterruptedException {
        CallSite site = trial.site();
        if (problems.isEmpty() && site != null && fired.isEmpty() && trial.retry() == null && !wasReached(site)) {
            problems.add("the fault was never injected, because no further run reached the call" + site.frames()
                    + "\nmake the workload take the same path in every run, or select other faults with only(...)");
            return;
        }
        if (problems.isEmpty()) {
            if (trial.cutsPower() && !fired.isEmpty()) {
                PowerCut.discardUnsynced(Application.store(scratch.path()), events(Event.SYNCED));
            }
            List<String> done = events(Event.DONE);
            try (Stave store = campaign.application().open(scratch.path())) {
                campaign.check(store, done).ifPresent(problems::add);
            }
        }
        if (!problems.isEmpty()) {
            problems.add(blame(!fired.isEmpty()));
        }
    }

    /** A checkpoint may end before its fault, for example because the store is closed. */
    private boolean wasReached(CallSite site) throws IOException {
        return site.call() == CallSite.Call.CHECKPOINT
                && events(Event.CHECKPOINTING).stream()
                        .anyMatch(frames -> new CallSite(site.call(), frames)
                                .fromAnyCaller()
                                .equals(site));
    }

    private String blame(boolean injected) throws IOException {
        return Blame.describe(trial, injected, events(Event.WRITING), events(Event.FAILED));
    }

    @Override
    protected long acknowledged() {
        return acknowledged;
    }

    List<String> events(Event event) throws IOException {
        return WorkloadJournal.read(scratch.path(), event);
    }

    void deleteFiles() throws IOException {
        scratch.delete();
    }
}
