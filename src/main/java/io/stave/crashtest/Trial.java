package io.stave.crashtest;

import io.stave.crashtest.runner.Fault;
import io.stave.crashtest.runner.Rule;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One run of the workload under a fault.
 *
 * @param kind is equal for faults that the application cannot tell apart; every kind must be tried
 * @param site the application's call that the fault is aimed at, or null if its rule alone decides where it strikes
 * @param hit which arrival at the site or the rule triggers the fault, from 1; 0 to go by the rule's settings
 * @param killAt the state in which the {@link Recorder} kills the child, or null if the run is not recorded
 */
record Trial(
        Fault fault,
        String kind,
        @Nullable CallSite site,
        int hit,
        @Nullable CrashState killAt) {

    private static final Fault NONE = new Fault("baseline", List.of(), List.of());

    static final Trial BASELINE = new Trial(NONE, "", null, 0);
    static final Trial RECORDED_BASELINE = recordedUntil(CrashState.NEVER);

    Trial(Fault fault, String kind, @Nullable CallSite site, int hit) {
        this(fault, kind, site, hit, null);
    }

    static Trial recordedUntil(CrashState killAt) {
        return new Trial(NONE, "", null, 0, killAt);
    }

    boolean isBaseline() {
        return equals(BASELINE) || equals(RECORDED_BASELINE);
    }

    Rule target() {
        return fault.targets().get(0);
    }

    boolean cutsPower() {
        return SiteFault.of(this).orElse(null) == SiteFault.POWER_CUT;
    }

    /** Returns the same fault with an aim that is easier to hit, or null if there is none. */
    @Nullable
    Trial retry() {
        if (hit > 1) {
            return new Trial(fault, kind, site, 1);
        }
        return site == null || site.isFromAnyCaller() ? null : new Trial(fault, kind, site.fromAnyCaller(), 1);
    }
}
