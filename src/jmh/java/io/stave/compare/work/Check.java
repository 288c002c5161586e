package io.stave.compare.work;

import io.stave.compare.peer.Store;
import java.util.SplittableRandom;

/** Verifies a store's contents outside the timed section, so that no peer can win by returning wrong data. */
final class Check {
    private static final int SAMPLE = 2_000;

    private Check() {}

    /** Verifies every byte of a sample of keys 0 to {@code count} − 1, and checks a sample of absent keys. */
    static void sample(Store store, Keys keys, Values values, long count, long seed) throws Exception {
        SplittableRandom random = new SplittableRandom(seed);
        byte[] key = new byte[Keys.BYTES];
        for (int i = 0; i < SAMPLE; i++) {
            long number = i == 0 ? 0 : i == 1 ? count - 1 : random.nextLong(count);
            keys.fill(key, number);
            if (!values.whole(store.get(key), number)) {
                throw wrong(number);
            }
            keys.fill(key, Keys.ABSENT + number);
            if (store.get(key) != null) {
                throw new WrongResultException(
                        "got a value for key " + (Keys.ABSENT + number) + ", which was never put");
            }
        }
    }

    static WrongResultException wrong(long number) {
        return new WrongResultException("wrong or missing value for key " + number);
    }
}
