package io.stave.engine.keydir;

import io.stave.engine.lock.LockRank;
import java.io.IOException;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import org.agrona.collections.LongLongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The state of one {@link Stripe} until it is loaded: its table then also holds tombstones and sequences, and may be
 * backed by a {@link SavedTable}. Each stripe finishes on its own, which bounds the memory of a load.
 *
 * <p>Thread-safe. Changes are made under the stripe's lock.
 */
public final class StripeFiller {

    /** The memory of each {@linkplain #expect expected} key: a slot and a sequence, at a load factor of 4/5. */
    public static final int BYTES_PER_KEY = (TableSizing.SLOT + Long.BYTES) * 5 / 4;

    private final Stripe stripe;
    private final TableMemory memory;

    // Set before the stripe is shared.
    private @Nullable SavedTable saved;
    private Runnable awaitFinished = () -> {};

    // Guarded by the stripe's lock.
    private int tombstones;
    private int expectedSlots;

    /** During a {@link #restore}, the keys written since it began. */
    private @Nullable Set<WrittenKey> written;

    private record WrittenKey(long high, int low) {}

    @SuppressWarnings("UnusedVariable")
    private long prefetched; // keeps the prefetch loads from being optimized away

    StripeFiller(Stripe stripe, TableMemory memory) {
        this.stripe = stripe;
        this.memory = memory;
    }

    /**
     * Makes lookups fall back to a saved table.
     *
     * @param onDamage called by a lookup that cannot read it; returns once the stripe has finished, or throws
     */
    public void backWith(SavedTable table, Runnable onDamage) {
        saved = table;
        awaitFinished = onDamage;
    }

    /** Makes the next batch grow the table, so that the loading threads share that work. */
    public void expect(long keys) {
        stripe.lock.lock();
        try {
            expectedSlots = slotsFor(keys);
        } finally {
            stripe.lock.unlock();
        }
    }

    private static int slotsFor(long keys) {
        return TableSizing.slotsFor(Math.min(keys + keys / 4 + 1, TableSizing.MAX_SLOTS));
    }

    /** The number of keys in memory. Until the stripe has finished, that includes deleted ones. */
    public int keys() {
        return stripe.count();
    }

    int savedKeys() {
        return saved == null ? 0 : saved.shape().keys();
    }

    public boolean isFinished() {
        return !stripe.isFilling();
    }

    /** Completes a lookup, given the key's entry in the stripe. */
    boolean find(long high, int low, long order, int segment, long packed, Location out) {
        SavedTable table = saved;
        if (table == null) {
            throw new IllegalStateException("the keydir is still loading");
        }
        try {
            return table.find(high, low, order, segment, packed, out);
        } catch (IOException e) {
            awaitFinished.run();
            return stripe.find(high, low, out);
        }
    }

    /** Offers a batch from a {@link CompactFeed}. */
    void offerAll(long[] batch, int count, Location superseded, RecordFeed.SupersededListener losses) {
        stripe.lock.lock();
        try {
            if (isFinished()) {
                throw new IllegalStateException("the filler has finished");
            }
            stripe.growTo(expectedSlots);
            for (int i = 0; i < count; i++) {
                prefetched += stripe.prefetch(batch[i * CompactFeed.WORDS]);
            }
            for (int i = 0; i < count; i++) {
                int at = i * CompactFeed.WORDS;
                int low = (int) (batch[at + 1] >>> Integer.SIZE);
                if (offer(batch[at], low, batch[at + 2], (int) batch[at + 1], batch[at + 3], false, superseded)) {
                    losses.onSuperseded(superseded);
                }
            }
        } finally {
            stripe.lock.unlock();
        }
    }

    /**
     * Adds a record unless the key has a newer one. {@code order} is a {@link RecordOrder}.
     *
     * @param live whether this is a new write, which always wins
     * @param superseded receives the location of the superseded put, if any
     * @return whether a put was superseded; tombstones and saved slots are not reported
     */
    boolean offer(long high, int low, long order, int segment, long packed, boolean live, Location superseded) {
        if (written != null) {
            written.add(new WrittenKey(high, low));
        }
        SlotTable current = stripe.openTable();
        int at = current.search(high, low);
        if (at < 0) {
            stripe.insert(~at, high, low, segment, packed, order);
            tombstones += RecordOrder.tombstones(order);
            return false;
        }

        long presentOrder = current.sequence(at);
        int presentSegment = current.segment(at);
        long presentPacked = current.packed(at);
        int newer = live ? 1 : RecordOrder.compare(order, segment, packed, presentOrder, presentSegment, presentPacked);
        if (newer > 0) {
            stripe.overwrite(current, at, segment, packed, order);
            tombstones += RecordOrder.tombstones(order) - RecordOrder.tombstones(presentOrder);
            superseded.set(presentSegment, presentPacked);
            return !RecordOrder.isTombstone(presentOrder);
        }
        superseded.set(segment, packed);
        return newer < 0 && !RecordOrder.isTombstone(order);
    }

    /** Finishes with the offered records alone, dropping tombstones and sequences. Idempotent. */
    public void finish() {
        stripe.lock.lock();
        try {
            SlotTable loaded = stripe.openTable();
            if (isFinished()) {
                return;
            }
            int live = stripe.count() - tombstones;
            if (tombstones == 0 && !isOversized(live, loaded)) {
                stripe.filled(loaded.withoutSequences(), live);
                loaded.retireSequences(memory);
            } else {
                stripe.filled(compactCopy(loaded, live), live);
                loaded.retire(memory);
            }
        } finally {
            stripe.lock.unlock();
        }
    }

    /**
     * Finishes by combining the saved table with the offered records. It works on a copy of them outside the lock:
     * writes are spread over all stripes, so they would otherwise stall for most of the load.
     *
     * @param liveBytes receives, by segment handle, the bytes to add to those of the puts that were not superseded
     * @throws IOException if the saved table is damaged, in which case nothing has changed
     */
    public void restore(LongLongConsumer liveBytes) throws IOException {
        Set<WrittenKey> since = new HashSet<>();
        Stripe draft = new Stripe(memory, LockRank.DRAFT);
        SlotTable replayed;
        stripe.lock.lock();
        try {
            SlotTable current = stripe.openTable();
            replayed = current.slots == 0
                    ? current
                    : current.copy(current.slots, current.slots - current.homes, true, true, memory);
            written = since;
        } finally {
            stripe.lock.unlock();
        }
        try {
            SavedTable.Restoration restoration = combine(replayed, draft);
            stripe.lock.lock();
            try {
                SlotTable current = stripe.openTable();
                since.forEach(key -> catchUp(key, current, draft, restoration));
                stripe.filled(draft.openTable(), draft.count());
                draft.filled(current, 0); // to be retired below
                restoration.reportLiveBytes(liveBytes);
            } finally {
                stripe.lock.unlock();
            }
        } finally {
            stripe.lock.lock();
            try {
                written = null;
            } finally {
                stripe.lock.unlock();
            }
            replayed.retire(memory);
            draft.close();
        }
    }

    /** Fills {@code draft}, which owns its table even if this fails. */
    private SavedTable.Restoration combine(SlotTable replayed, Stripe draft) throws IOException {
        SavedTable table = Objects.requireNonNull(saved);
        long maxKeys = (long) table.shape().keys() + stripe.count();
        int slots = table.shape().slots();
        if (maxKeys > TableSizing.limit(slots)) {
            slots = slotsFor(maxKeys);
        }
        int homes = Math.max(0, slots - TableSizing.tail(slots));
        for (int attempt = 0; ; attempt++) {
            // Each further attempt has a longer overflow area.
            int length =
                    attempt == 0 ? slots : TableSizing.slotsFor(slots + ((long) TableSizing.tail(slots) << attempt));
            SlotTable target = SlotTable.allocate(length, homes, false, memory);
            replace(draft, target, 0);
            SavedTable.Restoration restoration = table.new Restoration(replayed, target);
            if (restoration.run()) {
                int keys = restoration.keys();
                replace(draft, isOversized(keys, target) ? compactCopy(target, keys) : target, keys);
                return restoration;
            }
        }
    }

    private void replace(Stripe draft, SlotTable table, int keys) {
        SlotTable previous = draft.openTable();
        draft.filled(table, keys);
        if (previous != table) {
            previous.retire(memory);
        }
    }

    private static void catchUp(WrittenKey key, SlotTable current, Stripe draft, SavedTable.Restoration restoration) {
        int at = current.search(key.high, key.low);
        if (at < 0) {
            return; // the write ran out of memory
        }
        Location previous = new Location();
        boolean replaced = RecordOrder.isTombstone(current.sequence(at))
                ? draft.remove(key.high, key.low, previous)
                : draft.put(key.high, key.low, current.segment(at), current.packed(at), previous);
        restoration.superseded(key.high, key.low, replaced ? previous : null);
    }

    private SlotTable compactCopy(SlotTable loaded, int live) {
        int slots = isOversized(live, loaded) ? TableSizing.withHeadroom(live) : loaded.slots;
        return live == 0 ? SlotTable.EMPTY : loaded.copy(slots, TableSizing.tail(slots), false, false, memory);
    }

    /** Whether a table is larger than incremental growth would have made it. */
    private static boolean isOversized(int keys, SlotTable table) {
        return keys == 0 || (keys < table.slots - table.slots / 3 && TableSizing.withHeadroom(keys) < table.slots);
    }
}
