package io.stave.engine.cache;

/**
 * The hash table of a {@link CacheShard}, with linear probing, in the shard's own chunks. A slot is one word:
 *
 * <pre>
 *  +-----------------------+-------------------+--------------------+
 *  |     hash, 40 bits     | frequency, 2 bits |  position, 22 bits |
 *  +-----------------------+-------------------+--------------------+
 * </pre>
 *
 * <p>After the slots come the <i>ghosts</i>: 16 bits of the hash of each key that was evicted without a second access.
 * A ghost stays until another takes its place, which is for about as many evictions as the shard has entries.
 *
 * <p>It has one writer at a time. A reader may miss a slot that a removal is moving, and may read anything once the
 * index has been replaced.
 */
final class CacheIndex {

    static final int HASH_SHIFT = 24;
    static final int POSITION_BITS = 22;
    static final int ABSENT = -1;
    static final int MIN_SLOTS = 16;

    private static final long POSITION_MASK = (1L << POSITION_BITS) - 1;
    private static final int MAX_FREQUENCY = 3;
    private static final long EMPTY = 0;

    private static final double MAX_LOAD = 0.75;
    private static final double NEW_LOAD = 0.6;
    private static final double MIN_LOAD = 0.3;

    private static final int SLOTS_PER_GHOST_WORD = 5;
    private static final int GHOSTS_PER_WORD = Long.SIZE / Short.SIZE;
    private static final long GHOST_MASK = 0xFFFF;

    final Chunk[] pages;
    final int slots;
    private final int pageBits;
    private int count;

    /** Clears the pages, of which there must be {@link #pagesFor} these slots. */
    CacheIndex(Chunk[] pages, int pageBytes, int slots) {
        this.pages = pages;
        this.pageBits = Integer.numberOfTrailingZeros(pageBytes / Long.BYTES);
        this.slots = slots;
        for (int at = 0; at < words(slots); at++) {
            set(at, EMPTY);
        }
    }

    private static int words(int slots) {
        return slots + slots / SLOTS_PER_GHOST_WORD;
    }

    static int pagesFor(int slots, int pageBytes) {
        return (words(slots) * Long.BYTES - 1) / pageBytes + 1;
    }

    /** The number of slots that it should have before another key is inserted. */
    int wantedSlots() {
        boolean fits = count + 1 <= slots * MAX_LOAD && count >= slots * MIN_LOAD;
        return fits ? slots : Math.max(MIN_SLOTS, (int) ((count + 1) / NEW_LOAD));
    }

    /** The lowest bit is set, so that no slot is {@link #EMPTY}. */
    private static long tag(long hashOrSlot) {
        return (hashOrSlot >>> HASH_SHIFT) | 1;
    }

    static long slot(long hash, int frequency, int position) {
        return (tag(hash) << HASH_SHIFT) | ((long) frequency << POSITION_BITS) | position;
    }

    static int frequency(long slot) {
        return (int) (slot >>> POSITION_BITS) & MAX_FREQUENCY;
    }

    static int position(long slot) {
        return (int) (slot & POSITION_MASK);
    }

    private static int scale(long hashOrSlot, int range) {
        return (int) (((hashOrSlot >>> Integer.SIZE) * range) >>> Integer.SIZE);
    }

    /** The slot at which the search for a key starts. */
    int home(long hashOrSlot) {
        return scale(hashOrSlot, slots);
    }

    private int next(int at) {
        return at + 1 == slots ? 0 : at + 1;
    }

    private int offset(int at) {
        return (at & ((1 << pageBits) - 1)) * Long.BYTES;
    }

    long get(int at) {
        return pages[at >>> pageBits].word(offset(at));
    }

    void set(int at, long word) {
        pages[at >>> pageBits].setWord(offset(at), word);
    }

    /** Returns the number of a key's slot, or {@link #ABSENT}. */
    int find(long hash) {
        int at = home(hash);
        for (int left = slots; left > 0; left--, at = next(at)) {
            long slot = get(at);
            if (slot == EMPTY) {
                break;
            } else if (slot >>> HASH_SHIFT == tag(hash)) {
                return at;
            }
        }
        return ABSENT;
    }

    /**
     * Counts an access, unless the slot has changed. Any thread may call it. A hot key's slot is not written. Nor is
     * one that a removal has emptied since {@link #find}: any zero would match it, also in a page that now holds
     * records.
     */
    void touch(int at, long slot) {
        if (slot != EMPTY && frequency(slot) < MAX_FREQUENCY) {
            pages[at >>> pageBits].compareAndSet(offset(at), slot, slot + (1L << POSITION_BITS));
        }
    }

    /** Adds the slot of a key that has none. */
    void insert(long slot) {
        int at = home(slot);
        while (get(at) != EMPTY) {
            at = next(at);
        }
        set(at, slot);
        count++;
    }

    /** Removes a slot, and closes the gap in the probe sequences of later ones. */
    void remove(int removed) {
        int gap = removed;
        for (int at = next(gap); get(at) != EMPTY; at = next(at)) {
            long slot = get(at);
            if (Math.floorMod(at - home(slot), slots) >= Math.floorMod(at - gap, slots)) {
                set(gap, slot);
                gap = at;
            }
        }
        set(gap, EMPTY);
        count--;
    }

    /** Returns the slots that are in use. */
    long[] toArray() {
        long[] used = new long[count];
        for (int at = 0, i = 0; at < slots; at++) {
            long slot = get(at);
            if (slot != EMPTY) {
                used[i++] = slot;
            }
        }
        return used;
    }

    void addGhost(long hash) {
        int ghost = ghostOf(hash);
        int at = slots + ghost / GHOSTS_PER_WORD;
        int shift = ghost % GHOSTS_PER_WORD * Short.SIZE;
        set(at, (get(at) & ~(GHOST_MASK << shift)) | ((tag(hash) & GHOST_MASK) << shift));
    }

    boolean isGhost(long hash) {
        int ghost = ghostOf(hash);
        long word = get(slots + ghost / GHOSTS_PER_WORD) >>> (ghost % GHOSTS_PER_WORD * Short.SIZE);
        return ((word ^ tag(hash)) & GHOST_MASK) == 0;
    }

    private int ghostOf(long hash) {
        return scale(hash, slots / SLOTS_PER_GHOST_WORD * GHOSTS_PER_WORD);
    }
}
