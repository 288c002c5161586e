package io.stave.simulation;

import io.stave.BatchResult;
import io.stave.Durability;
import io.stave.StaveException;
import io.stave.Transaction;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One atomic call that may write, what it has read on the way, and how it has ended. */
final class Write {

    /** Reads that were made on top of the first {@code own} effects. */
    private record Read(Observation seen, int own) {}

    final String call;
    final Durability durability;
    final List<Effect> effects = new ArrayList<>();
    private final List<Read> reads = new ArrayList<>();

    private long firstReadMillis = Long.MAX_VALUE;

    /** The highest version that was acknowledged when it began. */
    long after;

    /** Its versions, or 0 if it has written nothing. */
    long first;

    long last;

    @Nullable
    StaveException failure;

    Write(String call, Durability durability) {
        this.call = call;
        this.durability = durability;
    }

    void read(Observation seen) {
        reads.add(new Read(seen, effects.size()));
    }

    /** Records what a condition has shown about the state before this write. */
    void condition(int key, long version, boolean held) {
        Observation seen = new Observation(call);
        seen.condition(key, version, held);
        reads.add(new Read(seen, 0));
    }

    /** Begins another attempt of a function. */
    void clear() {
        effects.clear();
        reads.clear();
    }

    /** Records that it has read before the step in which it writes. */
    void readsBeganAt(long millis) {
        firstReadMillis = millis;
    }

    void forgetReads() {
        reads.clear();
    }

    void wrote(long version) {
        first = version;
        last = version;
    }

    void wrote(BatchResult result) {
        if (result.count() > 0) {
            first = result.firstVersion();
            last = result.version(result.count() - 1);
        }
    }

    /** Checks that all reads are right in one state. */
    void checkReads(Value[] before, long fromMillis, long toMillis) {
        for (Read read : reads) {
            read.seen.check(Window.of(withOwn(before, read.own), Math.min(firstReadMillis, fromMillis), toMillis));
        }
    }

    boolean readsFit(Value[] before, long fromMillis, long toMillis) {
        return reads.stream()
                .allMatch(read -> read.seen.fits(Window.of(withOwn(before, read.own), fromMillis, toMillis)));
    }

    Value[] withOwn(Value[] before, int own) {
        long version = Transaction.UNCOMMITTED_VERSION;
        return own == 0 ? before : Effect.applyAll(effects.subList(0, own), before, version, version);
    }

    @Override
    public String toString() {
        String parts = effects.size() <= 8 ? effects.toString() : effects.subList(0, 8) + " and more";
        String result = failure != null ? failure.getClass().getSimpleName() : last == 0 ? "nothing" : "v" + last;
        return call + " " + parts + " " + durability + " -> " + result;
    }
}
