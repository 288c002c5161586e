package io.stave.crash.check;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.crash.check.Call.Kind;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that the linearizability checker accepts correct histories and detects each kind of bug. */
@Tag("long")
class LinearizabilityTest {

    private static final int HISTORIES = 200;
    private static final int CALLS = 400;
    private static final int KEYS = 3;

    /** Half of the calls are made before a crash at this time, and half after it. */
    private static final long CRASH = 10_000;

    private static final int MAX_DURATION = 120;

    /** A store bug to inject. */
    private enum Bug {
        STALE_READ,
        READ_OF_UNWRITTEN_VALUE,
        LOST_ACKNOWLEDGED_WRITE,
        ACKNOWLEDGED_WRITE_LOST_IN_CRASH,
        OBSERVED_WRITE_LOST_IN_CRASH,
        DELETED_KEY_RESURRECTED,
        READ_MISSES_EXISTING_KEY,
        DUPLICATE_VERSION,
        DECREASING_VERSION,
        WRITE_APPLIED_DESPITE_FAILED_CONDITION,
        WRITE_REJECTED_DESPITE_MET_CONDITION,
        IN_FLIGHT_WRITE_APPLIED_AFTER_CRASH
    }

    /** A key's version and value. */
    private record Cell(long version, long value) {
        static final Cell ABSENT = new Cell(0, 0);
    }

    /**
     * A store that is correct except for one bug, which affects one call in twenty. Each call takes effect at its own
     * point in time.
     */
    private static final class Store {
        private final SplittableRandom random;
        private final @Nullable Bug bug;
        private final Map<Integer, Cell> cells = new HashMap<>();
        private final Map<Integer, Cell> before = new HashMap<>();
        private final List<Call> history = new ArrayList<>();
        private final List<Call> late = new ArrayList<>();
        private long version = 1_000_000;
        private boolean crashed;

        Store(long seed, @Nullable Bug bug) {
            this.random = new SplittableRandom(seed);
            this.bug = bug;
        }

        private boolean strikes(Bug which) {
            return bug == which && random.nextInt(20) == 0;
        }

        List<Call> run() {
            record Planned(Call call, long effect) {}
            List<Planned> plan = new ArrayList<>();
            for (int i = 0; i < CALLS; i++) {
                boolean first = i < CALLS / 2;
                boolean last = first && random.nextInt(10) == 0;
                long start =
                        last ? CRASH - 1 - random.nextInt(MAX_DURATION) : random.nextLong(CRASH) + (first ? 0 : CRASH);
                long end = start + 1 + random.nextInt(MAX_DURATION);
                boolean completed = !first || end < CRASH;
                Kind kind = Kind.values()[random.nextInt(Kind.values().length)];
                Call call =
                        new Call(kind, random.nextInt(KEYS), i + 1, 0, start, completed ? end : CRASH, completed, 0, 0);
                plan.add(new Planned(call, random.nextLong(start, end)));
            }
            plan.sort(Comparator.comparingLong(Planned::effect));
            for (Planned planned : plan) {
                if (!crashed && planned.call.start() >= CRASH) {
                    crash();
                }
                if (planned.call.completed() || planned.effect < CRASH) {
                    take(planned.call);
                } else {
                    history.add(planned.call);
                }
            }
            return history;
        }

        private void crash() {
            crashed = true;
            if (bug == Bug.ACKNOWLEDGED_WRITE_LOST_IN_CRASH || bug == Bug.OBSERVED_WRITE_LOST_IN_CRASH) {
                cells.putAll(before);
            }
        }

        private void take(Call asked) {
            Cell now = cells.getOrDefault(asked.key(), Cell.ABSENT);
            long expected = random.nextInt(3) == 0 ? version : now.version;
            Call call = new Call(
                    asked.kind(),
                    asked.key(),
                    asked.id(),
                    asked.kind().conditional() ? expected : 0,
                    asked.start(),
                    asked.end(),
                    asked.completed(),
                    0,
                    0);
            switch (call.kind()) {
                case GET -> get(call, now);
                case PUT -> write(call, now);
                case DELETE -> {
                    if (now.version == 0) {
                        response(call, 0, 0);
                    } else {
                        write(call, now);
                    }
                }
                case SET_IF, DELETE_IF -> {
                    boolean met = expected == now.version && (now.version != 0 || call.kind() == Kind.SET_IF);
                    if (met
                            ? strikes(Bug.WRITE_REJECTED_DESPITE_MET_CONDITION)
                            : !strikes(Bug.WRITE_APPLIED_DESPITE_FAILED_CONDITION)) {
                        if (expected != 0 || call.kind() == Kind.SET_IF) {
                            response(call, 0, 0);
                        }
                    } else {
                        write(call, now);
                    }
                }
            }
        }

        private void get(Call call, Cell now) {
            Cell old = before.getOrDefault(call.key(), Cell.ABSENT);
            if (strikes(Bug.STALE_READ)) {
                response(call, old.version, old.value);
            } else if (strikes(Bug.READ_OF_UNWRITTEN_VALUE)) {
                response(call, version + 1000, 4711);
            } else if (strikes(Bug.READ_MISSES_EXISTING_KEY)) {
                response(call, 0, 0);
            } else {
                response(call, now.version, now.value);
            }
        }

        private void write(Call call, Cell now) {
            if (bug == Bug.IN_FLIGHT_WRITE_APPLIED_AFTER_CRASH && !call.completed()) {
                late.add(call);
                history.add(call);
                return;
            }
            long given = ++version;
            if (strikes(Bug.DUPLICATE_VERSION)) {
                given = version - 1;
            } else if (strikes(Bug.DECREASING_VERSION)) {
                given = version - 500_000;
            }
            Cell next = call.kind().deletes() ? Cell.ABSENT : new Cell(given, call.id());
            boolean lost = strikes(Bug.LOST_ACKNOWLEDGED_WRITE)
                    || (call.kind().deletes() && strikes(Bug.DELETED_KEY_RESURRECTED));
            if (!lost) {
                before.put(call.key(), now);
                cells.put(call.key(), next);
            }
            response(call, given, 0);
            if (crashed && !late.isEmpty() && random.nextInt(4) == 0) {
                Call applied = late.remove(0);
                if (!applied.kind().deletes()) {
                    cells.put(applied.key(), new Cell(++version, applied.id()));
                }
            }
        }

        private void response(Call call, long given, long value) {
            history.add(call.completed() ? call.response(call.end(), given, value) : call);
        }
    }

    @Test
    void checkerAcceptsLinearizableHistories() {
        for (long seed = 0; seed < HISTORIES; seed++) {
            List<Call> history = new Store(seed, null).run();
            assertEquals(List.of(), Linearizability.violations(history), "seed " + seed);
        }
    }

    @ParameterizedTest
    @EnumSource
    void checkerDetectsEachInjectedBug(Bug bug) {
        int detected = 0;
        for (long seed = 0; seed < HISTORIES; seed++) {
            detected += Linearizability.violations(new Store(seed, bug).run()).isEmpty() ? 0 : 1;
        }
        // A bug may go unobserved, especially in the few calls that a crash interrupts.
        assertTrue(detected > HISTORIES / 4, detected + " of " + HISTORIES + " histories");
    }
}
