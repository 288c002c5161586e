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
 */
record Trial(Fault fault, String kind, @Nullable CallSite site, int hit) {

    static final Trial BASELINE = new Trial(new Fault("baseline", List.of(), List.of()), "", null, 0);

    Rule target() {
        return fault.targets().get(0);
    }

    boolean cutsPower() {
        return SiteFault.of(this).orElse(null) == SiteFault.POWER_CUT;
    }

    Trial onFirstHit() {
        return new Trial(fault, kind, site, 1);
    }
}
