package io.stave.engine.keydir;

import java.io.UncheckedIOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.function.Consumer;

/**
 * One stripe of a keydir: a table, the lock of its writers, and the stamp for its readers. {@link CompactKeydir}
 * explains how they work together.
 *
 * <p>While it is being filled, a stripe also holds tombstones and sequences; see {@link KeydirFiller}.
 */
final class Stripe {

    /** The most bytes to move before readers are let in again: about a hundred nanoseconds. */
    private static final int MOST_MOVED = 64 * TableShape.SLOT;

    /** How often a writer checks whether readers that it has disturbed are done: some microseconds. */
    private static final int COURTESY = 256;

    /**
     * After so many failed reads a reader yields its processor, because the writer may have lost its own during a
     * change.
     */
    private static final int READS_BEFORE_YIELD = 64;

    private static final int RETRY = -1;
    private static final int ABSENT = 0;
    private static final int FOUND = 1;

    private static final VarHandle STAMP;
    private static final VarHandle WAITING;
    private static final VarHandle COUNT;

    static {
        try {
            MethodHandles.Lookup lookup = MethodHandles.lookup();
            STAMP = lookup.findVarHandle(Stripe.class, "stamp", long.class);
            WAITING = lookup.findVarHandle(Stripe.class, "waiting", int.class);
            COUNT = lookup.findVarHandle(Stripe.class, "count", int.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    // Constant.
    private final TableMemory memory;

    // Written by the holder of this stripe's monitor, read by all.
    private volatile Table table = Table.EMPTY;
    private volatile int count;
    private volatile long stamp; // odd while the holder of the monitor changes slots

    // Written by readers that were held up.
    private volatile int waiting;

    // Guarded by this.
    private boolean filling;
    private int tombstones;
    private int expectedSlots;
    private long prefetched; // keeps the reads of prefetch from being optimized away

    Stripe(TableMemory memory, boolean filling) {
        this.memory = memory;
        this.filling = filling;
    }

    // Readers, without the monitor.

    boolean find(long high, int low, Location out) {
        int outcome = attempt(high, low, out);
        return outcome == RETRY ? findAgain(high, low, out) : outcome == FOUND;
    }

    private int attempt(long high, int low, Location out) {
        long before = (long) STAMP.getAcquire(this);
        if ((before & 1) != 0) {
            return RETRY;
        }
        Table current = table; // once: the table that belongs to the stamp, or the next one with the same contents
        int at = current.search(high, low);
        int segment = 0;
        long packed = 0;
        if (at >= 0) {
            segment = current.segment(at);
            packed = current.packed(at);
        }
        VarHandle.acquireFence(); // all reads above come before the read below
        if ((long) STAMP.getOpaque(this) != before) {
            return RETRY;
        }
        if (at >= 0) {
            out.set(segment, packed);
            return FOUND;
        }
        if (current == Table.CLOSED) {
            throw closed();
        }
        return ABSENT;
    }

    /** Retries as a registered reader, so that writers pause: a stripe under constant writes would starve it. */
    private boolean findAgain(long high, int low, Location out) {
        WAITING.getAndAdd(this, 1);
        try {
            int outcome = RETRY;
            for (int tries = 1; outcome == RETRY; tries++) {
                backOff(tries);
                outcome = attempt(high, low, out);
            }
            return outcome == FOUND;
        } finally {
            WAITING.getAndAdd(this, -1);
        }
    }

    private static void backOff(int tries) {
        if (tries % READS_BEFORE_YIELD == 0) {
            Thread.yield();
        } else {
            Thread.onSpinWait();
        }
    }

    /** As {@link KeydirFiller#lookUp}. Separate from {@link #find}, which must not pay for the sequence column. */
    void lookUp(long high, int low, NewestRecord newest) {
        for (int tries = 1; ; tries++) {
            long before = (long) STAMP.getAcquire(this);
            Table current = present();
            int at = current.search(high, low);
            long order = at < 0 ? 0 : current.sequence(at);
            int segment = at < 0 ? 0 : current.segment(at);
            long packed = at < 0 ? 0 : current.packed(at);
            VarHandle.acquireFence();
            if ((before & 1) == 0 && (long) STAMP.getOpaque(this) == before) {
                if (at >= 0) {
                    newest.offer(order, segment, packed);
                }
                return;
            }
            backOff(tries);
        }
    }

    /** The result is meaningless, so a concurrent write does no harm. */
    long prefetch(long high) {
        return table.prefetch(high);
    }

    int count() {
        return count;
    }

    int slots() {
        return table.slots;
    }

    long bytes() {
        return table.bytes();
    }

    // Writers, with the monitor.

    synchronized boolean put(long high, int low, int segment, long packed, Location previous) {
        if (filling) {
            return offer(high, low, RecordOrder.LIVE_PUT, segment, packed, true, previous);
        }
        Table current = present();
        int at = current.search(high, low);
        if (at >= 0) {
            previous.set(current.segment(at), current.packed(at));
            overwrite(current, at, segment, packed, 0);
            return true;
        }
        insert(~at, high, low, segment, packed, 0);
        return false;
    }

    synchronized boolean remove(long high, int low, Location previous) {
        if (filling) {
            // An older put may still be offered.
            return offer(high, low, RecordOrder.LIVE_TOMBSTONE, 0, 0, true, previous);
        }
        int at = present().search(high, low);
        if (at < 0) {
            return false;
        }
        removeAt(at, high, low, previous);
        return true;
    }

    synchronized boolean removeIf(long high, int low, int segment, int offset, Location previous) {
        int at = present().search(high, low);
        if (at < 0 || !standsAt(table, at, segment, offset)) {
            return false;
        }
        return remove(high, low, previous);
    }

    private static boolean standsAt(Table current, int at, int segment, int offset) {
        return current.segment(at) == segment && Location.offset(current.packed(at)) == offset;
    }

    private void removeAt(int found, long high, int low, Location previous) {
        int at = found;
        if (shrinkIfSparse()) {
            at = table.search(high, low);
        }
        Table current = table;
        previous.set(current.segment(at), current.packed(at));
        closeUp(current, at);
        count = count - 1;
    }

    synchronized boolean replace(long high, int low, int segment, int offset, int newSegment, int newOffset) {
        Table current = present();
        int at = current.search(high, low);
        if (at < 0 || !standsAt(current, at, segment, offset)) {
            return false;
        }
        overwrite(current, at, newSegment, Location.withOffset(current.packed(at), newOffset), current.sequence(at));
        return true;
    }

    /**
     * Adds a record unless there is a newer one of its key; {@code order} is a {@link RecordOrder}.
     *
     * @param live whether this is a write, which always wins
     * @param superseded filled with the location of the put that lost, if one did
     * @return whether a put lost; a tombstone that loses is not reported
     */
    private boolean offer(long high, int low, long order, int segment, long packed, boolean live, Location superseded) {
        Table current = present();
        int at = current.search(high, low);
        if (at < 0) {
            insert(~at, high, low, segment, packed, order);
            tombstones += RecordOrder.tombstones(order);
            return false;
        }
        long presentOrder = current.sequence(at);
        int presentSegment = current.segment(at);
        long presentPacked = current.packed(at);
        int newer = live ? 1 : RecordOrder.compare(order, segment, packed, presentOrder, presentSegment, presentPacked);
        if (newer > 0) {
            overwrite(current, at, segment, packed, order);
            tombstones += RecordOrder.tombstones(order) - RecordOrder.tombstones(presentOrder);
            superseded.set(presentSegment, presentPacked);
            return !RecordOrder.isTombstone(presentOrder);
        }
        superseded.set(segment, packed);
        return newer < 0 && !RecordOrder.isTombstone(order);
    }

    /** Makes the next batch grow the table to {@code slots}, so that the loading threads share that work. */
    synchronized void expect(int slots) {
        expectedSlots = slots;
    }

    /** Offers a batch of a {@link CompactFeed}. */
    synchronized void offerAll(long[] batch, int count, Location superseded, CompactFeed.Losses losses) {
        if (!filling) {
            throw new IllegalStateException("the filler has finished");
        }
        if (count > 0 && present().slots < expectedSlots) {
            replaceTable(expectedSlots, Math.max(TableShape.tail(expectedSlots), tail()));
        }
        Table current = present();
        for (int i = 0; i < count; i++) {
            prefetched += current.prefetch(batch[i * CompactFeed.WORDS]);
        }
        for (int i = 0; i < count; i++) {
            int at = i * CompactFeed.WORDS;
            long lowAndSegment = batch[at + 1];
            if (offer(
                    batch[at],
                    (int) (lowAndSegment >>> Integer.SIZE),
                    batch[at + 2],
                    (int) lowAndSegment,
                    batch[at + 3],
                    false,
                    superseded)) {
                losses.lost(superseded);
            }
        }
    }

    /** Drops tombstones and sequences. Readers may use the old table until the next change of a slot. */
    synchronized void finishFilling() {
        Table loaded = present();
        int live = count - tombstones;
        boolean sparse = isRoomy(live, loaded.slots);
        if (live > 0 && tombstones == 0 && !sparse) {
            table = loaded.withoutSequences();
            loaded.retireSequences(memory);
        } else {
            int slots = sparse ? TableShape.roomyFor(live) : loaded.slots;
            table = live == 0 ? Table.EMPTY : loaded.copy(slots, TableShape.tail(slots), false, false, memory);
            loaded.retire(memory);
        }
        count = live;
        tombstones = 0;
        filling = false;
    }

    synchronized void forEach(int flags, Location into, Consumer<Location> visitor) {
        present().forEach(flags, into, visitor);
    }

    synchronized void close() {
        Table last = table;
        table = Table.CLOSED;
        count = 0;
        tombstones = 0;
        last.retire(memory);
    }

    private Table present() {
        Table current = table;
        if (current == Table.CLOSED) {
            throw closed();
        }
        return current;
    }

    /** Inserts a slot before the one at {@code place}. */
    private void insert(int place, long high, int low, int segment, long packed, long sequence) {
        int at = place;
        if (count >= TableShape.limit(table.slots)) {
            int slots = table.slots == 0 ? TableShape.slotsFor(1) : TableShape.next(table.slots);
            replaceTable(slots, Math.max(TableShape.tail(slots), tail()));
            at = ~table.search(high, low);
        }
        int gap = table.gap(at);
        while (gap < 0) { // the last run has filled the tail
            int longer = 2 * tail();
            replaceTable(TableShape.slotsFor((long) table.homes + longer), longer);
            at = ~table.search(high, low);
            gap = table.gap(at);
        }
        makeRoom(table, at, gap);
        beginChange();
        table.set(at, high, low, segment, packed, sequence);
        endChange();
        COUNT.setRelease(this, count + 1);
    }

    private int tail() {
        return table.slots - table.homes;
    }

    /** Returns whether the slots may have moved. */
    private boolean shrinkIfSparse() {
        int slots = table.slots;
        if (!isSparse(count, slots)) {
            return false;
        }
        int fewer = TableShape.roomyFor(count);
        try {
            replaceTable(fewer, TableShape.tail(fewer));
        } catch (UncheckedIOException | OutOfMemoryError e) {
            // There is no memory for a smaller table. Removals must not fail for that, for they give memory back.
        }
        return true;
    }

    /** Whether so few keys are worth a copy to a smaller table. */
    private static boolean isSparse(int keys, int slots) {
        return keys < slots / 3 && TableShape.roomyFor(keys) < slots;
    }

    /** Whether a table that will not be filled further is larger than one that has grown by itself would be. */
    private static boolean isRoomy(int keys, int slots) {
        return keys < slots - slots / 3 && TableShape.roomyFor(keys) < slots;
    }

    /** Replaces the table by a copy of another size. Readers may use the old one until the next change of a slot. */
    private void replaceTable(int slots, int tail) {
        Table old = table;
        table = old.copy(slots, tail, filling, true, memory);
        old.retire(memory);
    }

    private void overwrite(Table current, int at, int segment, long packed, long sequence) {
        beginChange();
        current.setLocation(at, segment, packed, sequence);
        endChange();
    }

    /**
     * Moves the slots of {@code [at, gap)} to the right by one, the last ones first. Between two pieces one slot is
     * there twice, side by side, and every search finds what it found before, so readers are let in.
     */
    private void makeRoom(Table current, int at, int gap) {
        int until = gap;
        while (until > at) {
            int from = Math.max(at, until - MOST_MOVED);
            beginChange();
            current.move(from, until, from + TableShape.SLOT);
            endChange();
            until = from;
        }
    }

    /**
     * Removes the slot {@code at}: moves those behind it to the left by one, the first ones first, up to one that is at
     * home.
     */
    private void closeUp(Table current, int at) {
        int end = current.runEnd(at + TableShape.SLOT);
        int from = at + TableShape.SLOT;
        while (from < end) {
            int until = Math.min(end, from + MOST_MOVED);
            beginChange();
            current.move(from, until, from - TableShape.SLOT);
            endChange();
            from = until;
        }
        beginChange();
        current.set(end - TableShape.SLOT, 0, 0, 0, 0, 0);
        endChange();
    }

    private void beginChange() {
        if (waiting != 0) {
            letReadersPass();
        }
        STAMP.setOpaque(this, stamp + 1);
        VarHandle.storeStoreFence(); // the stamp is odd before any slot changes
    }

    private void endChange() {
        STAMP.setRelease(this, stamp + 1);
    }

    private void letReadersPass() {
        for (int i = 0; i < COURTESY && waiting != 0; i++) {
            Thread.onSpinWait();
        }
    }

    private static IllegalStateException closed() {
        return new IllegalStateException("the keydir is closed");
    }
}
