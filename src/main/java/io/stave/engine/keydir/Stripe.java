package io.stave.engine.keydir;

import io.stave.engine.lock.LockRank;
import io.stave.engine.lock.Mutex;
import io.stave.engine.lock.Platform;
import java.io.UncheckedIOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One stripe of a {@link CompactKeydir}: a table, a lock for writers, and a seqlock stamp for readers. See that class
 * for the protocol.
 *
 * <p>While it is being filled, a stripe passes lookups and writes to its {@link StripeFiller}.
 */
final class Stripe {

    /** The maximum bytes shifted in one write section, which takes about 100 ns. */
    private static final int MAX_SHIFT_BYTES = 64 * TableSizing.SLOT;

    /** How often a writer spins for retrying readers, which adds up to a few microseconds. */
    private static final int WRITER_SPINS = 256;

    /** A reader yields after this many retries, in case the writer was descheduled inside a write section. */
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

    final Mutex lock;

    private final TableMemory memory;

    // Written under the lock, read without it.
    private volatile SlotTable table = SlotTable.EMPTY;
    private volatile int count;
    private volatile long stamp; // odd during a write section

    // The number of readers that are retrying.
    private volatile int waiting;

    // Null once the stripe is loaded. Changes in a write section, together with the table.
    private volatile @Nullable StripeFiller filler;

    Stripe(TableMemory memory) {
        this(memory, LockRank.STRIPE);
    }

    Stripe(TableMemory memory, LockRank rank) {
        this.lock = new Mutex(rank);
        this.memory = memory;
    }

    /** Starts filling this empty stripe. */
    StripeFiller startFilling() {
        StripeFiller started = new StripeFiller(this, memory);
        filler = started;
        return started;
    }

    boolean isFilling() {
        return filler != null;
    }

    // ---- readers, without the lock

    boolean find(long high, int low, Location out) {
        if (filler != null) {
            return findWhileFilling(high, low, out);
        }
        int outcome = attempt(high, low, out);
        return outcome == RETRY ? retryFind(high, low, out) : outcome == FOUND;
    }

    private int attempt(long high, int low, Location out) {
        long before = (long) STAMP.getAcquire(this);
        if ((before & 1) != 0) {
            return RETRY;
        }
        SlotTable current = table; // read once; either the stamp's table or a resized copy with the same content
        int at = current.search(high, low);
        int segment = 0;
        long packed = 0;
        if (at >= 0) {
            segment = current.segment(at);
            packed = current.packed(at);
        }
        VarHandle.acquireFence(); // orders the reads above before the stamp check
        if ((long) STAMP.getOpaque(this) != before) {
            return RETRY;
        }
        if (at >= 0) {
            out.set(segment, packed);
            return FOUND;
        }
        if (current == SlotTable.CLOSED) {
            throw closed();
        }
        return ABSENT;
    }

    /** Retries as a registered reader, which makes writers pause. Constant writes could otherwise starve it. */
    private boolean retryFind(long high, int low, Location out) {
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
            Platform.yieldProcessor();
        } else {
            Thread.onSpinWait();
        }
    }

    /** Separate from {@link #attempt}, which must not pay for the sequence column. */
    private boolean findWhileFilling(long high, int low, Location out) {
        for (int tries = 1; ; tries++) {
            long before = (long) STAMP.getAcquire(this);
            StripeFiller filling = filler;
            if (filling == null) {
                return find(high, low, out);
            }
            SlotTable current = openTable();
            int at = current.search(high, low);
            long order = at < 0 ? RecordOrder.NONE : current.sequence(at);
            int segment = at < 0 ? 0 : current.segment(at);
            long packed = at < 0 ? 0 : current.packed(at);
            VarHandle.acquireFence();
            if ((before & 1) == 0 && (long) STAMP.getOpaque(this) == before) {
                return filling.find(high, low, order, segment, packed, out);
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

    /** The number of live keys, which is an estimate until the stripe is loaded. */
    int keys() {
        StripeFiller filling = filler;
        return filling == null ? count : filling.savedKeys();
    }

    int slots() {
        return table.slots;
    }

    long bytes() {
        return table.bytes();
    }

    // ---- writers, holding the lock

    boolean put(long high, int low, int segment, long packed, Location previous) {
        lock.lock();
        try {
            if (filler != null) {
                return filler.offer(high, low, RecordOrder.LIVE_PUT, segment, packed, true, previous);
            }
            SlotTable current = openTable();
            int at = current.search(high, low);
            if (at >= 0) {
                previous.set(current.segment(at), current.packed(at));
                overwrite(current, at, segment, packed, 0);
                return true;
            }
            insert(~at, high, low, segment, packed, 0);
            return false;
        } finally {
            lock.unlock();
        }
    }

    boolean remove(long high, int low, Location previous) {
        lock.lock();
        try {
            if (filler != null) {
                // The saved table may hold the key.
                return filler.offer(high, low, RecordOrder.LIVE_TOMBSTONE, 0, 0, true, previous);
            }
            int at = openTable().search(high, low);
            if (at < 0) {
                return false;
            }
            removeAt(at, high, low, previous);
            return true;
        } finally {
            lock.unlock();
        }
    }

    boolean removeIf(long high, int low, int segment, int offset, Location previous) {
        lock.lock();
        try {
            int at = loadedTable().search(high, low);
            if (at < 0 || !pointsTo(table, at, segment, offset)) {
                return false;
            }
            return remove(high, low, previous);
        } finally {
            lock.unlock();
        }
    }

    private static boolean pointsTo(SlotTable current, int at, int segment, int offset) {
        return current.segment(at) == segment && Location.offset(current.packed(at)) == offset;
    }

    @SuppressWarnings("NonAtomicVolatileUpdate") // one thread writes at a time
    private void removeAt(int found, long high, int low, Location previous) {
        int at = found;
        if (shrinkIfSparse()) {
            at = table.search(high, low);
        }
        SlotTable current = table;
        previous.set(current.segment(at), current.packed(at));
        shiftLeft(current, at);
        count = count - 1;
    }

    boolean replace(long high, int low, int segment, int offset, int newSegment, int newOffset, int newLength) {
        lock.lock();
        try {
            SlotTable current = loadedTable();
            int at = current.search(high, low);
            if (at < 0 || !pointsTo(current, at, segment, offset)) {
                return false;
            }
            overwrite(current, at, newSegment, Location.relocate(current.packed(at), newOffset, newLength), 0);
            return true;
        } finally {
            lock.unlock();
        }
    }

    /** Makes the table at least this large. */
    void growTo(int slots) {
        lock.lock();
        try {
            if (openTable().slots < slots) {
                replaceTable(slots, Math.max(TableSizing.tail(slots), tail()));
            }
        } finally {
            lock.unlock();
        }
    }

    /** Ends filling with this table. The caller retires the previous one. */
    void filled(SlotTable loaded, int keys) {
        lock.lock();
        try {
            beginChange();
            table = loaded;
            filler = null;
            endChange();
            count = keys;
        } finally {
            lock.unlock();
        }
    }

    /** As {@link CompactKeydir#copyTable}. */
    @Nullable
    TableShape copyTo(ByteBuffer target) {
        lock.lock();
        try {
            SlotTable current = loadedTable();
            return current.copySlotsTo(target) ? new TableShape(count, current.slots, current.homes) : null;
        } finally {
            lock.unlock();
        }
    }

    void forEach(int flags, Location into, Consumer<Location> visitor) {
        lock.lock();
        try {
            loadedTable().forEach(flags, into, visitor);
        } finally {
            lock.unlock();
        }
    }

    void forEachEntry(Location into, CompactKeydir.EntryVisitor visitor) {
        lock.lock();
        try {
            loadedTable().forEachEntry(into, visitor);
        } finally {
            lock.unlock();
        }
    }

    void close() {
        lock.lock();
        try {
            SlotTable last = table;
            table = SlotTable.CLOSED;
            count = 0;
            last.retire(memory);
        } finally {
            lock.unlock();
        }
    }

    private SlotTable loadedTable() {
        SlotTable current = openTable();
        if (isFilling()) {
            throw new IllegalStateException("the keydir is still loading");
        }
        return current;
    }

    SlotTable openTable() {
        SlotTable current = table;
        if (current == SlotTable.CLOSED) {
            throw closed();
        }
        return current;
    }

    /** Inserts a slot at {@code place}, shifting the following ones right. */
    void insert(int place, long high, int low, int segment, long packed, long sequence) {
        int at = place;
        if (count >= TableSizing.limit(table.slots)) {
            int slots = table.slots == 0 ? TableSizing.slotsFor(1) : TableSizing.next(table.slots);
            replaceTable(slots, Math.max(TableSizing.tail(slots), tail()));
            at = ~table.search(high, low);
        }
        int gap = table.gap(at);
        while (gap < 0) { // the overflow area is full
            int longer = 2 * tail();
            replaceTable(TableSizing.slotsFor((long) table.homes + longer), longer);
            at = ~table.search(high, low);
            gap = table.gap(at);
        }
        shiftRight(table, at, gap);
        beginChange();
        table.set(at, high, low, segment, packed, sequence);
        endChange();
        COUNT.setRelease(this, count + 1);
    }

    private int tail() {
        return table.slots - table.homes;
    }

    /** Shrinks a sparse table. Returns whether slots may have moved. */
    private boolean shrinkIfSparse() {
        int slots = table.slots;
        if (!isSparse(count, slots)) {
            return false;
        }
        int fewer = TableSizing.withHeadroom(count);
        try {
            replaceTable(fewer, TableSizing.tail(fewer));
        } catch (UncheckedIOException | OutOfMemoryError e) {
            // No memory for a smaller table. A removal must not fail for that reason, since it frees memory.
        }
        return true;
    }

    /** Whether the table is empty enough to be worth shrinking. */
    private static boolean isSparse(int keys, int slots) {
        return keys < slots / 3 && TableSizing.withHeadroom(keys) < slots;
    }

    /** Replaces the table with a resized copy. Readers may use the old one until the next write. */
    private void replaceTable(int slots, int tail) {
        SlotTable old = table;
        table = old.copy(slots, tail, isFilling(), true, memory);
        old.retire(memory);
    }

    void overwrite(SlotTable current, int at, int segment, long packed, long sequence) {
        beginChange();
        current.setLocation(at, segment, packed, sequence);
        endChange();
    }

    /**
     * Shifts the slots in {@code [at, gap)} right by one, starting from the end. Between steps one slot is duplicated
     * and every search still succeeds, so readers can proceed.
     */
    private void shiftRight(SlotTable current, int at, int gap) {
        int until = gap;
        while (until > at) {
            int from = Math.max(at, until - MAX_SHIFT_BYTES);
            beginChange();
            current.move(from, until, from + TableSizing.SLOT);
            endChange();
            until = from;
        }
    }

    /**
     * Backward-shift deletion: shifts the slots after {@code at} left by one, up to the first that is empty or in its
     * home slot.
     */
    private void shiftLeft(SlotTable current, int at) {
        int end = current.runEnd(at + TableSizing.SLOT);
        int from = at + TableSizing.SLOT;
        while (from < end) {
            int until = Math.min(end, from + MAX_SHIFT_BYTES);
            beginChange();
            current.move(from, until, from - TableSizing.SLOT);
            endChange();
            from = until;
        }
        beginChange();
        current.set(end - TableSizing.SLOT, 0, 0, 0, 0, 0);
        endChange();
    }

    private void beginChange() {
        if (waiting != 0) {
            letReadersPass();
        }
        STAMP.setOpaque(this, stamp + 1);
        VarHandle.storeStoreFence(); // the stamp must be odd before any slot changes
    }

    private void endChange() {
        STAMP.setRelease(this, stamp + 1);
    }

    private void letReadersPass() {
        for (int i = 0; i < WRITER_SPINS && waiting != 0; i++) {
            Thread.onSpinWait();
        }
    }

    private static IllegalStateException closed() {
        return new IllegalStateException("the keydir is closed");
    }
}
