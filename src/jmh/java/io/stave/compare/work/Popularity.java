package io.stave.compare.work;

import java.util.random.RandomGenerator;

/** Draws the numbers of keys. The popular ones are spread over the whole store. */
public enum Popularity {
    UNIFORM {
        @Override
        public long next(RandomGenerator random, long keys) {
            return random.nextLong(keys);
        }
    },

    /** Nine draws in ten go to a twentieth of the keys. */
    NINETY {
        @Override
        public long next(RandomGenerator random, long keys) {
            return random.nextInt(10) == 0 ? random.nextLong(keys) : random.nextLong(keys / 20) * 20;
        }
    },

    /**
     * Inverts the continuous Zipfian distribution with YCSB's exponent, since YCSB's generator is slower than a get.
     */
    ZIPFIAN {
        @Override
        public long next(RandomGenerator random, long keys) {
            double rest = 1 - 0.99;
            long rank = (long) Math.pow(1 + random.nextDouble() * (Math.pow(keys, rest) - 1), 1 / rest);
            return rank * 2_654_435_761L % keys;
        }
    };

    /** {@return a number from 0 to {@code keys - 1}} */
    public abstract long next(RandomGenerator random, long keys);
}
