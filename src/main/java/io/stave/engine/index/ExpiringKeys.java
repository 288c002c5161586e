package io.stave.engine.index;

import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;

/**
 * Counts the unexpired keys among those of a key space that have an expiry. The keydir does not store expiries, and a
 * write must not read the record that it replaces, so they are kept here, off-heap. Not thread-safe.
 */
final class ExpiringKeys {

    /** An odd multiplier, which spreads milliseconds over the table without collisions. */
    private static final long SPREAD = 0x9E3779B97F4A7C15L;

    /** The expiry of each key, by its fingerprint. */
    private final CompactKeydir expiries;

    /** The number of keys that expire in each millisecond. */
    private final CompactKeydir histogram;

    private final Location slot = new Location();
    private long keys;

    // The number of keys that are unexpired at a time, in epoch milliseconds.
    private long live;
    private long time;

    ExpiringKeys(TableMemory memory, long time) {
        this.expiries = new CompactKeydir(memory);
        this.histogram = new CompactKeydir(memory);
        this.time = time;
    }

    /** Adds a key, unless it is known already. */
    void add(long high, int low, long expiry) {
        if (!expiries.find(high, low, slot)) {
            expiries.put(
                    high, low, (int) (expiry >> 32), (int) expiry & Integer.MAX_VALUE, (int) expiry >>> 31, 0, slot);
            count(expiry, 1);
        }
    }

    /** Removes a key if it is known. */
    void remove(long high, int low) {
        if (expiries.remove(high, low, slot)) {
            count(expiry(slot), -1);
        }
    }

    private static long expiry(Location slot) {
        return (long) slot.segment << 32 | (long) slot.length << 31 | slot.offset;
    }

    private void count(long expiry, int change) {
        int count = expiringAt(expiry) + change;
        if (count == 0) {
            histogram.remove(expiry * SPREAD, 0, slot);
        } else {
            histogram.put(expiry * SPREAD, 0, 0, count, 0, 0, slot);
        }
        keys += change;
        live += expiry > time ? change : 0;
    }

    private int expiringAt(long millis) {
        return histogram.find(millis * SPREAD, 0, slot) ? slot.offset : 0;
    }

    /** Takes one step per millisecond since the last call, or one per key if those are fewer. */
    long live(long now) {
        long earlier = Math.min(time, now);
        long later = Math.max(time, now);
        if (Long.compareUnsigned(later - earlier, keys) <= 0) {
            for (long millis = later; millis > earlier; millis--) {
                live += now > time ? -expiringAt(millis) : expiringAt(millis);
            }
        } else {
            live = 0;
            expiries.forEachEntry((high, low, entry) -> live += expiry(entry) > now ? 1 : 0);
        }
        time = now;
        return live;
    }

    void close() {
        expiries.close();
        histogram.close();
    }
}
