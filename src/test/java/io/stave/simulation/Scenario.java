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

    private static final int FOCUSED_OPERATIONS = 4;

    /** A step draws its arguments from its own seed, so it stays valid whichever others are removed. */
    record Step(int index, Operation operation, long seed) {}

    static Scenario of(long seed) {
        Dice dice = new Dice(seed);
        Configuration configuration = Configuration.draw(dice.split());
        Set<Operation> operations = EnumSet.noneOf(Operation.class);
        List<Operation> weighted = new ArrayList<>();
        Dice choices = dice.split();
        for (Operation operation : Operation.values()) {
            if (choices.below(100) < operation.percentOfRuns) {
                operations.add(operation);
                weighted.addAll(Collections.nCopies(operation.weight * choices.of(1, 1, 1, 4), operation));
            }
        }
        // Most faults are where two features meet, so in half of the runs a few operations are far more frequent.
        int focusWeight = weighted.size() / FOCUSED_OPERATIONS;
        for (int i = choices.of(0, FOCUSED_OPERATIONS); i > 0; i--) {
            Operation operation = choices.of(Operation.values());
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
            throw new IllegalArgumentException("expected SEED or SEED:STEP,STEP, such as 7:2,11, got '" + text + "'");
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
