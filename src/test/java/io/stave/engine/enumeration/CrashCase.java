package io.stave.engine.enumeration;

import static io.stave.engine.support.TestSettings.INLINE;

import io.stave.Stave;
import io.stave.StoreFullException;
import io.stave.engine.Engine;
import io.stave.engine.io.CrashState;
import io.stave.engine.io.Operation;
import io.stave.engine.io.Replay;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.TestClock;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One crash state at one point of a script, optionally followed by a second crash during recovery. Prints everything
 * needed to reproduce it.
 */
record CrashCase(
        Recording recording,
        List<CrashPoint> crashes,
        @Nullable SyncedByteCorruption damage) {

    private static final String THEN = " then ";
    private static final String WITH_DAMAGE = " with damage to ";

    /** A crash of the script at the given point. */
    CrashCase(Recording recording, int point, CrashState state) {
        this(recording, List.of(new CrashPoint(point, state)), null);
    }

    /** Parses the output of {@link #points} and {@link #states}. */
    static CrashCase parse(Recording recording, String points, String states) {
        String[] stateAndDamage = states.split(WITH_DAMAGE);
        String[] eachPoint = points.split(",");
        String[] eachState = stateAndDamage[0].split(THEN);
        if (eachPoint.length != eachState.length) {
            throw new IllegalArgumentException(
                    "expected one state per point, separated by '" + THEN + "': " + points + ": " + states);
        }
        List<CrashPoint> crashes = new ArrayList<>();
        for (int i = 0; i < eachPoint.length; i++) {
            crashes.add(new CrashPoint(Integer.parseInt(eachPoint[i].strip()), CrashState.parse(eachState[i])));
        }
        return new CrashCase(
                recording,
                List.copyOf(crashes),
                stateAndDamage.length > 1 ? SyncedByteCorruption.parse(stateAndDamage[1]) : null);
    }

    /** Returns the same crash with added corruption. */
    CrashCase with(SyncedByteCorruption added) {
        return new CrashCase(recording, crashes, added);
    }

    /** Adds a crash during the recovery from this one. */
    CrashCase then(int point, CrashState state) {
        List<CrashPoint> deeper = new ArrayList<>(crashes);
        deeper.add(new CrashPoint(point, state));
        return new CrashCase(recording, List.copyOf(deeper), null);
    }

    /** Returns the first crash alone. */
    private CrashCase first() {
        return new CrashCase(recording, crashes.subList(0, 1), null);
    }

    /** Returns 1 for a crash of the script, 2 for a crash during the recovery from it. */
    int depth() {
        return crashes.size();
    }

    /** Returns the point at which the script crashed. */
    int point() {
        return crashes.get(0).point();
    }

    /** Returns the clock's time at the crash. */
    long now() {
        return recording.stepAt(point()).now();
    }

    String points() {
        return String.join(
                ",", crashes.stream().map(crash -> "" + crash.point()).toList());
    }

    String states() {
        String all = String.join(
                THEN, crashes.stream().map(crash -> crash.state().toString()).toList());
        return damage == null ? all : all + WITH_DAMAGE + damage;
    }

    private CrashPoint last() {
        return crashes.get(crashes.size() - 1);
    }

    /** Returns a replay of the run that the last crash interrupted, positioned at the crash. */
    private Replay interrupted() {
        Replay replay;
        if (depth() == 1) {
            replay = recording.replay();
        } else {
            replay = new CrashCase(recording, crashes.subList(0, depth() - 1), null).recovery();
        }
        replay.to(last().point());
        return replay;
    }

    /** Returns the disk after the crash. */
    SimulatedDirectory left() {
        SimulatedDirectory left = interrupted().afterCrash(last().state());
        return damage == null ? left : damage.done(left);
    }

    /** Returns a replay of the recovery from this crash, from its first operation until the store is open. */
    Replay recovery() {
        SimulatedDirectory directory = left().keepHistory();
        try (Stave recovered = Engine.open(
                ScriptedStore.withoutBacklog(directory), ScriptedStore.OPTIONS.clock(new TestClock(now())), INLINE)) {
            assert recovered != null;
            return directory.replay();
        } catch (StoreFullException e) {
            return directory.replay(); // as far as it got
        }
    }

    /** Recovers and checks the result. The first crash must be checked before a crash during its recovery. */
    void checkOutcome() {
        if (damage != null) {
            SyncedByteCorruption.checkOutcome(left(), now());
            return;
        }
        RecoveryOutcome outcome = RecoveryChecker.checkOutcome(left(), now());
        recording.check(point(), outcome);
        if (depth() > 1) {
            checkSame(RecoveryChecker.checkOutcome(first().left(), now()), outcome);
        }
    }

    /** A crash during recovery must lead to the same state as the uninterrupted recovery (I10). */
    static void checkSame(RecoveryOutcome first, RecoveryOutcome deeper) {
        if (!first.contents().equals(deeper.contents())) {
            throw new AssertionError(
                    "after a crash in recovery:\nfound    " + deeper.contents() + "\nexpected " + first.contents());
        }
    }

    /** Returns the command that reproduces this case. */
    String command() {
        return "mvn test -Dtest=CrashStatesTest -Dstave.crash.workload=" + recording.workload() + " -Dstave.crash.seed="
                + recording.seed() + " -Dstave.crash.point=" + points() + " -Dstave.crash.state='" + states() + "'";
    }

    /** Describes the crash point, the step in progress, and the fate of each unsynced operation. */
    String describe() {
        StringBuilder text = new StringBuilder();
        text.append("workload ").append(recording.workload()).append(", seed ").append(recording.seed());
        text.append(", point ").append(points()).append(", state ").append(states());
        text.append("\nduring: ").append(recording.stepAt(point()).what());
        text.append(depth() == 1 ? "" : ", and in the recovery from that");
        Replay replay = interrupted();
        List<Operation> unsynced = replay.unsynced();
        for (int i = 0; i < unsynced.size(); i++) {
            Operation operation = unsynced.get(i);
            text.append("\n  ").append(operation).append(": ");
            text.append(last().state().of(operation, i, unsynced.size()));
        }
        text.append("\nbefore: ").append(replay.hasNext() ? replay.next() : "nothing more");
        return text.append("\nreplay: ").append(command()).toString();
    }
}
