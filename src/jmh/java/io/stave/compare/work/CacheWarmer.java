package io.stave.compare.work;

import io.stave.compare.peer.Store;

/**
 * Reads every key once before timing starts, to warm the page cache and the peer's own cache, which is empty in a new
 * process. It has a time limit, or a slow peer with many keys would never start.
 */
final class CacheWarmer {
    /** The time limit, as a multiple of a timed workload's duration. */
    private static final double LIMIT = 6;

    private static final int SOME = 64;

    private CacheWarmer() {}

    static void over(Store store, Context context) throws Exception {
        Values values = context.values();
        Keys keys = new Keys(false);
        byte[] key = new byte[Keys.BYTES];
        long start = System.nanoTime();
        long length = (long) (LIMIT * context.seconds() * 1e9);
        for (long number = 0; number < context.keyCount(); number++) {
            keys.fill(key, number);
            if (!values.belongs(store.get(key), number)) {
                throw Check.wrong(number);
            }
            if (number % SOME == 0 && System.nanoTime() - start > length) {
                return;
            }
        }
    }
}
