package io.stave.server.cluster.simulation;

import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;

/**
 * The timed events of one simulation run.
 *
 * @param latencyMillis the network latency between nodes
 */
record Schedule(long seed, int nodes, int latencyMillis, List<Step> steps) {

    /** The duration of the workload and of fault injection. */
    private static final int MILLIS = 20_000;

    private static final int REQUESTS = 200;
    private static final int MAX_FAULTS = 14;
    private static final int SNAPSHOTS = 20;

    /** The number of requests in flight during each fault, since that is when bugs show. */
    private static final int REQUESTS_PER_FAULT = 5;

    private static final int FAULT_WINDOW_MILLIS = 4;

    /** The event types, which affect one node or all of them. */
    enum Kind {
        REQUEST,
        KILL,
        POWER_CUT,
        POWER_CUT_OF_ALL,
        PAUSE,
        CUT_OFF,
        CUT_IN_TWO,
        CUT_ONE_WAY,
        SLOW_NETWORK,
        SLOW_DISK,
        FAILING_DISK,
        FULL_DISK,
        EMPTY_DISK,
        CLOCK_JUMP,
        CLOCKS_JUMP,
        SNAPSHOT,
        ELECTION,
        SPLIT,
        CLEANING,
        FLUSH
    }

    private static final Set<Kind> HARMLESS = EnumSet.of(Kind.REQUEST, Kind.SNAPSHOT, Kind.CLEANING, Kind.CLOCK_JUMP);

    /**
     * A scheduled event.
     *
     * @param seed the source of all its randomness, so that it is independent of earlier steps
     */
    record Step(int millis, Kind kind, long seed) {
        @Override
        public String toString() {
            return kind + " at " + millis;
        }
    }

    static Schedule of(long seed) {
        Random random = new Random(seed);
        List<Step> steps = new ArrayList<>();
        for (int i = 0; i < REQUESTS; i++) {
            steps.add(new Step(1_500 + random.nextInt(MILLIS), Kind.REQUEST, random.nextLong()));
        }
        List<Kind> kinds = new ArrayList<>(List.of(Kind.values()));
        kinds.removeAll(List.of(Kind.REQUEST, Kind.FLUSH));
        if (random.nextBoolean()) { // With fewer event types, they coincide more often.
            Collections.shuffle(kinds, random);
            kinds = kinds.subList(0, 4);
        }
        if (random.nextBoolean()) {
            steps.add(new Step(random.nextInt(MILLIS), Kind.SPLIT, random.nextLong()));
        }
        for (int i = random.nextInt(MAX_FAULTS); i > 0; i--) {
            add(kinds.get(random.nextInt(kinds.size())), random, steps);
        }
        if (seed % 4 == 1) { // Just before another event, so that faults and splits interrupt some.
            Random more = new Random(-seed);
            for (Step step : List.copyOf(steps)) {
                if (step.kind() != Kind.REQUEST && more.nextInt(3) == 0) {
                    steps.add(new Step(Math.max(0, step.millis() - more.nextInt(50)), Kind.FLUSH, more.nextLong()));
                }
            }
        }
        if (seed % 3 == 0) { // Keep logs short, as under heavy load, so that even a brief outage requires a snapshot.
            Random more = new Random(~seed);
            for (int i = 0; i < SNAPSHOTS; i++) {
                add(Kind.SNAPSHOT, more, steps);
            }
        }
        steps.sort((one, other) -> Integer.compare(one.millis, other.millis));
        return new Schedule(
                seed, random.nextInt(4) == 0 ? 5 : 3, random.nextInt(5) == 0 ? random.nextInt(60) : 0, steps);
    }

    private static void add(Kind kind, Random random, List<Step> steps) {
        int millis = FAULT_WINDOW_MILLIS + random.nextInt(MILLIS);
        for (int request = 0; request < REQUESTS_PER_FAULT; request++) {
            int before = random.nextInt(FAULT_WINDOW_MILLIS);
            steps.add(new Step(millis - before, Kind.REQUEST, random.nextLong()));
        }
        steps.add(new Step(millis, kind, random.nextLong()));
    }

    /** Whether no event can delay expiry. */
    boolean isCalm() {
        return latencyMillis == 0 && steps.stream().allMatch(step -> HARMLESS.contains(step.kind));
    }

    /** Whether no event slows down writes. */
    boolean isQuick() {
        return latencyMillis == 0
                && steps.stream().noneMatch(step -> step.kind == Kind.SLOW_NETWORK || step.kind == Kind.SLOW_DISK);
    }

    Schedule with(List<Step> fewer) {
        return new Schedule(seed, nodes, latencyMillis, fewer);
    }
}
