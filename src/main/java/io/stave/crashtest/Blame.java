package io.stave.crashtest;

import io.stave.crashtest.runner.Rule;
import java.util.List;

/** Names the line of the application that a failed trial points to. */
final class Blame {

    private Blame() {}

    /**
     * Returns a sentence that ends with stack frames.
     *
     * @param fired whether the trial's fault was injected
     * @param begun the call site of each write that began, in order
     * @param failed the call site of each write that the store failed, in order
     */
    static String describe(Trial trial, boolean fired, List<String> begun, List<String> failed) {
        CallSite site = trial.site();
        if (fired && site != null) {
            return SiteFault.of(trial).orElseThrow().blame + site.frames();
        }
        if (!failed.isEmpty()) {
            // Later failures follow from the first, if that stopped the store.
            return "the first write that failed began" + failed.get(0);
        }
        String last = begun.isEmpty() ? "no write had begun" : "the last write began" + begun.get(begun.size() - 1);
        return fired && trial.fault().is(Rule.Kind.FAILURE) ? "no write was seen to fail; " + last : last;
    }
}
