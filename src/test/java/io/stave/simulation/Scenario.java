package io.stave.simulation;

import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Everything that determines a run. Its text is the seed, and after a colon the indexes of the steps, if some were
 * removed.
 */
record Scenario(long seed, Configuration configuration, Set<Operation> operations, List<Step> steps, boolean whole) {

    /** The other runs are drills, which are much shorter. */
    private static final int RUNS_PER_FULL_RUN = 12;

    /** This many consecutive seeds run every drill. */
    static final int CYCLE = Operation.DRILLS.size() * RUNS_PER_FULL_RUN / (RUNS_PER_FULL_RUN - 1) + 1;

    private static final int FOCUSED_OPERATIONS = 4;

    /** Some operations need configurations that exclude each other. */
    private static final int MAX_DRAWS = 200;

    /** A step draws its arguments from its own seed, so it stays valid whichever others are removed. */
    record Step(int index, Operation operation, long seed) {}

    static Scenario of(long seed) {
        Dice dice = new Dice(seed);
        if (Math.floorMod(seed, RUNS_PER_FULL_RUN) != 0) {
            return drill(seed, dice);
        }
        return dice.oneIn(2) ? swarm(seed, dice) : mixed(seed, dice);
    }

    private static Scenario drill(long seed, Dice dice) {
        Operation drill = Operation.DRILLS.get(place(seed));
        Set<Operation> operations = EnumSet.of(drill);
        return new Scenario(
                seed, suitable(operations, dice), operations, List.of(new Step(0, drill, dice.seed())), true);
    }

    /** Consecutive seeds go through the drills, so that a short campaign misses none. */
    private static long drillsBefore(long seed) {
        return seed - Math.floorDiv(seed, RUNS_PER_FULL_RUN);
    }

    private static int place(long seed) {
        return Math.floorMod(drillsBefore(seed), Operation.DRILLS.size());
    }

    /** Rises by one from each run of a drill to its next. */
    long turn() {
        Operation drill = Operation.DRILLS.get(place(seed));
        return Math.floorDiv(drillsBefore(seed), Operation.DRILLS.size()) * drill.weight
                + Collections.frequency(Operation.DRILLS.subList(0, place(seed)), drill);
    }

    boolean isDrill() {
        return operations.stream().allMatch(Operation::isDrill);
    }

    private static Configuration suitable(Set<Operation> operations, Dice dice) {
        return Stream.generate(() -> Configuration.draw(dice.split()))
                .limit(MAX_DRAWS)
                .filter(drawn -> operations.stream().allMatch(operation -> operation.suits(drawn)))
                .findFirst()
                .orElseGet(() -> Configuration.draw(dice.split()));
    }

    /**
     * A run of three to five kinds of operation, with a configuration that suits them. It repeats what a mixed run does
     * once or twice, and nothing else disturbs the states that this builds up.
     */
    private static Scenario swarm(long seed, Dice dice) {
        Set<Operation> operations = EnumSet.of(dice.among(Operation.SOURCES));
        for (int kinds = 3 + dice.below(3); operations.size() < kinds; ) {
            operations.add(dice.among(Operation.STEPS));
        }
        Configuration configuration = suitable(operations, dice);
        List<Operation> weighted = new ArrayList<>();
        operations.forEach(operation ->
                weighted.addAll(Collections.nCopies(Math.min(4, operation.weight) * dice.of(1, 3), operation)));
        List<Step> steps = new ArrayList<>();
        for (int length = dice.of(15, 40, 100); steps.size() < length; ) {
            steps.add(new Step(steps.size(), dice.among(weighted), dice.seed()));
        }
        return new Scenario(seed, configuration, operations, steps, true);
    }

    private static Scenario mixed(long seed, Dice dice) {
        Configuration configuration = Configuration.draw(dice.split());
        Set<Operation> operations = EnumSet.noneOf(Operation.class);
        List<Operation> weighted = new ArrayList<>();
        Dice choices = dice.split();
        for (Operation operation : Operation.STEPS) {
            if (choices.below(100) < operation.percentOfRuns) {
                operations.add(operation);
                weighted.addAll(Collections.nCopies(operation.weight * choices.of(1, 1, 1, 4), operation));
            }
        }
        // Most faults are where two features meet, so in half of the runs a few operations are far more frequent.
        int focusWeight = weighted.size() / FOCUSED_OPERATIONS;
        for (int i = choices.of(0, FOCUSED_OPERATIONS); i > 0; i--) {
            Operation operation = choices.among(Operation.STEPS);
            operations.add(operation);
            weighted.addAll(Collections.nCopies(Math.min(focusWeight, 16 * operation.weight), operation));
        }
        List<Operation> inspections =
                List.of(choices.among(Operation.INSPECTIONS), choices.among(Operation.INSPECTIONS));
        List<Step> steps = new ArrayList<>();
        Operation last = Operation.PUT;
        for (int length = dice.of(30, 80, 200); steps.size() < length; ) {
            boolean inspects = Operation.EVENTS.contains(last) && dice.oneIn(3);
            last = dice.among(inspects ? inspections : weighted);
            steps.add(new Step(steps.size(), last, dice.seed()));
            if (dice.oneIn(last == Operation.CHECKPOINT ? 4 : 40)) {
                repeat(steps, dice);
            }
        }
        return new Scenario(seed, configuration, operations, steps, true);
    }

    /** Repeats the last steps with other values, as a program does that retries its work or restarts from a backup. */
    private static void repeat(List<Step> steps, Dice dice) {
        List<Step> work = new ArrayList<>(steps.subList(Math.max(0, steps.size() - dice.upTo(8)), steps.size()));
        if (dice.oneIn(2)) {
            work.add(0, new Step(0, dice.of(Operation.REOPEN, Operation.FORK), dice.seed()));
        }
        for (int i = 0; i < 2; i++) {
            work.forEach(step -> steps.add(new Step(steps.size(), step.operation, step.seed)));
        }
    }

    static Scenario parse(String text) {
        if (!text.matches("-?\\d{1,18}(:(\\d{1,9}(,\\d{1,9})*+)?)?")) {
            throw new IllegalArgumentException("expected SEED or SEED:STEP,STEP, such as 12:2,11, got '" + text + "'");
        }
        String[] numbers = text.split("[:,]");
        Scenario whole = of(Long.parseLong(numbers[0]));
        return text.contains(":")
                ? whole.with(Stream.of(numbers)
                        .skip(1)
                        .map(Integer::valueOf)
                        .map(whole::step)
                        .toList())
                : whole;
    }

    private Step step(int index) {
        if (index >= steps.size()) {
            throw new IllegalArgumentException("seed " + seed + " has the steps 0 to " + (steps.size() - 1) + ", not "
                    + index + ". Is it from another commit?");
        }
        return steps.get(index);
    }

    Scenario with(List<Step> some) {
        return new Scenario(seed, configuration, operations, List.copyOf(some), false);
    }

    @Override
    public String toString() {
        return whole
                ? Long.toString(seed)
                : steps.stream().map(step -> "" + step.index).collect(Collectors.joining(",", seed + ":", ""));
    }
}
