package io.stave.engine.keydir;

import java.nio.ByteBuffer;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Combinators;
import net.jqwik.api.RandomDistribution;

/** Generates fingerprints: ordinary ones, and adversarial ones that require knowledge of the hash secret. */
final class Fingerprints {

    /** Bits of the fingerprint within a stripe. */
    private static final int IN_STRIPE = Long.SIZE - SlotTable.STRIPE_BITS;

    private Fingerprints() {}

    /** A test key. For keydirs that store whole keys, its bytes are those of its fingerprint. */
    record Key(long high, int low) implements io.stave.engine.keydir.Key {
        @Override
        public int length() {
            return Long.BYTES + Integer.BYTES;
        }

        @Override
        public void copyTo(byte[] target) {
            ByteBuffer.wrap(target).putLong(high).putInt(low);
        }
    }

    /** Generates key {@code i} of {@code count} keys of one distribution. */
    interface Family {
        Key key(int i, int count);
    }

    /** Key distributions, from uniform to adversarial. */
    static Arbitrary<Family> families() {
        return Combinators.combine(
                        Arbitraries.of(
                                "even",
                                "one stripe",
                                "same high",
                                "first home",
                                "last home",
                                "one run",
                                "two runs",
                                "edges"),
                        Arbitraries.longs())
                .as(Fingerprints::family);
    }

    /** Uniformly distributed counts from 1 to {@code most}. */
    static Arbitrary<Integer> evenlyUpTo(int most) {
        return Arbitraries.integers()
                .between(1, most)
                .withDistribution(RandomDistribution.uniform())
                .withoutEdgeCases();
    }

    static Family family(String name, long seed) {
        long stripe = seed << IN_STRIPE;
        return new Family() {
            @Override
            public Key key(int i, int count) {
                return switch (name) {
                    case "even" -> new Key(mix(seed + i), (int) mix(seed - i));
                    case "one stripe" -> new Key(stripe | mix(seed + i) >>> SlotTable.STRIPE_BITS, i);
                    case "same high" -> new Key(seed, i);
                    case "first home" ->
                        new Key(stripe + 2 + i / 3, i % 3); // skips 0 and 1, which share a representation
                    case "last home" -> new Key(stripe + (1L << IN_STRIPE) - 1 - i / 2, i);
                    case "one run" -> new Key(stripe + (1L << IN_STRIPE - 1) + i, 0);
                    case "two runs" -> new Key(stripe + (1L << IN_STRIPE - 2) * (1 + i % 2) + i / 7, i);
                    default -> edge(i);
                };
            }

            @Override
            public String toString() {
                return name + ", seed " + seed;
            }
        };
    }

    /** Returns keys near zero, which marks empty slots, and near the sign boundaries. */
    private static Key edge(int i) {
        long[] highs = {2, -1, -2, Long.MIN_VALUE, Long.MAX_VALUE, 1L << IN_STRIPE, (1L << IN_STRIPE) - 1, 0};
        return new Key(highs[i % highs.length], i / highs.length % 4 << 30 | i / 32);
    }

    /** The finalizer of SplitMix64. */
    static long mix(long x) {
        long z = x * 0x9e3779b97f4a7c15L;
        z = (z ^ z >>> 30) * 0xbf58476d1ce4e5b9L;
        z = (z ^ z >>> 27) * 0x94d049bb133111ebL;
        return z ^ z >>> 31;
    }
}
