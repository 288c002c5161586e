package io.stave.engine.repair;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Drops;
import java.io.IOException;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The changes that a repair will make.
 *
 * @param manifest the MANIFEST that it starts from; for a rebuild, a new one with the intact segments
 * @param damages the segments to replace, and what is salvaged from each
 * @param hints the intact segments whose hints are damaged
 * @param tables the file names of the unusable tables of the keydir image
 * @param drops all drops that can be read, including those that have ended. Complete only if data is lost
 * @param rebuild null unless the MANIFEST is rebuilt
 * @param unconfirmed the values that are kept, although a delete that no file has may have followed them
 * @param losses the keys whose values are gone. The caller deletes those with a missing blob once the store opens
 * @param mayHaveHeldDrops the segments whose lost bytes may have held a drop, so that its keys may be back
 * @param copies the files that are taken from backups first. The rest of the plan assumes that they are in place
 */
public record RepairPlan(
        Manifest manifest,
        List<Damage> damages,
        List<ListedSegment> hints,
        List<String> tables,
        Drops drops,
        @Nullable Rebuild rebuild,
        List<KeyRecord> unconfirmed,
        Losses losses,
        List<String> mayHaveHeldDrops,
        List<Copy> copies) {

    RepairPlan(Manifest manifest, List<Damage> damages, List<ListedSegment> hints, List<String> tables) {
        this(
                manifest,
                List.copyOf(damages),
                List.copyOf(hints),
                tables,
                Drops.of(manifest.unfinishedDrops(), 0),
                null,
                List.of(),
                Losses.NONE,
                List.of(),
                List.of());
    }

    /** Whether there is nothing to repair. */
    public boolean isEmpty() {
        return !changesSegments()
                && hints.isEmpty()
                && tables.isEmpty()
                && copies.isEmpty()
                && losses.blobs().isEmpty();
    }

    /** Whether segments or the MANIFEST are replaced. */
    public boolean changesSegments() {
        return !damages.isEmpty() || rebuild != null;
    }

    RepairPlan withDamages(List<Damage> all) {
        return new RepairPlan(
                manifest,
                List.copyOf(all),
                hints,
                tables,
                drops,
                rebuild,
                unconfirmed,
                losses,
                mayHaveHeldDrops,
                copies);
    }

    RepairPlan with(@Nullable Rebuild newManifest, List<KeyRecord> values) {
        return new RepairPlan(
                manifest, damages, hints, tables, drops, newManifest, values, losses, mayHaveHeldDrops, copies);
    }

    RepairPlan with(Manifest other) {
        return new RepairPlan(
                other, damages, hints, tables, drops, rebuild, unconfirmed, losses, mayHaveHeldDrops, copies);
    }

    RepairPlan with(Losses found) {
        return new RepairPlan(
                manifest, damages, hints, tables, drops, rebuild, unconfirmed, found, mayHaveHeldDrops, copies);
    }

    RepairPlan with(Drops readable) {
        return new RepairPlan(
                manifest, damages, hints, tables, readable, rebuild, unconfirmed, losses, mayHaveHeldDrops, copies);
    }

    RepairPlan withLostDrops(List<String> segments) {
        return new RepairPlan(manifest, damages, hints, tables, drops, rebuild, unconfirmed, losses, segments, copies);
    }

    RepairPlan withCopies(List<Copy> found) {
        return new RepairPlan(
                manifest, damages, hints, tables, drops, rebuild, unconfirmed, losses, mayHaveHeldDrops, found);
    }

    /** The damages of the store's own files. */
    List<Damage> ownDamages() {
        return damages.stream().filter(damage -> damage.backup() == null).toList();
    }

    /** Whether keys are known to be lost or in doubt, or may be. Unlike {@link #mayLoseRecords}, it needs a sign. */
    public boolean hasLosses() {
        return losses.keys() > 0
                || hasUnnamedLoss()
                || !mayHaveHeldDrops.isEmpty()
                || !unconfirmed.isEmpty()
                || (rebuild != null && (rebuild.missingSegments() > 0 || rebuild.endsAtBackup()));
    }

    /** Whether records may be lost that no hint names, and that therefore get no tombstone in their place. */
    boolean hasUnnamedLoss() {
        return damages.stream().anyMatch(damage -> damage.records() == null || damage.cut() != null);
    }

    /** Whether a file elsewhere may have a record that the repaired store lacks. */
    public boolean mayLoseRecords() {
        return rebuild != null || losses.keys() > 0 || hasUnnamedLoss() || !mayHaveHeldDrops.isEmpty();
    }

    /** The lost records that hints name. Tombstones take their place. */
    List<Damage.LostRecord> lostRecords() {
        return damages.stream()
                .flatMap(damage -> damage.records() == null ? Stream.empty() : damage.records().stream())
                .toList();
    }

    /**
     * Visits the records that the repair and the next open keep. {@code visitors} returns the visitor for a file name.
     */
    void walk(StoreDirectory directory, Function<String, RecordVisitor> visitors) throws IOException {
        walk(directory, Set.of(), visitors);
    }

    /** The same without some intact segments. */
    void walk(StoreDirectory directory, Set<ListedSegment> skipped, Function<String, RecordVisitor> visitors)
            throws IOException {
        Set<ListedSegment> intact = new LinkedHashSet<>(manifest.segments());
        intact.removeAll(skipped);
        ownDamages().forEach(damage -> intact.remove(damage.segment()));
        for (Damage damage : damages) {
            if (damage.kept() > 0) {
                RecordVisitor visitor = visitors.apply(damage.file());
                damage.salvage(directory, manifest.sequenceCeiling()).walk(record -> {
                    if (!damage.isDuplicate(record.sequence())) {
                        visitor.record(record);
                    }
                });
            }
        }
        Map<ListedSegment, Long> logEnds = LogParts.of(
                        directory,
                        manifest.sequenceCeiling(),
                        intact.stream().filter(segment -> !segment.isSealed()).toList())
                .stream()
                .collect(Collectors.toMap(LogPart::segment, LogPart::end));
        for (ListedSegment segment : intact) {
            long end = logEnds.getOrDefault(segment, segment.length());
            new Salvage(directory, manifest.sequenceCeiling(), segment, end)
                    .walk(visitors.apply(SegmentNames.segment(segment.id())));
        }
    }

    /**
     * The drops that the new MANIFEST lists. Those that have ended begin again if their tombstones may be lost, or a
     * newer put that made one unnecessary. A log that stays keeps its own, which the next open finds.
     */
    Drops unfinishedDrops() {
        if (rebuild != null || hasUnnamedLoss()) {
            return drops;
        }
        Set<Drop> listed = new HashSet<>(manifest.unfinishedDrops());
        Set<Long> replacedLog = damages.stream()
                .filter(damage -> !damage.segment().isSealed() && !damage.isSupplier())
                .map(damage -> damage.segment().id())
                .collect(Collectors.toSet());
        return Drops.of(
                drops.list().stream()
                        .filter(drop -> listed.contains(drop) || replacedLog.contains(drop.segmentId()))
                        .toList(),
                0);
    }

    /** Whether a lost record is a put that had been dropped, so that no value is lost with it. */
    public boolean wasDropped(Damage.LostRecord record) {
        return !record.tombstone() && drops.hide(KeyBytes.of(record.key()), record.version());
    }

    List<KeyRecord> undecided() {
        return rebuild == null ? List.of() : rebuild.undecided();
    }

    /** The segment files that leave the store. */
    List<String> replaced() {
        Stream<String> leftovers =
                rebuild == null ? Stream.of() : rebuild.leftovers().stream().map(Rebuild.Leftover::file);
        return Stream.concat(ownDamages().stream().map(Damage::file), leftovers).toList();
    }

    /**
     * Restricts the plan to segments that a later MANIFEST still lists in the same state. A segment that was merged or
     * sealed in the meantime only appeared to be damaged, and one that was added only appeared to be a spare.
     */
    RepairPlan stillListedBy(Manifest later) {
        List<Damage> listed = damages.stream()
                .filter(damage -> later.segment(damage.segment().id())
                        .filter(now -> now.isSealed() == damage.segment().isSealed())
                        .isPresent())
                .toList();
        boolean unsealed = listed.stream()
                .anyMatch(damage -> !damage.segment().isSealed() && !damage.isCollateral() && !damage.isDependent());
        List<Damage> confirmed = listed.stream()
                .filter(damage -> !damage.isDependent() && (unsealed || !damage.isCollateral()))
                .toList();
        Stream<Damage> dependents = damages.stream()
                .filter(damage -> damage.isDependent() && !confirmed.isEmpty())
                .filter(damage -> !damage.isSupplier()
                        || later.segment(damage.segment().id()).isEmpty());
        List<Damage> all = Stream.concat(confirmed.stream(), dependents).toList();
        List<String> files = all.stream().map(Damage::file).toList();
        return new RepairPlan(
                manifest,
                all,
                hints.stream()
                        .filter(segment -> later.segment(segment.id()).isPresent())
                        .toList(),
                tables,
                drops,
                null,
                unconfirmed.stream().filter(put -> files.contains(put.file())).toList(),
                losses,
                files.stream().filter(mayHaveHeldDrops::contains).toList(),
                copies);
    }

    /** The damage descriptions by file name. */
    Map<String, String> reasons() {
        Map<String, String> reasons = new TreeMap<>();
        damages.forEach(damage -> reasons.put(damage.file(), damage.reason()));
        hints.forEach(segment -> reasons.put(HintFile.name(segment.id()), "damaged"));
        tables.forEach(table -> reasons.put(table, "unusable"));
        losses.blobs().forEach(blob -> reasons.put(blob.file(), LogParts.MISSING_FILE));
        return reasons;
    }
}
