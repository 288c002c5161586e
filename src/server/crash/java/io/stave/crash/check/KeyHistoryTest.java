package io.stave.crash.check;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crash.check.KeyHistory.Kind;
import io.stave.crash.check.KeyHistory.Operation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that the single-key checker accepts correct histories and detects each kind of bug. */
@Tag("long")
class KeyHistoryTest {

    private static final int HISTORIES = 100;
    private static final int OPERATIONS = 300;

    /** A cluster bug that affects one operation in twenty. */
    private enum Bug {
        STALE_READ,
        LOST_ACKNOWLEDGED_WRITE,
        CAS_IGNORES_MISMATCH,
        UPDATE_OF_ABSENT_KEY,
        CAS_REJECTED_DESPITE_MATCH,
        INDETERMINATE_WRITE_APPLIED_LATE,
        INCREMENT_APPLIED_TWICE,
        COUNTER_DECREASES,
        REJECTED_WRITE_APPLIED;

        /** An unacknowledged write may explain the result of a condition. */
        boolean isAboutConditions() {
            return this == UPDATE_OF_ABSENT_KEY || this == CAS_REJECTED_DESPITE_MATCH;
        }
    }

    private static final List<Kind> WRITES = List.of(Kind.REPLACE, Kind.CHANGE, Kind.MISMATCH, Kind.WRITE, Kind.WRITE);

    private record Planned(Kind kind, long start, long effect, long end, boolean unknownSince) {}

    /**
     * Each operation takes effect at some point between its start and end. One in ten has no response or an unknown
     * outcome.
     */
    private static KeyHistory run(long seed, boolean counts, @Nullable Bug bug) {
        SplittableRandom random = new SplittableRandom(seed);
        List<Planned> plan = new ArrayList<>();
        for (int i = 0; i < OPERATIONS; i++) {
            long start = random.nextInt(1, 10 * OPERATIONS);
            long end = start + random.nextInt(2, 80);
            boolean completed = random.nextInt(10) > 0 || bug != null && bug.isAboutConditions();
            boolean unknownSince = !completed && random.nextBoolean();
            boolean late = !completed && (!unknownSince || bug == Bug.INDETERMINATE_WRITE_APPLIED_LATE);
            long effect = random.nextLong(start, late ? end + 1_000 : end);
            Kind other = counts ? Kind.ADD : WRITES.get(random.nextInt(WRITES.size()));
            Kind kind = random.nextBoolean() ? Kind.READ : other;
            plan.add(new Planned(kind, start, effect, completed || unknownSince ? end : -1, unknownSince));
        }
        plan.sort(Comparator.comparingLong(Planned::effect));
        KeyHistory history = new KeyHistory("key");
        long state = KeyHistory.ABSENT;
        long before = KeyHistory.ABSENT;
        long ids = 0;
        for (Planned planned : plan) {
            boolean strikes = bug != null && random.nextInt(20) == 0;
            Kind kind = planned.kind;
            if (kind == Kind.CHANGE && state == KeyHistory.ABSENT && bug != Bug.UPDATE_OF_ABSENT_KEY
                    || kind == Kind.MISMATCH && state == before) {
                kind = Kind.READ; // no write or mismatch is possible here, so it only observes the key
            }
            long expected = kind == Kind.MISMATCH ? before : state;
            long value = kind.writes() ? ++ids : state;
            if (kind == Kind.ADD) {
                value = state
                        + (strikes && bug == Bug.INCREMENT_APPLIED_TWICE
                                ? 2
                                : strikes && bug == Bug.COUNTER_DECREASES ? 0 : 1);
            } else if (kind.writes() && kind != Kind.REPLACE && random.nextInt(8) == 0) {
                value = KeyHistory.ABSENT;
            }
            if (kind == Kind.READ && strikes && bug == Bug.STALE_READ) {
                value = before;
            } else if (kind == Kind.REPLACE && strikes && bug == Bug.CAS_IGNORES_MISMATCH) {
                expected = before;
            } else if (kind == Kind.MISMATCH && bug == Bug.CAS_REJECTED_DESPITE_MATCH) {
                expected = state;
            }
            boolean forgotten = strikes && bug == Bug.LOST_ACKNOWLEDGED_WRITE;
            if (kind.writes() && !forgotten) {
                before = state;
                state = value;
            }
            boolean refused = strikes && bug == Bug.REJECTED_WRITE_APPLIED;
            boolean isKnown = planned.end >= 0 && !planned.unknownSince;
            if (!refused && (isKnown || kind.writes())) {
                Operation done = new Operation(
                        kind,
                        expected,
                        value,
                        planned.start,
                        isKnown ? planned.end : KeyHistory.NEVER,
                        "client",
                        false);
                history.add(planned.unknownSince ? done.unknownSince(planned.end) : done);
            }
        }
        long end = 100L * OPERATIONS;
        history.add(new Operation(Kind.READ, 0, state, end, end + 1, "client", true));
        return history;
    }

    @Test
    void checkerAcceptsCorrectHistories() {
        for (int seed = 0; seed < HISTORIES; seed++) {
            assertEquals(List.of(), run(seed, seed % 2 == 0, null).violations(), "seed " + seed);
        }
    }

    @ParameterizedTest
    @EnumSource
    void checkerDetectsEachInjectedBug(Bug bug) {
        boolean counts = bug == Bug.INCREMENT_APPLIED_TWICE || bug == Bug.COUNTER_DECREASES;
        int detected = 0;
        for (int seed = 0; seed < HISTORIES; seed++) {
            detected += run(seed, counts, bug).violations().isEmpty() ? 0 : 1;
        }
        // Some injected bugs have no effect that a client can observe.
        assertTrue(detected > HISTORIES / 2, detected + " of " + HISTORIES);
    }

    @Test
    void checkerClassifiesLostWritesAndStaleReads() {
        KeyHistory history = new KeyHistory("key");
        history.add(new Operation(Kind.WRITE, 0, 1, 0, 10, "a", false));
        history.add(new Operation(Kind.WRITE, 0, 2, 20, 30, "b", false));
        history.add(new Operation(Kind.READ, 0, 1, 40, 50, "c", true));
        assertTrue(history.violations().get(0).startsWith(KeyHistory.LOST), history.violations()::toString);
        history.settle();
        assertEquals(List.of(), history.violations());
        history.add(new Operation(Kind.WRITE, 0, 3, 70, 80, "a", false));
        history.add(new Operation(Kind.READ, 0, 1, 90, 95, "c", false));
        assertTrue(history.violations().get(0).startsWith(KeyHistory.STALE), history.violations()::toString);
    }

    /** Clients move on to other keys while histories are checked, but some still have requests in flight. */
    @Test
    void checkerAcceptsOperationsInFlightWhenHistoryIsTruncated() {
        KeyHistory history = new KeyHistory("key");
        Operation write = new Operation(Kind.WRITE, 0, 2, 35, KeyHistory.NEVER, "b", false);
        Operation replace = new Operation(Kind.REPLACE, 1, 3, 36, KeyHistory.NEVER, "c", false);
        history.add(new Operation(Kind.WRITE, 0, 1, 0, 10, "a", false));
        history.add(write);
        history.add(replace);
        history.add(new Operation(Kind.READ, 0, 2, 40, 50, "d", true));
        assertEquals(List.of(), history.violations());
        history.settle();
        history.end(write, new Operation(Kind.WRITE, 0, 2, 35, 60, "b", false));
        history.end(replace, new Operation(Kind.REPLACE, 1, 3, 36, 70, "c", false));
        history.add(new Operation(Kind.READ, 0, 1, 20, 80, "e", false));
        history.add(new Operation(Kind.READ, 0, 2, 90, 95, "d", true));
        assertEquals(List.of(), history.violations());
    }

    private static KeyHistory of(Operation... operations) {
        KeyHistory history = new KeyHistory("key");
        List.of(operations).forEach(history::add);
        return history;
    }

    private static Operation operation(Kind kind, long value, long start, long end) {
        return new Operation(kind, 0, value, start, end, "client", false);
    }

    @Test
    void checkerRejectsLocalReadsStalerThanTheReportedLag() {
        Operation first = operation(Kind.WRITE, 1, 0, 10);
        Operation second = operation(Kind.WRITE, 2, 20, 30);
        assertEquals(
                List.of(),
                of(first, second, operation(Kind.OLD_READ, 1, 25, 60)).violations());
        assertEquals(
                1,
                of(first, second, operation(Kind.OLD_READ, 1, 35, 60))
                        .violations()
                        .size());
        assertEquals(
                1,
                of(first, second, operation(Kind.OLD_READ, 3, 5, 60))
                        .violations()
                        .size());
    }

    @Test
    void checkerRequiresIndeterminateWriteToPersistOnceRead() {
        Operation write = operation(Kind.WRITE, 2, 20, KeyHistory.NEVER);
        Operation add = operation(Kind.ADD, 0, 20, KeyHistory.NEVER);
        for (long value : new long[] {1, 0}) {
            Operation first = operation(value == 1 ? Kind.WRITE : Kind.READ, value, 0, 10);
            Operation indeterminate = value == 1 ? write : add;
            Operation next = operation(Kind.READ, value, 40, 50);
            Operation before = operation(Kind.READ, value, 52, 55);
            Operation after = operation(Kind.READ, value + 1, 60, 70);
            assertEquals(
                    List.of(), of(first, indeterminate, next, before, after).violations());
            assertEquals(
                    List.of(),
                    of(first, indeterminate.unknownSince(53), next, before, after)
                            .violations());
            assertEquals(
                    1,
                    of(first, indeterminate.unknownSince(30), next, before, after)
                            .violations()
                            .size());
        }
    }

    @Test
    void checkerIgnoresConditionsAfterAnIndeterminateWrite() {
        Operation change = operation(Kind.CHANGE, 2, 20, 30);
        Operation mismatch = operation(Kind.MISMATCH, 0, 20, 30);
        for (Operation conditional : List.of(change, mismatch)) {
            assertEquals(1, of(conditional).violations().size());
            assertEquals(
                    List.of(),
                    of(operation(Kind.WRITE, 1, 0, KeyHistory.NEVER), conditional)
                            .violations());
            assertEquals(
                    1,
                    of(operation(Kind.WRITE, 1, 40, KeyHistory.NEVER), conditional)
                            .violations()
                            .size());
        }
    }
}
