package io.stave.engine.enumeration;

import io.stave.engine.enumeration.NestedCrashMode.CheckedState;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Operation;
import io.stave.engine.io.Replay;
import io.stave.engine.io.SimulatedDirectory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Recovers and checks every distinct crash state at every point of a recording, in parallel.
 *
 * <p>For some or all states ({@link NestedCrashMode}), it also enumerates the crash states at every point of the
 * recovery itself.
 */
final class CrashEnumerator implements AutoCloseable {

    /** Crash points per task. */
    private static final int CHUNK = 4;

    private final int most;
    private final NestedCrashMode deeper;
    private final ExecutorService executor;
    private final CrashCounts counts = new CrashCounts();

    /**
     * Creates an enumerator with its own thread pool.
     *
     * @param most the number of evenly spaced points to try in each recording; up to twice as many may be tried
     * @param deeper which recoveries are crashed too
     */
    CrashEnumerator(int threads, int most, NestedCrashMode deeper) {
        this.most = most;
        this.deeper = deeper;
        executor = Executors.newFixedThreadPool(threads, body -> {
            Thread thread = new Thread(body, "crash-states");
            thread.setDaemon(true);
            return thread;
        });
    }

    /** Returns the totals so far. */
    CrashCounts counts() {
        return counts;
    }

    /**
     * Checks the crash states of a recording.
     *
     * @return the counts for this recording
     * @throws AssertionError with the {@link CrashCase}, at the first invalid state
     */
    CrashCounts enumerate(Recording recording) {
        OutcomeCache outcomes = new OutcomeCache();
        Set<StateFingerprint> recovered = ConcurrentHashMap.newKeySet();
        CrashCounts its = new CrashCounts();
        List<Future<?>> chunks = new ArrayList<>();
        for (int point = 0; point <= recording.end(); point += CHUNK) {
            int from = point;
            chunks.add(executor.submit(() -> enumerate(recording, from, outcomes, recovered, its)));
        }
        try {
            for (Future<?> chunk : chunks) {
                chunk.get();
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof Error error) {
                throw error;
            }
            throw new AssertionError(e.getCause());
        } catch (InterruptedException e) {
            throw new AssertionError(e);
        } finally {
            chunks.forEach(chunk -> chunk.cancel(false));
        }
        its.checked(outcomes.count());
        counts.add(its);
        return its;
    }

    private void enumerate(
            Recording recording, int from, OutcomeCache outcomes, Set<StateFingerprint> recovered, CrashCounts its) {
        Replay replay = recording.replay();
        for (int point = from; point <= Math.min(recording.end(), from + CHUNK - 1); point++) {
            int step = Math.max(1, recording.end() / most);
            if (point % step != recording.seed() % step) {
                continue;
            }
            replay.to(point);
            enumerate(recording, replay, outcomes, recovered, its);
        }
    }

    private void enumerate(
            Recording recording,
            Replay replay,
            OutcomeCache outcomes,
            Set<StateFingerprint> recovered,
            CrashCounts its) {
        int point = replay.point();
        long seed = recording.seed() * 1_000_003 + point;
        List<CrashState> states = StateSpace.at(replay.unsynced(), seed);
        Map<StateFingerprint, CheckedState> met = new LinkedHashMap<>();
        for (CrashState state : states) {
            checkOutcome(new CrashCase(recording, point, state), replay, outcomes, met);
        }
        its.point(1, states.size(), met.size());
        damage(new CrashCase(recording, point, CrashState.syncedOnly()), replay, seed, its);
        for (CheckedState chosen : deeper.chosen(met.values(), seed, recovered)) {
            crashInRecovery(new CrashCase(recording, point, chosen.state()), chosen.outcome(), outcomes, its);
        }
    }

    /** Corrupts synced bytes, which no crash does. */
    private static void damage(CrashCase crashCase, Replay replay, long seed, CrashCounts its) {
        SimulatedDirectory left = replay.afterCrash(CrashState.syncedOnly());
        for (SyncedByteCorruption damage : SyncedByteCorruption.to(left, seed)) {
            SimulatedDirectory damaged = damage.done(left);
            runCheck(crashCase.with(damage), () -> SyncedByteCorruption.checkOutcome(damaged, crashCase.now()));
            its.damage();
        }
    }

    /** Crashes at every point of one recovery. */
    private static void crashInRecovery(
            CrashCase crashCase, RecoveryOutcome expected, OutcomeCache outcomes, CrashCounts its) {
        Replay replay = crashCase.recovery();
        its.recovery();
        while (true) {
            int point = replay.point();
            List<Operation> unsynced = replay.unsynced();
            List<CrashState> states =
                    StateSpace.withoutBytes(unsynced, crashCase.recording().seed() + point);
            Map<StateFingerprint, CheckedState> met = new HashMap<>();
            for (CrashState state : states) {
                CrashCase there = crashCase.then(point, state);
                RecoveryOutcome outcome = checkOutcome(there, replay, outcomes, met);
                runCheck(there, () -> CrashCase.checkSame(expected, outcome));
            }
            its.point(2, states.size(), met.size());
            if (!replay.hasNext()) {
                return;
            }
            replay.step();
        }
    }

    private static RecoveryOutcome checkOutcome(
            CrashCase crashCase, Replay replay, OutcomeCache outcomes, Map<StateFingerprint, CheckedState> met) {
        CrashState state = crashCase.crashes().get(crashCase.depth() - 1).state();
        SimulatedDirectory left = replay.afterCrash(state);
        StateFingerprint content = StateFingerprint.of(left, crashCase.now());
        CheckedState before = met.get(content);
        if (before != null) {
            return before.outcome();
        }
        RecoveryOutcome[] outcome = new RecoveryOutcome[1];
        runCheck(crashCase, () -> {
            outcome[0] = outcomes.of(left, content);
            crashCase.recording().check(crashCase.point(), outcome[0]);
        });
        met.put(content, new CheckedState(content, state, outcome[0]));
        return outcome[0];
    }

    /** Runs a check and adds the crash case to any failure. */
    private static void runCheck(CrashCase crashCase, Runnable check) {
        try {
            check.run();
        } catch (RuntimeException | Error e) {
            throw new AssertionError("invalid crash state: " + e + "\n" + crashCase.describe(), e);
        }
    }

    @Override
    public void close() {
        executor.shutdownNow();
    }
}
