package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.common.Failures;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.CheckpointMarkers;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The read-only first phase of a repair, which verifies every record to find the damaged segments.
 *
 * <p>Sealed segments are repaired independently. Unsealed ones form a chain, so if the synced part of one is damaged,
 * all of them are rewritten and sealed ({@link LogParts}). A torn tail is not damage, since the next open truncates it.
 */
final class RepairInspection {

    static final String ADVICE = "Run 'stave repair --dry-run', with --from if you have backups. Also check the disk.";

    private final StoreDirectory directory;
    private final Manifest manifest;
    private final List<Damage> damages = new ArrayList<>();
    private final List<ListedSegment> hints = new ArrayList<>();
    private final Set<ListedSegment> withoutBlobs = new HashSet<>();
    private List<LogPart> log = List.of();

    RepairInspection(StoreDirectory directory, Manifest manifest) {
        this.directory = directory;
        this.manifest = manifest;
    }

    /**
     * Builds a repair plan.
     *
     * @throws CorruptionException if a segment was renamed or comes from another store, or if this is an interrupted
     *     checkpoint without a usable MANIFEST
     */
    static RepairPlan plan(StoreDirectory directory) throws IOException {
        Manifest manifest;
        try {
            manifest = ManifestFile.read(directory);
        } catch (CorruptionException e) {
            CheckpointMarkers.checkNotInterrupted(directory, e);
            return RebuildInspection.plan(directory, describe(e));
        } catch (NoSuchFileException e) {
            if (SegmentDiscovery.of(directory).lastId() == 0) {
                throw e;
            }
            CheckpointMarkers.checkNotInterrupted(directory);
            return RebuildInspection.plan(directory, LogParts.MISSING_FILE);
        }
        for (ListedSegment segment : manifest.segments()) {
            ReplacedSegments.checkStoreId(directory, segment);
        }
        String mismatch = ManifestCheck.mismatch(directory, manifest);
        // During a dry run, a writer may have replaced both the files and the MANIFEST.
        if (mismatch != null && ManifestFile.isCurrent(directory, manifest)) {
            return RebuildInspection.plan(directory, mismatch);
        }
        return plan(directory, manifest);
    }

    /** Builds a plan for a MANIFEST that is known to describe the files, and need not be installed. */
    static RepairPlan plan(StoreDirectory directory, Manifest manifest) throws IOException {
        RepairInspection inspection = new RepairInspection(directory, manifest);
        inspection.inspect();
        List<String> tables =
                List.copyOf(ImageInspection.of(directory).unusable().keySet());
        RepairPlan plan = new RepairPlan(manifest, inspection.damages, inspection.hints, tables);
        return plan.damages().isEmpty()
                ? inspection.withMissingBlobs(plan)
                : inspection.withLosses(inspection.withSpares(inspection.withDrops(plan)));
    }

    /** Spares an intact store the search for drops. */
    private RepairPlan withMissingBlobs(RepairPlan plan) throws IOException {
        RepairPlan found = withLosses(plan);
        return found.losses().blobs().isEmpty() ? found : withLosses(withDrops(plan));
    }

    private RepairPlan withDrops(RepairPlan plan) throws IOException {
        return plan.with(ReadableDrops.of(directory, plan, log));
    }

    private RepairPlan withLosses(RepairPlan plan) throws IOException {
        try {
            return plan.with(Losses.find(directory, plan, withoutBlobs));
        } catch (NoSuchFileException e) {
            return plan; // a writer has deleted a file during a dry run
        }
    }

    private RepairPlan withSpares(RepairPlan plan) throws IOException {
        try {
            List<FoundSegment> spares = new ArrayList<>();
            SegmentDiscovery files = SegmentDiscovery.of(directory);
            for (FoundSegment found : files.segments().values()) {
                if (manifest.segment(found.id()).isEmpty()
                        && manifest.knows(found.storeId())
                        && directory.exists(found.name())) {
                    spares.add(found);
                }
            }
            DoubtfulPuts doubtful = new DoubtfulPuts();
            RepairPlan supplied = SpareSegments.supply(directory, plan, manifest, spares, doubtful);
            List<String> lostDrops =
                    manifest.drops() == null ? List.of() : LostDrops.find(directory, files, plan, manifest, List.of());
            return supplied.with(null, doubtful.newest(directory, supplied)).withLostDrops(lostDrops);
        } catch (NoSuchFileException e) {
            return plan; // a writer has deleted a file during a dry run
        }
    }

    private void inspect() throws IOException {
        List<ListedSegment> unsealed = new ArrayList<>();
        for (ListedSegment segment : manifest.segments()) {
            if (segment.isSealed()) {
                String reason = reason(segment);
                if (reason != null) {
                    ReplacedSegments.checkRecords(directory, segment);
                    damages.add(salvage(directory, manifest.sequenceCeiling(), segment, segment.length(), reason));
                } else if (hasDamagedHint(segment)) {
                    hints.add(segment);
                }
            } else {
                ReplacedSegments.checkRecords(directory, segment);
                unsealed.add(segment);
            }
        }
        log = LogParts.of(directory, manifest.sequenceCeiling(), unsealed);
        if (log.stream().anyMatch(part -> part.reason() != null)) {
            rewriteLog(Damage.COLLATERAL);
        } else if (damages.stream().anyMatch(damage -> damage.records() == null) && logHasDrops()) {
            rewriteLog(Damage.WITH_DROPS); // the next open would otherwise find their ends
        }
    }

    private void rewriteLog(String ifIntact) throws IOException {
        for (LogPart part : log) {
            String reason = part.reason() == null ? ifIntact : part.reason();
            damages.add(salvage(directory, manifest.sequenceCeiling(), part.segment(), part.end(), reason));
        }
    }

    private boolean logHasDrops() throws IOException {
        for (LogPart part : manifest.drops() == null ? List.<LogPart>of() : log) {
            Salvage salvage = new Salvage(directory, manifest.sequenceCeiling(), part.segment(), part.end());
            try {
                salvage.walk(record -> {});
            } catch (NoSuchFileException e) {
                continue; // a writer has deleted it during a dry run
            }
            if (salvage.lastDropSequence() > 0) {
                return true;
            }
        }
        return false;
    }

    /** Returns a description of the damage in a sealed segment, or null if it is intact. */
    private @Nullable String reason(ListedSegment segment) throws IOException {
        try {
            if (!check(directory, segment)) {
                withoutBlobs.add(segment);
            }
            return segment.damaged() ? "it was found damaged earlier, and no record of it is lost" : null;
        } catch (CorruptionException e) {
            return describe(e);
        } catch (NoSuchFileException e) {
            return LogParts.MISSING_FILE;
        }
    }

    static String describe(CorruptionException e) {
        return "at offset " + e.offset() + ": expected " + e.expected() + ", found " + e.actual();
    }

    private boolean hasDamagedHint(ListedSegment segment) throws IOException {
        try {
            SegmentHint.verify(directory, segment, manifest.secret().hash());
            return false;
        } catch (BadHintException e) {
            return directory.exists(HintFile.name(segment.id()));
        }
    }

    /**
     * Verifies an entire sealed segment, and returns whether it refers to blobs.
     *
     * @throws CorruptionException if it does not match its MANIFEST entry
     * @throws NoSuchFileException if it is missing
     */
    static boolean check(StoreDirectory directory, ListedSegment segment) throws IOException {
        String name = SegmentNames.segment(segment.id());
        try (ReadableFile file = directory.open(name)) {
            boolean[] blobs = {false};
            SegmentVerifier.scan(file, segment, record -> blobs[0] |= record.kind() == RecordKind.BLOB);
            return blobs[0];
        } catch (CorruptionException e) {
            throw Failures.withAdvice(e, ADVICE);
        }
    }

    /** Determines what can be salvaged from a segment. */
    static Damage salvage(
            StoreDirectory directory, long sequenceCeiling, ListedSegment segment, long end, String reason)
            throws IOException {
        String name = SegmentNames.segment(segment.id());
        Salvage salvage = new Salvage(directory, sequenceCeiling, segment, end);
        DictionaryCopies copies;
        try {
            salvage.walk(record -> {});
            copies = salvage.dictionaryCopies();
        } catch (NoSuchFileException e) {
            return gone(directory, segment, end, name, reason);
        }
        String description = reason;
        List<Damage.Range> lost = salvage.lost();
        if (copies != null && isTruncated(segment, copies, lost)) {
            description = "it does not end with a copy of its compression dictionary, so it was truncated";
            lost = withLostEnd(lost, end, copies);
        } else if (copies != null && copies.isDamaged()) {
            description = copies.damage()
                    + (copies.isLost() ? ", so every compressed value is lost" : ", so the repair restores it")
                    + "; first error " + reason;
            lost = between(copies, lost);
        }
        return new Damage(
                segment,
                name,
                description,
                end,
                salvage.kept(),
                lost,
                salvage.tail(),
                lostRecords(directory, segment, lost));
    }

    /** Where no other file has the segment's length, damage must begin no later than the second copy should. */
    private static boolean isTruncated(ListedSegment segment, DictionaryCopies copies, List<Damage.Range> lost) {
        return segment.digest() == 0
                && segment.isSealed()
                && copies.firstIntact()
                && !copies.secondIntact()
                && lost.stream()
                        .noneMatch(range -> range.from() <= copies.recordsTo() && copies.recordsTo() < range.to());
    }

    /** At least the second copy is missing. */
    private static List<Damage.Range> withLostEnd(List<Damage.Range> lost, long end, DictionaryCopies copies) {
        List<Damage.Range> ranges = new ArrayList<>(lost);
        if (ranges.stream().noneMatch(range -> range.to() == end)) {
            ranges.add(new Damage.Range(end, end + copies.recordsFrom() - SegmentHeader.LENGTH));
        }
        return ranges;
    }

    /** Excludes a copy of the dictionary from the lost ranges, since the repair restores it. */
    private static List<Damage.Range> between(DictionaryCopies copies, List<Damage.Range> lost) {
        return lost.stream()
                .map(range -> new Damage.Range(
                        Math.max(range.from(), copies.recordsFrom()), Math.min(range.to(), copies.recordsTo())))
                .filter(range -> range.from() < range.to())
                .toList();
    }

    private static Damage gone(
            StoreDirectory directory, ListedSegment segment, long known, String name, String reason) {
        long end = known == Salvage.WHOLE_FILE ? segment.length() : known;
        return new Damage(
                segment,
                name,
                reason,
                end,
                0,
                end <= SegmentHeader.LENGTH ? List.of() : List.of(new Damage.Range(SegmentHeader.LENGTH, end)),
                null,
                lostRecords(directory, segment, List.of(new Damage.Range(0, Long.MAX_VALUE))));
    }

    /** Returns the hint file's entries within the lost ranges, or null if there is no valid hint file. */
    static @Nullable List<Damage.LostRecord> lostRecords(
            StoreDirectory directory, ListedSegment segment, List<Damage.Range> lost) {
        List<Damage.LostRecord> records = new ArrayList<>();
        if (lost.isEmpty()) {
            return List.of();
        }
        if (!segment.isSealed()) {
            return null;
        }
        // A lost dictionary can leave as many ranges as there are records.
        NavigableMap<Long, Long> ends = new TreeMap<>();
        lost.forEach(range -> ends.merge(range.from(), range.to(), Math::max));
        try (HintReader hint = SegmentHint.open(directory, segment)) {
            hint.read(entry -> {
                Map.Entry<Long, Long> range = ends.floorEntry(entry.offset());
                if (range != null && entry.offset() < range.getValue()) {
                    records.add(new Damage.LostRecord(
                            entry.offset(), entry.length(), entry.sequence(), entry.tombstone(), entry.key()));
                }
            });
            return List.copyOf(records);
        } catch (BadHintException e) {
            return null;
        }
    }
}
