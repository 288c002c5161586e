package io.stave.engine.io;

import java.util.SplittableRandom;
import java.util.function.IntPredicate;

/** How much of one operation survives a crash. */
public final class Survival {

    /** The unit that a disk writes atomically. */
    public static final int SECTOR = 512;

    private enum Kind {
        DROPPED,
        WHOLE,
        FIRST,
        SECTORS,
        SECTORS_WITHIN,
        GARBAGE
    }

    private static final Survival DROPPED = new Survival(Kind.DROPPED, 0, s -> false);
    private static final Survival WHOLE = new Survival(Kind.WHOLE, 0, s -> true);

    private final Kind kind;
    private final long number;
    private final IntPredicate sectors;

    private Survival(Kind kind, long number, IntPredicate sectors) {
        this.kind = kind;
        this.number = number;
        this.sectors = sectors;
    }

    /** The operation is lost. */
    public static Survival dropped() {
        return DROPPED;
    }

    /** The operation survives entirely. */
    public static Survival whole() {
        return WHOLE;
    }

    /** Only the first bytes of a write survive, and it extends the file no further. Other operations are lost. */
    public static Survival first(int bytes) {
        return new Survival(Kind.FIRST, bytes, s -> true);
    }

    /**
     * A write's effect on the file length survives, but its bytes only in some sectors. The rest keep their old
     * content, or zeros where the file was shorter. Other operations survive entirely.
     *
     * @param sectors selects by sector number within the file
     */
    public static Survival sectors(IntPredicate sectors) {
        return new Survival(Kind.SECTORS, 0, sectors);
    }

    /**
     * Like {@link #sectors}, but the write does not extend the file: bytes beyond its end are lost.
     *
     * @param sectors selects by sector number within the file
     */
    public static Survival sectorsWithin(IntPredicate sectors) {
        return new Survival(Kind.SECTORS_WITHIN, 0, sectors);
    }

    /** Only a write's effect on the file length survives. Other operations survive entirely. */
    public static Survival lengthOnly() {
        return sectors(s -> false);
    }

    /** A write survives with its bytes replaced by random ones. Other operations survive entirely. */
    public static Survival garbage(long seed) {
        return garbage(seed, sector -> true);
    }

    /**
     * A write survives, but with random bytes in some sectors. Other operations survive entirely.
     *
     * @param sectors selects by sector number within the file
     */
    public static Survival garbage(long seed, IntPredicate sectors) {
        return new Survival(Kind.GARBAGE, seed, sectors);
    }

    /** Whether a directory operation survives; these are never torn. */
    boolean keepsName() {
        return kind != Kind.DROPPED && kind != Kind.FIRST;
    }

    /** Applies the surviving part of an operation to a file. */
    void apply(Operation operation, FileBytes target) {
        if (kind == Kind.DROPPED) {
            return;
        }
        switch (operation.kind()) {
            case WRITE -> write(operation, target);
            case EXTEND -> {
                if (kind != Kind.FIRST) {
                    target.extend(operation.length());
                }
            }
            case TRUNCATE -> {
                if (kind != Kind.FIRST) {
                    target.truncate(operation.length());
                }
            }
            default -> throw new IllegalArgumentException("not a data operation: " + operation);
        }
    }

    private void write(Operation operation, FileBytes target) {
        byte[] bytes = operation.bytes();
        int position = operation.position();
        switch (kind) {
            case WHOLE -> target.write(bytes, 0, bytes.length, position);
            case FIRST -> target.write(bytes, 0, (int) Math.min(number, bytes.length), position);
            case GARBAGE -> {
                byte[] garbage = new byte[bytes.length];
                new SplittableRandom(number ^ operation.index()).nextBytes(garbage);
                target.write(bytes, 0, bytes.length, position);
                writeSectors(garbage, position, target);
            }
            case SECTORS -> {
                target.extend(position + bytes.length);
                writeSectors(bytes, position, target);
            }
            case SECTORS_WITHIN -> writeSectors(bytes, position, target);
            case DROPPED -> {
                // Nothing survives.
            }
        }
    }

    private void writeSectors(byte[] bytes, int position, FileBytes target) {
        int end = Math.min(position + bytes.length, target.length());
        for (int at = position; at < end; ) {
            int sector = at / SECTOR;
            int next = Math.min(end, (sector + 1) * SECTOR);
            if (sectors.test(sector)) {
                target.write(bytes, at - position, next - at, at);
            }
            at = next;
        }
    }

    @Override
    public String toString() {
        return kind + (kind == Kind.FIRST || kind == Kind.GARBAGE ? "(" + number + ")" : "");
    }
}
