package io.stave.crashtest;

import io.stave.Stave;
import io.stave.crashtest.WorkloadJournal.Event;
import io.stave.crashtest.WorkloadMain.Mode;
import io.stave.crashtest.runner.Fault;
import io.stave.crashtest.runner.Jvm;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.Runner;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.regex.Matcher;

/** Runs an application's workload under one fault, and then its check. */
final class WorkloadRunner extends Runner {

    /** The child enforces the timeout itself. This is for one that hangs before it can. */
    private static final Duration STARTUP_TIMEOUT = Duration.ofMinutes(1);

    private static final int MAX_OUTPUT_LINES = 40;

    private final Campaign campaign;
    private final String instrumentation;
    private final int hits;
    private long acknowledged;

    /**
     * Creates a runner.
     *
     * @param instrumentation script text to load in addition to the fault
     * @param hits how often the workload is known to reach the fault; 0 to go by the rule's settings
     */
    WorkloadRunner(Campaign campaign, Fault fault, Scratch scratch, String instrumentation, int hits) {
        super(fault, scratch, campaign.seed());
        this.campaign = campaign;
        this.instrumentation = instrumentation;
        this.hits = hits;
    }

    @Override
    protected String script() {
        return instrumentation + super.script();
    }

    /** Avoids the last hits, whose number depends on the timing of background threads. */
    @Override
    protected int hit(Rule rule) {
        return hits == 0 ? super.hit(rule) : 1 + random.nextInt(Math.max(1, hits * 3 / 4));
    }

    @Override
    protected Jvm start(List<String> agent) throws IOException, InterruptedException {
        Application application = campaign.application();
        if (fault.phase() != Rule.Phase.RECOVERY) {
            return application.start(scratch.path(), agent, Mode.RUN, fault.phase());
        }
        // This child never closes the store, so its rules are never armed.
        try (Jvm crashing = application.start(scratch.path(), agent, Mode.ABANDON, Rule.Phase.CLOSE)) {
            drive(crashing);
        }
        return application.start(scratch.path(), agent, Mode.REOPEN, fault.phase());
    }

    @Override
    protected void drive(Jvm child) throws IOException, InterruptedException {
        Duration timeout = campaign.application().timeout();
        int exit = child.join(timeout.plus(STARTUP_TIMEOUT));
        acknowledged = events(Event.WROTE).size();
        boolean injected = fault.targets().stream().anyMatch(rule -> hasFired(child, rule));
        List<String> hung = events(Event.HUNG);
        if (!hung.isEmpty()) {
            throw new AssertionError("the workload hangs: it did not finish within " + timeout.toMillis() + " ms"
                    + hung.get(0) + '\n' + lastWrite());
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
            problems.add("the child JVM exited with " + exit + " before the workload had finished:"
                    + String.join("", events(Event.EXITED)) + '\n' + lastOutput(child));
        }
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
        if (problems.isEmpty()) {
            List<String> done = events(Event.DONE);
            try (Stave store = campaign.application().open(scratch.path())) {
                try {
                    campaign.check().run(store, done);
                } catch (InterruptedException e) {
                    throw e;
                } catch (Exception | AssertionError e) {
                    problems.add("the check failed: " + stackTrace(e));
                }
            }
        }
        if (!problems.isEmpty()) {
            problems.add(lastWrite());
        }
    }

    private String lastWrite() throws IOException {
        Matcher kill = Faults.AFTER_WRITE.matcher(fault.name());
        if (kill.matches() && !fired.isEmpty()) {
            return "killed after the write" + events(Event.WROTE).get(Integer.parseInt(kill.group(1)) - 1);
        }
        List<String> begun = events(Event.WRITING);
        return begun.isEmpty() ? "no write had begun" : "the last write began" + begun.get(begun.size() - 1);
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
