package io.stave.engine.index;

import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.Location;
import io.stave.engine.keydir.TableMemory;

/**
 * Counts the unexpired keys among those of a key space that have an expiry. The keydir does not store expiries, and a
 * write must not read the record that it replaces, so they are kept here, off-heap. All spaces of a store share the
 * tables, since even an empty one takes tens of kilobytes. Not thread-safe.
 */
final class ExpiringKeys {

    /** An odd multiplier, which spreads consecutive numbers over a table without collisions. */
    private static final long SPREAD = 0x9E3779B97F4A7C15L;

    // The histogram has buckets of a millisecond, about a second and about 17 minutes.
    private static final int LEVELS = 3;
    private static final int LEVEL_BITS = 10;

    /** About two years, which are 65,536 of the longest buckets. */
    private static final long MAX_STEP_MILLIS = 1L << 36;

    /** The expiry of each key, by its fingerprint and space. */
    private final CompactKeydir expiries;

    /** The number of keys that expire in each bucket, by space and level. */
    private final CompactKeydir histogram;

    private final Location slot = new Location();
    private int lastId;

    ExpiringKeys(TableMemory memory) {
        this.expiries = new CompactKeydir(memory);
        this.histogram = new CompactKeydir(memory);
    }

    /** Starts an empty space at this time, in epoch milliseconds. */
    Space newSpace(long time) {
        lastId = Math.addExact(lastId, LEVELS);
        return new Space(lastId, time);
    }

    void close() {
        expiries.close();
        histogram.close();
    }

    /** The keys of one space. Only {@link #remove} and {@link ExpiringKeys#close} free their memory. */
    final class Space {
        private final int id;
        private final long salt;
        private long keys;

        // The number of keys that are unexpired at a time.
        private long live;
        private long time;

        private Space(int id, long time) {
            this.id = id;
            this.salt = Long.reverse(id * SPREAD);
            this.time = time;
        }

        boolean isEmpty() {
            return keys == 0;
        }

        /** Adds a key, unless it is known already. */
        void add(long high, int low, long expiry) {
            if (!expiries.find(high ^ salt, low, slot)) {
                int upper = (int) (expiry >> 32);
                expiries.put(high ^ salt, low, upper, (int) expiry & Integer.MAX_VALUE, (int) expiry >>> 31, 0, slot);
                count(expiry, 1);
            }
        }

        /** Removes a key if it is known. */
        void remove(long high, int low) {
            if (expiries.remove(high ^ salt, low, slot)) {
                count((long) slot.segment << 32 | (long) slot.length << 31 | slot.offset, -1);
            }
        }

        private void count(long expiry, int change) {
            keys += change;
            live += expiry > time ? change : 0;
            for (int level = 0; level < LEVELS; level++) {
                int count = expiringIn(expiry, level) + change;
                if (count == 0) {
                    histogram.remove(bucket(expiry, level), id + level, slot);
                } else {
                    histogram.put(bucket(expiry, level), id + level, 0, count, 0, 0, slot);
                }
            }
        }

        private long bucket(long millis, int level) {
            return (millis >> (LEVEL_BITS * level)) * SPREAD ^ salt;
        }

        private int expiringIn(long millis, int level) {
            return histogram.find(bucket(millis, level), id + level, slot) ? slot.offset : 0;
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
