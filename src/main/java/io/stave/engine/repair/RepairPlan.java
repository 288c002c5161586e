package io.stave.engine.repair;

import io.stave.engine.format.manifest.Manifest;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The changes that a repair will make.
 *
 * @param manifest the MANIFEST that it starts from
 * @param damages the segments to replace, and what is salvaged from each
 */
public record RepairPlan(Manifest manifest, List<Damage> damages) {

    /** Whether there is nothing to repair. */
    public boolean isEmpty() {
        return damages.isEmpty();
    }

    /**
     * Restricts the plan to segments that a later MANIFEST still lists in the same state. A segment that was merged or
     * sealed in the meantime only appeared to be damaged.
     */
    RepairPlan stillListedBy(Manifest later) {
        List<Damage> listed = damages.stream()
                .filter(damage -> later.segment(damage.segment().id())
                        .filter(now -> now.isSealed() == damage.segment().isSealed())
                        .isPresent())
                .toList();
        boolean unsealed = listed.stream().anyMatch(damage -> !damage.segment().isSealed() && !damage.isCollateral());
        return new RepairPlan(
                manifest,
                listed.stream()
                        .filter(damage -> unsealed || !damage.isCollateral())
                        .toList());
    }

    /** The damage descriptions by file name. */
    Map<String, String> reasons() {
        Map<String, String> reasons = new TreeMap<>();
        damages.forEach(damage -> reasons.put(damage.file(), damage.reason()));
        return reasons;
    }
}
