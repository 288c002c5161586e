package io.stave.compare.result;

import io.stave.compare.peer.DurabilityGuarantee;
import io.stave.compare.peer.Mode;
import java.util.Collection;

/** Ensures that a peer that fsyncs each put is never compared with one that does not. */
public final class Fairness {
    private Fairness() {}

    /** {@return whether a durability guarantee, which may be null, matches what the mode requires} */
    public static boolean admits(Mode mode, DurabilityGuarantee promise) {
        return promise != null && (promise == DurabilityGuarantee.FORCED) == (mode == Mode.FORCED);
    }

    /**
     * Checks the peers that are about to be compared.
     *
     * @throws IllegalArgumentException if only some of them fsync
     */
    public static void check(Collection<DurabilityGuarantee> together) {
        long forced = together.stream()
                .filter(promise -> promise == DurabilityGuarantee.FORCED)
                .count();
        if (forced != 0 && forced != together.size()) {
            throw new IllegalArgumentException(forced + " of " + together.size()
                    + " stores fsync and the others do not, so they cannot be compared");
        }
    }
}
