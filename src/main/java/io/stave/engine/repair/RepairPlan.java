package io.stave.engine.repair;

import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The changes that a repair will make.
 *
 * @param manifest the MANIFEST that it starts from; for a rebuild, a new one with the intact segments
 * @param damages the segments to replace, and what is salvaged from each
 * @param hints the intact segments whose hints are damaged
 * @param tables the file names of the unusable tables of the keydir image
 * @param rebuild null unless the MANIFEST is rebuilt
 */
public record RepairPlan(
        Manifest manifest,
        List<Damage> damages,
        List<ListedSegment> hints,
        List<String> tables,
        @Nullable Rebuild rebuild) {

    /** Whether there is nothing to repair. */
    public boolean isEmpty() {
        return !changesSegments() && hints.isEmpty() && tables.isEmpty();
    }

    /** Whether more than hints and tables is repaired. */
    public boolean changesSegments() {
        return !damages.isEmpty() || rebuild != null;
    }

    List<Rebuild.UndecidedKey> undecided() {
        return rebuild == null ? List.of() : rebuild.undecided();
    }

    /** The segment files that leave the store. */
    List<String> replaced() {
        Stream<String> leftovers =
                rebuild == null ? Stream.of() : rebuild.leftovers().stream().map(Rebuild.Leftover::file);
        return Stream.concat(damages.stream().map(Damage::file), leftovers).toList();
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
                        .toList(),
                hints.stream()
                        .filter(segment -> later.segment(segment.id()).isPresent())
                        .toList(),
                tables,
                null);
    }

    /** The damage descriptions by file name. */
    Map<String, String> reasons() {
        Map<String, String> reasons = new TreeMap<>();
        damages.forEach(damage -> reasons.put(damage.file(), damage.reason()));
        hints.forEach(segment -> reasons.put(HintFile.name(segment.id()), "damaged"));
        tables.forEach(table -> reasons.put(table, "unusable"));
        return reasons;
    }
}
