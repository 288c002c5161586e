package io.stave.simulation;

import io.stave.SegmentStats;
import io.stave.StoreFullException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A small disk for a {@link SideStore}, which drills fill up. Hard links on it hold the space of deleted files. */
final class SmallVolume {

    static final int BYTES = 512 << 10;
    static final int SEGMENT_LENGTH = 16 << 10;
    static final int FILLER_LENGTH = 2_000;

    /** Enough for the drills' own keys and the fillers. */
    static final int KEYS = 400;

    /** Lower keys are left to the drill. */
    static final int FIRST_FILLER = 100;

    /** No put fits into this. */
    private static final int REMAINDER = 90;

    final int bytes;

    private final Simulation run;
    private final SideStore side;
    private final Map<String, Integer> links = new HashMap<>();
    private long held;
    private int nextFiller = FIRST_FILLER;

    SmallVolume(Simulation run, SideStore side) {
        this(run, side, BYTES);
    }

    SmallVolume(Simulation run, SideStore side, int bytes) {
        this.bytes = bytes;
        this.run = run;
        this.side = side;
        side.files.capacity(bytes);
        side.options = side.options.segmentLength(SEGMENT_LENGTH).blobThreshold(BYTES);
        side.atOpen = process -> process.volume = this;
    }

    // ---- hard links

    /** Does what a checkpoint on the same disk would. */
    void linkAll() {
        side.seal();
        run.log("link all segments");
        side.stats().segments().stream()
                .filter(segment -> segment.state() == SegmentStats.State.SEALED)
                .forEach(segment -> links.put(segment.fileName(), (int) segment.length()));
        run.idle(Duration.ofSeconds(2)); // until the store counts them again
    }

    void unlinkAll() {
        run.log("remove the links");
        links.clear();
        held = 0;
        side.files.capacity(bytes);
    }

    boolean isLinked(String name) {
        return links.containsKey(name);
    }

    void deleted(String name) {
        if (isLinked(name)) {
            held += links.remove(name);
            side.files.capacity(bytes - held);
        }
    }

    // ---- filling

    /** The bytes that puts may use. */
    long spare() {
        return side.store().health().disk().spareBytes();
    }

    long liveBytes() {
        return side.stats().space().liveBytes();
    }

    /** Puts new keys until about this many bytes are spare. */
    void fillUntil(long spare) {
        run.log("fill the disk until " + spare + " bytes are spare");
        while (spare() > spare + FILLER_LENGTH + REMAINDER) {
            refusal(() -> side.put(nextFiller++, FILLER_LENGTH)); // background work may just have taken the room
        }
    }

    /** Leaves no room for any put, even once the background work is done. */
    void fill() {
        do {
            fillUntil(0);
            long spare = spare();
            if (spare > REMAINDER) {
                refusal(() -> side.put(nextFiller++, (int) spare - REMAINDER));
            } else { // the store may still rely on an earlier reading of the free space
                refusal(() -> IntStream.range(0, 8).forEach(i -> side.put(nextFiller++, FILLER_LENGTH)));
            }
            run.idle(Duration.ofSeconds(3));
        } while (spare() > REMAINDER);
    }

    /** The keys that still have a whole filler. */
    IntStream fillers() {
        return IntStream.range(FIRST_FILLER, nextFiller).filter(key -> side.recordLength(key) > FILLER_LENGTH);
    }

    /** Returns the exception with which the store refuses a call, or null. */
    static @Nullable StoreFullException refusal(Runnable call) {
        try {
            call.run();
            return null;
        } catch (StoreFullException e) {
            return e;
        }
    }
}
