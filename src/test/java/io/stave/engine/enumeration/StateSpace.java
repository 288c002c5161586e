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

    /** The number of random states to add when all subsets are enumerated, and when they are not. */
    private static final int RANDOM_STATES_IF_EXHAUSTIVE = 6;

    private static final int RANDOM_STATES = 24;

    /** In records longer than this, only one interior byte in {@link #STEP} is a tear point. */
    private static final int LONG = 512;

    /** Even long records are torn at each of this many bytes at their start and end. */
    private static final int EDGE_BYTES = 40;

    private static final int STEP = 64;

    /** The units that are lost or kept atomically, in sectors: a sector and a page. */
    private static final int[] UNITS = {1, 4096 / Survival.SECTOR};

    private StateSpace() {}

    /** Returns the crash states at a point with these unsynced operations. */
    static List<CrashState> at(List<Operation> unsynced, long seed) {
        List<CrashState> states = new ArrayList<>(withoutBytes(unsynced, seed));
        Operation last = lastWrite(unsynced);
        if (last != null) {
            addBytes(last, seed, states);
        }
        return states;
    }

    /** As above, but tears writes only at sector boundaries. */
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

    /** Adds states for the file-aligned units of sectors that the write touched. */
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
