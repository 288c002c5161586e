package io.stave.engine.io;

import java.util.BitSet;
import java.util.function.IntFunction;

/**
 * Decides, for each unsynced operation, how much of it survives a crash. The string form contains everything needed to
 * reproduce the state.
 *
 * <p>Synced operations always survive. Directory operations are never torn: each one independently happened or did not.
 */
public interface CrashState {

    /**
     * Decides what survives of one operation.
     *
     * @param operation an unsynced operation
     * @param position its zero-based position among the unsynced operations, in log order
     * @param count the number of unsynced operations
     */
    Survival of(Operation operation, int position, int count);

    /** Keeps only what was synced. */
    static CrashState syncedOnly() {
        return named("syncedOnly", (op, position, count) -> Survival.dropped());
    }

    /** Keeps everything, as when a process dies but the OS keeps running. */
    static CrashState everything() {
        return named("everything", (op, position, count) -> Survival.whole());
    }

    /** Keeps all directory operations, but only synced file data. */
    static CrashState namesOnly() {
        return named("namesOnly", (op, position, count) -> op.kind().ofNames() ? Survival.whole() : Survival.dropped());
    }

    /** Keeps all file data, but only synced directory operations. */
    static CrashState bytesOnly() {
        return named("bytesOnly", (op, position, count) -> op.kind().ofBytes() ? Survival.whole() : Survival.dropped());
    }

    /** Of the unsynced operations, keeps only the last. */
    static CrashState lastOnly() {
        return named(
                "lastOnly", (op, position, count) -> position == count - 1 ? Survival.whole() : Survival.dropped());
    }

    /** Keeps the first n unsynced operations. */
    static CrashState prefix(int n) {
        return named("prefix " + n, (op, position, count) -> position < n ? Survival.whole() : Survival.dropped());
    }

    /** Keeps the unsynced operations at these positions. */
    static CrashState subset(BitSet positions) {
        BitSet kept = (BitSet) positions.clone();
        return named(
                "subset " + kept, (op, position, count) -> kept.get(position) ? Survival.whole() : Survival.dropped());
    }

    /** Keeps everything except the operation with this log index. */
    static CrashState without(int index) {
        return named(
                "without #" + index,
                (op, position, count) -> op.index() != index ? Survival.whole() : Survival.dropped());
    }

    /** Of the unsynced operations, keeps only the one with this log index. */
    static CrashState only(int index) {
        return named(
                "only #" + index, (op, position, count) -> op.index() == index ? Survival.whole() : Survival.dropped());
    }

    /** Keeps everything before an operation, and its first bytes. */
    static CrashState torn(int index, int bytes) {
        return upTo("torn #" + index + " at " + bytes, index, i -> Survival.first(bytes));
    }

    /**
     * Keeps everything before an operation, its length, and some of its sectors, numbered from the first it touches.
     */
    static CrashState sectors(int index, BitSet sectors) {
        BitSet kept = (BitSet) sectors.clone();
        return upTo(
                "sectors " + kept + " of #" + index,
                index,
                first -> Survival.sectors(sector -> kept.get(sector - first)));
    }

    /**
     * Keeps everything up to and including an operation, but with random bytes in some of its sectors, numbered from
     * the first it touches.
     */
    static CrashState garbage(int index, BitSet sectors, long seed) {
        BitSet spoilt = (BitSet) sectors.clone();
        return upTo(
                "garbage " + spoilt + " of #" + index + " seed " + seed,
                index,
                first -> Survival.garbage(seed, sector -> spoilt.get(sector - first)));
    }

    /** Keeps everything before an operation, and only its length, with zeros where it extended the file. */
    static CrashState lengthOnly(int index) {
        return upTo("lengthOnly #" + index, index, i -> Survival.lengthOnly());
    }

    /** Keeps everything before an operation, and replaces its bytes with random ones. */
    static CrashState garbage(int index, long seed) {
        return upTo("garbage #" + index + " seed " + seed, index, i -> Survival.garbage(seed));
    }

    /** Returns an arbitrary state determined by the seed. See {@link RandomCrashState}. */
    static CrashState random(long seed) {
        return new RandomCrashState(seed);
    }

    /** Returns the state with this printed name. */
    static CrashState parse(String name) {
        return CrashStateName.parse(name);
    }

    /** Gives a state a printable name. */
    static CrashState named(String name, CrashState choice) {
        return new CrashState() {
            @Override
            public Survival of(Operation operation, int position, int count) {
                return choice.of(operation, position, count);
            }

            @Override
            public String toString() {
                return name;
            }
        };
    }

    /**
     * Keeps everything before an operation; what survives of it depends on the number of the first sector it touches.
     */
    private static CrashState upTo(String name, int index, IntFunction<Survival> last) {
        return named(name, (op, position, count) -> {
            if (op.index() == index) {
                return last.apply(op.position() / Survival.SECTOR);
            }
            return op.index() < index ? Survival.whole() : Survival.dropped();
        });
    }
}
