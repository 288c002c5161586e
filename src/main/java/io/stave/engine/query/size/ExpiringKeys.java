package io.stave.engine.query.size;

import io.stave.engine.keydir.FingerprintTable;
import io.stave.engine.keydir.TableMemory;

/**
 * Counts the unexpired keys among those of a key space that have an expiry. The keydir does not store expiries, and a
 * write must not read the record that it replaces, so they are kept here, off-heap. All spaces of a store share one
 * table, so that the heap does not grow with their number. Not thread-safe.
 */
final class ExpiringKeys {

    /** An odd multiplier, which spreads consecutive numbers over a table without collisions. */
    private static final long SPREAD = 0x9E3779B97F4A7C15L;

    // The histogram has buckets of a millisecond, about a second and about 17 minutes.
    private static final int LEVELS = 3;
    private static final int LEVEL_BITS = 10;

    /** About two years, which are 65,536 of the longest buckets. */
    private static final long MAX_STEP_MILLIS = 1L << 36;

    /**
     * Holds the expiry of each key, tagged with the id of its space. It also holds the histogram: the number of keys
     * that expire in each bucket, tagged with the negated sum of that id and the level.
     */
    private final FingerprintTable table;

    private final FingerprintTable.Found found = new FingerprintTable.Found();
    private int lastId;

    ExpiringKeys(TableMemory memory) {
        this.table = new FingerprintTable(memory, FingerprintTable.Filter.ALL, 0);
    }

    /** Starts an empty space at this time, in epoch milliseconds. */
    Space newSpace(long time) {
        lastId = Math.addExact(lastId, LEVELS);
        return new Space(lastId, time);
    }

    /** The memory in use. Thread-safe. */
    long bytes() {
        return table.bytes();
    }

    void close() {
        table.close();
    }

    private boolean find(long high, int low, long tag) {
        return table.find(high, low, tag, found) && found.tag == tag;
    }

    /** The keys of one space. Only {@link #remove} and {@link ExpiringKeys#close} free their memory. */
    final class Space {
        private final int id;
        private long keys;

        // The number of keys that are unexpired at a time.
        private long live;
        private long time;

        private Space(int id, long time) {
            this.id = id;
            this.time = time;
        }

        boolean isEmpty() {
            return keys == 0;
        }

        /** Adds a key, unless it is known already. */
        void add(long high, int low, long expiry) {
            if (!find(high, low, id)) {
                table.put(high, low, id, expiry);
                count(expiry, 1);
            }
        }

        /** Removes a key if it is known. */
        void remove(long high, int low) {
            if (find(high, low, id)) {
                long expiry = found.value;
                table.remove(high, low, id);
                count(expiry, -1);
            }
        }

        private void count(long expiry, int change) {
            keys += change;
            live += expiry > time ? change : 0;
            for (int level = 0; level < LEVELS; level++) {
                long count = expiringIn(expiry, level) + change;
                if (count == 0) {
                    table.remove(bucket(expiry, level), 0, -(id + level));
                } else {
                    table.put(bucket(expiry, level), 0, -(id + level), count);
                }
            }
        }

        /** Stands in for a fingerprint, so it must be well mixed. Different buckets of a level never collide. */
        private long bucket(long millis, int level) {
            long mixed = ((millis >> (LEVEL_BITS * level)) + (id + level) * SPREAD) * SPREAD;
            return (mixed ^ mixed >>> Integer.SIZE) * SPREAD;
        }

        private long expiringIn(long millis, int level) {
            return find(bucket(millis, level), 0, -(id + level)) ? found.value : 0;
        }

        /** Whether {@link #live} can be called for this time. */
        boolean reaches(long now) {
            return isEmpty() || Long.compareUnsigned(Math.max(time, now) - Math.min(time, now), MAX_STEP_MILLIS) <= 0;
        }

        /** Takes a few thousand steps at most, and one per 17 minutes since the last call. */
        long live(long now) {
            long between = isEmpty() ? 0 : expiringWithin(Math.min(time, now) + 1, Math.abs(now - time));
            live += now > time ? -between : between;
            time = now;
            return live;
        }

        private long expiringWithin(long start, long millis) {
            long sum = 0;
            for (long done = 0; done < millis; ) {
                int aligned = Long.numberOfTrailingZeros(start + done);
                int fitting = Long.SIZE - 1 - Long.numberOfLeadingZeros(millis - done);
                int level = Math.min(LEVELS - 1, Math.min(aligned, fitting) / LEVEL_BITS);
                sum += expiringIn(start + done, level);
                done += 1L << (LEVEL_BITS * level);
            }
            return sum;
        }
    }
}
