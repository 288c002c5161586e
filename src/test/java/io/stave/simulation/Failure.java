package io.stave.simulation;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A run that has failed. */
record Failure(Scenario scenario, Simulation.Result result) {

    private static final int MAX_RUNS = 400;
    private static final int MAX_LINES = 200;

    /** Returns null if the scenario passes. */
    static @Nullable Failure of(Scenario scenario) {
        Simulation.Result result = Simulation.run(scenario);
        return result.failure() == null ? null : new Failure(scenario, result);
    }

    /** What failures with one cause have in common: the start of the message, without its numbers and details. */
    String kind() {
        String words = result.failure()
                .toString()
                .replaceAll("(?s)(\\n|\\[|==>).*", "")
                .replaceAll("\\w*\\d\\w*", "N");
        return words.substring(0, Math.min(words.length(), 110));
    }

    /** Returns a short run that fails in the same way. */
    Failure shrink() {
        Scenario smallest = shrink(scenario, candidate -> {
            Failure other = of(candidate);
            return other != null && other.kind().equals(kind());
        });
        return Objects.requireNonNullElse(of(smallest), this);
    }

    /** Removes ever shorter ranges of steps, as long as the rest fails. */
    static Scenario shrink(Scenario scenario, Predicate<Scenario> fails) {
        Scenario smallest = scenario;
        int runs = 0;
        for (int before = Integer.MAX_VALUE; smallest.steps().size() < before; ) {
            before = smallest.steps().size();
            for (int length = Math.max(1, before / 2); length > 0; length /= 2) {
                for (int end = smallest.steps().size(); end > 0 && runs++ < MAX_RUNS; end -= length) {
                    List<Scenario.Step> steps = new ArrayList<>(smallest.steps());
                    steps.subList(Math.max(0, end - length), end).clear();
                    smallest = fails.test(scenario.with(steps)) ? scenario.with(steps) : smallest;
                }
            }
        }
        return smallest;
    }

    /** The lines of a drill that have led to the failure. They show the faults, which its log may lack. */
    private String place() {
        return Stream.iterate(result.failure(), Objects::nonNull, Throwable::getCause)
                .flatMap(cause -> Stream.of(cause.getStackTrace()))
                .filter(frame -> String.valueOf(frame.getFileName()).matches("(.*Drill|Operator)[.]java"))
                .filter(frame -> !frame.getMethodName().matches("run|lambda[$]run[$].*"))
                .map(frame -> "\nIn " + frame.getMethodName() + " (" + frame.getFileName() + ":" + frame.getLineNumber()
                        + ")")
                .distinct()
                .collect(Collectors.joining());
    }

    AssertionError toError() {
        List<String> log = result.log();
        return new AssertionError(
                result.failure() + place()
                        + "\nRepeat with: mvn verify -Dcampaign=StoreSimulationReplay -Dstave.simulation="
                        + scenario + "\n" + scenario.configuration() + "\n"
                        + (log.size() > MAX_LINES
                                ? "(the last " + MAX_LINES + " lines; that command prints all)\n"
                                : "")
                        + String.join("\n", log.subList(Math.max(0, log.size() - MAX_LINES), log.size())),
                result.failure());
    }
}
