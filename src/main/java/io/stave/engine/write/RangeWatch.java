package io.stave.engine.write;

import io.stave.internal.Bounds;
import org.jspecify.annotations.Nullable;

/**
 * Detects writes to the part of a range that one cursor of a transaction has read.
 *
 * <pre>
 *   bounds      |--------------------------------------------|
 *   unchanged   |------------------------------x      x   x       x: written since the cursor started
 *   read        |--------------&gt;
 * </pre>
 *
 * <p>A cursor reads from one end without gaps, so only the nearest written key matters. Writers cut the unchanged part
 * off at that key, and the read is valid as long as it lies within that part. A watch therefore needs constant memory,
 * however many writes there are. The unchanged part is the {@link #interval}.
 */
public final class RangeWatch extends IntervalTree.Node {

    /** The objects of a watch, apart from the bytes of its keys. */
    private static final int OVERHEAD = 400;

    final ReadSet owner;
    private final Bounds bounds;

    // Used only by the transaction.
    private byte @Nullable [] last;
    private boolean readAll;
    private boolean finished;

    /** Whether a write has cut the unchanged part off. Guarded by the {@link WriteQueue} lock. */
    boolean changed;

    RangeWatch(Bounds bounds, ReadSet owner) {
        super(bounds);
        this.owner = owner;
        this.bounds = bounds;
    }

    /** Records that everything up to and including the key has been read. The array is retained. */
    public void reached(byte[] key) {
        owner.watchBytes += 2L * (key.length - (last == null ? 0 : last.length));
        last = key;
    }

    /**
     * The estimated memory before anything is read. Each key counts twice, for the copy that a write or commit makes.
     */
    long bytes() {
        byte[] to = bounds.to();
        return OVERHEAD + 2L * (bounds.from().length + (to == null ? 0 : to.length));
    }

    /** Records that the whole range has been read. */
    public void reachedEnd() {
        readAll = true;
    }

    /** Records that the cursor will read no further. */
    public void finish() {
        finished = true;
    }

    Bounds bounds() {
        return bounds;
    }

    /** The part that has been read, which may be empty. */
    Bounds read() {
        if (readAll) {
            return bounds;
        }
        return last == null ? Bounds.between(bounds.from(), bounds.from()) : bounds.through(last);
    }

    /** Whether the cursor has read the key's position, or may yet do so. */
    boolean mayRead(byte[] key) {
        return bounds.contains(key) && (!finished || read().contains(key));
    }

    /** Whether the part that was read is unchanged. Called under the lock. */
    boolean isValid() {
        return !changed || (!readAll && (last == null || interval.contains(last)));
    }
}
