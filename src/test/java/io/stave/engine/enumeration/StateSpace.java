package io.stave.engine.enumeration;

import io.stave.engine.io.CrashState;
import io.stave.engine.io.CrashStates;
import io.stave.engine.io.Operation;
import io.stave.engine.io.Survival;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * The crash states that are tried at one point.
 *
 * <ul>
 *   <li>Those of {@link CrashStates}: none or all of the unsynced operations, and every subset for up to
 *       {@link CrashStates#EXHAUSTIVE} operations. Beyond that: every prefix, each operation alone, all but each one,
 *       directory entries without data, data without directory entries, and random subsets. Also each write torn at
 *       each sector, reduced to its length, or replaced by garbage.
 *   <li>For the last write, with all earlier ones kept: a tear at every byte of its last record (for long records, at
 *       every byte near both ends and at some in between), and each sector and each page as the only one lost, kept or
 *       garbled.
 *   <li>Random states from {@link CrashState#random}.
 * </ul>
 */
final class StateSpace {

    /** So many random states are drawn where every subset is tried, and so many where not. */
    private static final int RANDOM_STATES_IF_EXHAUSTIVE = 6;

    private static final int RANDOM_STATES = 24;

    /** Of records longer than this, bytes inside are sampled: one in {@link #STEP}. */
    private static final int LONG = 512;

    /** What is torn at every byte of long records too: so much of the beginning and of the end. */
    private static final int EDGE_BYTES = 40;

    private static final int STEP = 64;

    /** How much is lost or left as a whole: sectors, and pages of so many sectors. */
    private static final int[] UNITS = {1, 4096 / Survival.SECTOR};

    private StateSpace() {}

    /** The states at a point where these operations were not forced. */
    static List<CrashState> at(List<Operation> unsynced, long seed) {
        List<CrashState> states = new ArrayList<>(withoutBytes(unsynced, seed));
        Operation last = lastWrite(unsynced);
        if (last != null) {
            addBytes(last, seed, states);
        }
        return states;
    }

    /** The same, but torn at sectors only. */
    static List<CrashState> withoutBytes(List<Operation> unsynced, long seed) {
        int random = unsynced.size() <= CrashStates.EXHAUSTIVE ? RANDOM_STATES_IF_EXHAUSTIVE : RANDOM_STATES;
        List<CrashState> states = CrashStates.of(unsynced, random, seed);
        Operation last = lastWrite(unsynced);
        if (last != null) {
            for (int unit : UNITS) {
                addUnits(last, unit, seed, states);
            }
        }
        return states;
    }

    private static void addBytes(Operation write, long seed, List<CrashState> states) {
        int begin = LastRecord.begins(write);
        int end = write.length();
        SplittableRandom random = new SplittableRandom(seed ^ write.index());
        for (int bytes = begin; bytes < end; ) {
            states.add(CrashState.torn(write.index(), bytes));
            boolean inside = end - begin > LONG && bytes >= begin + EDGE_BYTES && bytes < end - EDGE_BYTES;
            bytes += inside ? 1 + random.nextInt(2 * STEP - 1) : 1;
        }
    }

    private static @Nullable Operation lastWrite(List<Operation> unsynced) {
        for (int i = unsynced.size() - 1; i >= 0; i--) {
            if (unsynced.get(i).kind() == Operation.Kind.WRITE) {
                return unsynced.get(i);
            }
        }
        return null;
    }

    /** Units of sectors, as they lie in the file, that the write has touched. */
    private static void addUnits(Operation write, int unit, long seed, List<CrashState> states) {
        int first = write.position() / Survival.SECTOR;
        int sectors = (write.position() + write.length() - 1) / Survival.SECTOR - first + 1;
        for (int from = 0; from < sectors; from += unit - (first + from) % unit) {
            BitSet one = new BitSet();
            one.set(from, Math.min(sectors, from + unit - (first + from) % unit));
            if (one.cardinality() == sectors) {
                return; // the whole write
            }
            BitSet others = new BitSet();
            others.set(0, sectors);
            others.andNot(one);
            states.add(CrashState.sectors(write.index(), one));
            states.add(CrashState.sectors(write.index(), others));
            states.add(CrashState.garbage(write.index(), one, seed));
        }
    }
}
