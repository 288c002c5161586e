package io.stave.engine.disk;

import io.stave.MergePolicy;

/** The amounts of garbage at which merging starts and at which writers are throttled. */
public final class GarbageThreshold {

    /** Writers are not throttled for less garbage than this, however small the store. */
    private static final long MIN_THROTTLE_BYTES = 4 << 20;

    private GarbageThreshold() {}

    /** The garbage at which merging starts. The ratio threshold is at least {@code minGarbage} bytes. */
    public static long forMerging(MergePolicy policy, long total, long minGarbage) {
        return Math.min(policy.deadBytes(), Math.max(minGarbage, (long) Math.ceil(policy.deadRatio() * total)));
    }

    /** The garbage above which writers are throttled. */
    static long forThrottling(MergePolicy policy, long total, long minGarbage) {
        return Math.max(forMerging(policy, total, minGarbage), Math.min(policy.deadBytes(), MIN_THROTTLE_BYTES));
    }
}
