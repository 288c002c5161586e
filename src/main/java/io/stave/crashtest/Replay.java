package io.stave.crashtest;

import com.google.errorprone.annotations.FormatMethod;
import io.stave.Stave;
import io.stave.crashtest.RebuiltStores.Failure;
import io.stave.crashtest.runner.Fault;
import io.stave.crashtest.runner.Outcome;
import io.stave.crashtest.runner.Rule;
import io.stave.crashtest.runner.Scratch;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Checks the crash states of a recorded run, up to the first that fails.
 *
 * <p>Files outside the store are not rebuilt, so a check that reads them can fail in a state that no crash leaves. Each
 * failure is therefore tried with a real kill, and dismissed only if that reaches the same state and passes. A kill
 * takes seconds, so once the budget is used up, a failure that looks like a dismissed one is reported as undecided.
 */
final class Replay {

    static final String NAME = "replay";

    /** More states than this are sampled. */
    private static final int MAX_STATES = 5000;

    /** The duration of a sample, in budgets. */
    private static final int SAMPLE_BUDGETS = 4;

    /** The replay's row in the report, and its remark for the first line. */
    record Result(Outcome outcome, String coverage) {}

    /** Why the replay has failed, and the selector that repeats it. */
    private record Verdict(String selector, List<String> problems) {}

    private static final Verdict PASSED = new Verdict(NAME, List.of());

    private final Campaign campaign;
    private final Recording recording;
    private final RecordedFiles files;
    private final Selection selection;
    private final Duration budget;
    private final long start = System.nanoTime();

    private final Set<String> dismissedKinds = new HashSet<>();
    private int checked;
    private int dismissed;
    private int undecided;

    /** Reads the recording in the baseline's directory. */
    Replay(Campaign campaign, Path baseline, Selection selection, Duration budget) throws IOException {
        this.campaign = campaign;
        this.recording = Recording.read(baseline);
        this.files = RecordedFiles.in(baseline);
        this.selection = selection;
        this.budget = budget;
    }

    Result run() throws IOException, InterruptedException {
        if (recording.writes().isEmpty()) {
            throw new AssertionError("the workload's writes were not recorded; use the kit in the library's version");
        }
        List<CrashState> all = recording.states(campaign.faults().cutsPower());
        List<CrashState> states = new ArrayList<>(selection.select(all));
        int required = selection.isExplicit() || all.size() <= MAX_STATES ? states.size() : orderAsSample(states);
        try (RebuiltStores stores = new RebuiltStores(campaign, recording, files, states)) {
            while (checked < required || (checked < states.size() && hasTimeLeft(SAMPLE_BUDGETS))) {
                CrashState state = states.get(checked++);
                Optional<Failure> failure = stores.checkNext();
                Optional<Verdict> verdict = failure.isEmpty() ? Optional.empty() : investigate(state, failure.get());
                if (verdict.isPresent()) {
                    String coverage = format("failed after %,d of %,d crash states", checked, all.size());
                    return new Result(outcome(state.name(), verdict.get()), coverage);
                }
            }
        }
        return new Result(outcome(NAME, PASSED), coverage(all.size()));
    }

    /** Shuffles the states and moves one of each call site to the front. Returns the number of those. */
    private int orderAsSample(List<CrashState> states) {
        Collections.shuffle(states, new Random(campaign.seed()));
        Set<String> seen = new HashSet<>();
        List<CrashState> first = new ArrayList<>();
        List<CrashState> rest = new ArrayList<>();
        states.forEach(state -> (seen.add(recording.blame(state)) ? first : rest).add(state));
        states.clear();
        states.addAll(first);
        states.addAll(rest);
        return first.size();
    }

    private boolean hasTimeLeft(int budgets) {
        return Duration.ofNanos((System.nanoTime() - start) / budgets).compareTo(budget) < 0;
    }

    /** Returns nothing if the replay may continue. */
    private Optional<Verdict> investigate(CrashState state, Failure failure) throws IOException, InterruptedException {
        String kind = recording.blame(state) + frames(failure.problem());
        Optional<Verdict> verdict = Optional.empty();
        if (dismissedKinds.contains(kind) && !selection.isExplicit() && !hasTimeLeft(1)) {
            undecided++;
        } else {
            verdict = kill(state, failure);
            dismissedKinds.add(kind);
            dismissed++;
        }
        if (verdict.isEmpty()) {
            failure.scratch().delete();
        }
        return verdict;
    }

    /** Where an exception was thrown, without its message, which differs from state to state. */
    private static String frames(String trace) {
        return trace.lines().filter(line -> line.startsWith("\tat ")).collect(Collectors.joining());
    }

    /** Runs the workload again and kills it in the state that has failed. Returns nothing if that clears the state. */
    private Optional<Verdict> kill(CrashState state, Failure failure) throws IOException, InterruptedException {
        WorkloadRunner child = campaign.inject(Trial.recordedUntil(state));
        if (!child.ranAsIntended()) {
            return Optional.of(unconfirmed(
                    state,
                    failure,
                    "it did not run as the first one did: "
                            + String.join("\n", child.outcome().problems())));
        }
        Recording killed = Recording.read(child.directory());
        CrashState reached = killed.reached(state);
        boolean same = killed.contents(reached) == recording.contents(state)
                && killed.done(reached).equals(recording.done(state));
        Path store = Application.store(child.directory());
        if (reached.powerCut() && !killed.writes().isEmpty()) {
            Scratch.deleteAll(store);
            RecordedFiles.in(child.directory()).rebuild(killed, reached, store);
        }
        Optional<String> problem;
        try (Stave reopened = campaign.application().open(child.directory())) {
            problem = campaign.check(reopened, killed.done(reached));
        }
        if (problem.isPresent()) {
            failure.scratch().delete();
            return Optional.of(new Verdict(
                    same ? state.name() : NAME, // another run may fail in another state
                    List.of(
                            problem.get(),
                            same ? recording.blame(state) : killed.blame(reached), // the kill hides the next write
                            "found by the replay, and confirmed by a real kill",
                            "store, journals, rules.btm and child.log are in " + child.directory())));
        }
        child.deleteFiles();
        if (same) {
            return Optional.empty();
        }
        return Optional.of(unconfirmed(
                state,
                failure,
                "it passed, but reached other store contents or another list of operations, as it may with threads,"
                        + " clocks or random ids"));
    }

    private Verdict unconfirmed(CrashState state, Failure failure, String reason) {
        return new Verdict(
                NAME,
                List.of(
                        failure.problem(),
                        recording.blame(state),
                        "UNCONFIRMED by a run with a real kill: " + reason,
                        "a replay does not restore files outside the store: if the check reads such files, turn it off"
                                + " with replay(false); otherwise the failure is real",
                        "the replayed store is in "
                                + Application.store(failure.scratch().path())));
    }

    private String coverage(int states) {
        int decided = checked - undecided;
        String text = decided == states
                ? format("all %,d crash states checked", states)
                : format("a SAMPLE of %,d of %,d crash states checked", decided, states);
        if (dismissed > 0) {
            text += format(", of which %,d failed in the replay but passed after a real kill", dismissed);
        }
        if (undecided > 0) {
            text += format("; the time budget left %,d similar failures UNDECIDED", undecided);
        }
        return text;
    }

    @FormatMethod
    private static String format(String format, Object... arguments) {
        return String.format(Locale.ROOT, format, arguments);
    }

    /** The report has a row for each rule, so the replay poses as one. */
    private Outcome outcome(String name, Verdict verdict) {
        List<Rule.Setting> labels = List.of(
                new Rule.Setting("where", selection.replaysAll() ? "every write" : "selected states"),
                new Rule.Setting("fault", campaign.faults().cutsPower() ? "kill, power cut" : "kill"));
        Rule row = new Rule(Path.of(NAME), verdict.selector(), labels, "", "TRUE", "killJVM()");
        return new Outcome(
                new Fault(name, List.of(row), List.of()),
                Set.of(row),
                recording.writes().size(),
                OptionalLong.empty(),
                verdict.problems());
    }
}
