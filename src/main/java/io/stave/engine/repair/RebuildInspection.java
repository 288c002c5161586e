package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.LossRecord;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.Provenance;
import io.stave.engine.format.manifest.Stamp;
import io.stave.engine.format.manifest.StoreSecret;
import io.stave.engine.format.segment.CompressedRecords;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentCompression;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentLink;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.RandomBytes;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Plans a new MANIFEST from the segments alone. Read-only.
 *
 * <p>The newest record of each key wins, so the store is the union of its segments, except for:
 *
 * <ul>
 *   <li>segments that {@link MergedFile} shows to be obsolete, whose puts may have lost their tombstones (I6). They
 *       serve as {@link SpareSegments};
 *   <li>second copies of a record, which an interrupted merge leaves (I3);
 *   <li>the torn tail of the log, which recovery would also drop (I4).
 * </ul>
 */
final class RebuildInspection {

    /** Versions to skip. The highest ones may be gone: merges drop records, and each crash skips 2^24. */
    static final long SEQUENCE_MARGIN = 1L << 36;

    /** File ids to skip, for the same reason. */
    static final long ID_MARGIN = 1L << 24;

    private static final long NO_CEILING = Long.MAX_VALUE;

    private static final String DIVERGED_ADVICE = "Move the files that came from the other copy out of the directory,"
            + " including its MANIFEST and MERGED, and repair again.";

    private final StoreDirectory directory;
    private final SegmentDiscovery files;
    private final @Nullable Manifest merged;
    private final RebuildWarnings warnings;
    private final SegmentScanner scanner = new SegmentScanner();

    private final SequenceSet seen = new SequenceSet();
    private final SequenceSet logged = new SequenceSet();
    private final SequenceSet dropsRead = new SequenceSet();
    private final UnrecordedMerges merges;

    private final List<ListedSegment> intact = new ArrayList<>();
    private final List<Damage> damages = new ArrayList<>();
    private final List<Rebuild.Leftover> leftovers = new ArrayList<>();

    /** The leftovers that have lost bytes. */
    private final List<LostDrops.Missing> unreadable = new ArrayList<>();

    /** The lengths that segments before the tail had according to their successors, by id. 0 if unknown. */
    private final Map<Long, Long> linkedLengths = new HashMap<>();

    private long lastDropSequence;

    /** The highest that a hint names as lost. No segment is missing if the next one continues from there. */
    private long lastLostSequence;

    /** By sequence. */
    private final Map<Long, Drop> drops = new TreeMap<>();

    private RebuildInspection(StoreDirectory directory, SegmentDiscovery files) {
        this.directory = directory;
        this.files = files;
        this.merged = files.merged();
        // With a list, only a copy explains that inputs of an unrecorded merge are missing.
        this.merges = new UnrecordedMerges(merged != null);
        this.warnings = new RebuildWarnings(directory, files);
    }

    /**
     * Reads every segment.
     *
     * @param reason what is wrong with the old MANIFEST
     * @throws CorruptionException if a segment was renamed or comes from another store or copy
     */
    static RepairPlan plan(StoreDirectory directory, String reason) throws IOException {
        return plan(directory, reason, directory);
    }

    /** The same for a copy of the files of {@code original}. */
    static RepairPlan plan(StoreDirectory directory, String reason, StoreDirectory original) throws IOException {
        RepairPlan plan =
                new RebuildInspection(directory, SegmentDiscovery.of(directory).withNewestList()).plan(reason);
        if (original.exists(StoreFiles.CHECKPOINT)) {
            plan = plan.with(
                    Objects.requireNonNull(plan.rebuild()).withWarning(RebuildWarnings.IS_CHECKPOINT),
                    plan.unconfirmed());
        }
        return plan.with(Losses.find(directory, plan, Set.of()));
    }

    private RepairPlan plan(String reason) throws IOException {
        leftovers.addAll(files.unidentified());
        files.destroyed().forEach(id -> unreadable.add(new LostDrops.Missing(id, SegmentNames.segment(id))));
        if (merged != null) {
            merged.unfinishedDrops().forEach(drop -> drops.put(drop.sequence(), drop));
        }
        NavigableMap<Long, FoundSegment> live = new TreeMap<>();
        List<FoundSegment> spares = new ArrayList<>();
        for (FoundSegment segment : files.segments().values()) {
            if (!isObsolete(segment)) {
                live.put(segment.id(), segment);
            } else if (directory.exists(segment.name())) {
                spares.add(segment);
            }
        }
        Map<Long, LogPart> tail = tail(live);
        for (FoundSegment segment : live.values()) {
            if (!tail.containsKey(segment.id())) {
                readLink(segment);
            }
        }
        for (FoundSegment segment : live.values()) {
            checkDescends(segment, live.headMap(segment.id(), false));
            inspect(segment, tail.get(segment.id()));
            checkContinues(segment);
        }
        // A record is not lost if another segment has a copy.
        damages.replaceAll(damage -> damage.withRecords(record -> seen.add(record.version())));
        return complete(new RepairPlan(manifest(), damages, List.of(), List.of()), spares, reason);
    }

    /** Adds what the spares supply, and the keys whose fate the files leave open. */
    private RepairPlan complete(RepairPlan union, List<FoundSegment> spares, String reason) throws IOException {
        DoubtfulPuts doubtful = new DoubtfulPuts();
        RepairPlan plan = merged == null ? union : SpareSegments.supply(directory, union, merged, spares, doubtful);
        Set<String> rewritten = Set.copyOf(plan.replaced());
        spares.stream()
                .filter(spare -> !rewritten.contains(spare.name()))
                .forEach(spare -> leftovers.add(new Rebuild.Leftover(spare.name(), "it is obsolete")));
        merges.collect(doubtful);
        List<KeyRecord> puts = doubtful.newest(directory, plan);
        List<KeyRecord> undecided = puts.stream().filter(merges::wasDropped).toList();
        List<LostDrops.Missing> absent = warnings.missing();
        List<LostDrops.Missing> missing = new ArrayList<>(unreadable);
        missing.addAll(absent);
        List<String> lostDrops = LostDrops.find(directory, files, union, merged, missing);
        return plan.with(
                        new Rebuild(
                                reason,
                                List.copyOf(leftovers),
                                undecided,
                                absent.size(),
                                warnings.namesWithoutFile(),
                                unreadable.stream().map(LostDrops.Missing::name).toList(),
                                false,
                                warnings.list(damages, unreadable, lostDrops)),
                        puts.stream().filter(put -> !merges.wasDropped(put)).toList())
                .withLostDrops(lostDrops);
    }

    private boolean isObsolete(FoundSegment segment) throws IOException {
        if (merged == null
                || !merged.knows(segment.storeId())
                || segment.id() > merged.segmentIdCeiling()
                || merged.segment(segment.id()).isPresent()) {
            return false;
        }
        if (segment.isOutput()) {
            return true;
        }
        // A segment of the log gets its id some time before it is listed.
        SequenceSet sequences = new SequenceSet();
        if (directory.exists(segment.name())) {
            new Salvage(directory, NO_CEILING, segment.unsealed(), Salvage.WHOLE_FILE)
                    .walk(record -> sequences.add(record.sequence()));
        } else {
            List<Damage.LostRecord> hinted = missing(segment).records();
            Objects.requireNonNullElse(hinted, List.<Damage.LostRecord>of())
                    .forEach(record -> sequences.add(record.version()));
        }
        if (sequences.size() == 0) { // it may hold only drops. The log lists its segments in id order
            return merged.segments().stream().anyMatch(later -> !later.isSealed() && later.id() > segment.id());
        }
        return sequences.max() <= ManifestEditor.lastKnownSequence(merged);
    }

    /** Finds where the log ends in its newest segments, the only ones that a crash can have torn. */
    private Map<Long, LogPart> tail(NavigableMap<Long, FoundSegment> live) throws IOException {
        FoundSegment segment = null;
        for (FoundSegment last : live.descendingMap().values()) {
            if (last.isLog() && dataEnd(last) > SegmentHeader.LENGTH) {
                segment = last;
                break;
            }
        }
        List<ListedSegment> unsealed = new ArrayList<>();
        for (;
                segment != null && !segment.isSealed();
                segment = live.headMap(segment.id()).get(segment.predecessorId())) {
            unsealed.add(0, segment.unsealed());
        }
        return LogParts.of(directory, NO_CEILING, unsealed).stream()
                .collect(Collectors.toMap(part -> part.segment().id(), part -> part));
    }

    private void readLink(FoundSegment segment) throws IOException {
        SegmentHeader header = segment.header();
        if (header != null && header.predecessorId() != 0) {
            try (ReadableFile file = directory.open(segment.name())) {
                linkedLengths.merge(header.predecessorId(), SegmentLink.predecessorLength(file, header), Math::max);
            }
        }
    }

    private long dataEnd(FoundSegment segment) throws IOException {
        try (ReadableFile file = directory.open(segment.name())) {
            return RecordSearch.dataEnd(file, SegmentHeader.LENGTH);
        }
    }

    /**
     * A restored store continues the ids and sequences of its origin. The sequences of an unrelated store collide with
     * them, and would hide or replace records.
     */
    private void checkDescends(FoundSegment segment, NavigableMap<Long, FoundSegment> older) {
        FoundSegment previous = older.isEmpty() ? segment : older.lastEntry().getValue();
        if (previous.storeId().equals(segment.storeId())) {
            return;
        }
        boolean unrelated = merged == null
                ? (segment.isLog() && segment.baseSequence() <= seen.max())
                        || older.values().stream()
                                .anyMatch(other -> other.storeId().equals(segment.storeId()))
                : !merged.knows(segment.storeId()) || !merged.knows(previous.storeId());
        if (unrelated) {
            throw new CorruptionException(
                    segment.name(),
                    0,
                    "a segment of store " + previous.storeId() + ", like " + previous.name(),
                    "one of store " + segment.storeId(),
                    "Move the files of the other store out of this directory, and repair again.");
        }
    }

    /** Only a segment of the same open names a predecessor (I21). */
    private void checkContinues(FoundSegment segment) {
        FoundSegment predecessor = files.segments().get(segment.predecessorId());
        if (predecessor != null && Provenance.differInEpoch(predecessor.nonce(), segment.nonce())) {
            throw new CorruptionException(
                    segment.name(),
                    0,
                    "a segment that continues " + predecessor.name(),
                    "one that continues another file of that name, so the directory mixes two copies of this store",
                    DIVERGED_ADVICE);
        }
    }

    /** Lists a segment as it is, plans to rewrite it, or sets it aside. {@code part} is null outside the tail. */
    private void inspect(FoundSegment segment, @Nullable LogPart part) throws IOException {
        if (!directory.exists(segment.name())) {
            add(missing(segment));
            return;
        }
        Scanned scanned = scan(segment, part);
        if (scanned.damage != null && segment.isSealed()) {
            ReplacedSegments.checkAgainstHint(directory, segment.sealed());
        }
        Salvage salvage = new Salvage(directory, NO_CEILING, scanned.entry, scanned.end);
        long lastSequence = Math.max(seen.max(), Math.max(lastDropSequence, lastLostSequence));
        SequenceSet duplicates = new SequenceSet();
        Provenance provenance = merged == null ? null : segment.provenance(merged);
        long lastListed = merged == null ? 0 : merged.lastSealedSequence();
        salvage.walk(record -> {
            // Only a merge writes a sequence a second time (I3).
            if (segment.isLog()
                    && (!logged.add(record.sequence())
                            || (provenance != null
                                    && record.sequence() <= lastListed
                                    && provenance.isForeign(record.sequence())))) {
                throw diverged(segment, record);
            }
            if (!seen.add(record.sequence())) {
                duplicates.add(record.sequence());
                merges.shared(record.sequence());
            }
        });
        for (Drop drop : salvage.drops()) {
            // An interrupted repair leaves a second copy. Only the first shows which records of its segment it hides.
            if (dropsRead.add(drop.sequence())) {
                drops.put(drop.sequence(), drop);
            }
        }
        merges.add(segment, salvage, duplicates);
        lastDropSequence = Math.max(lastDropSequence, salvage.lastDropSequence());
        if (salvage.kept() > 0 || salvage.lastDropSequence() > 0) {
            warnings.found(segment, lastSequence);
        }
        boolean onlyDrops = salvage.kept() == 0 && scanned.entry.maxSequence() > 0;
        boolean redundant = duplicates.size() == salvage.kept() && !onlyDrops;
        if (redundant && (scanned.damage == null || (!segment.isSealed() && !segment.isLog()))) {
            String why = salvage.kept() == 0 ? Rebuild.Leftover.NO_RECORDS : "older segments have all its records";
            leftovers.add(new Rebuild.Leftover(segment.name(), why));
            if (salvage.kept() == 0 && !salvage.lost().isEmpty()) {
                unreadable.add(new LostDrops.Missing(segment.id(), segment.name()));
            }
        } else if (scanned.damage == null && duplicates.size() == 0) {
            intact.add(scanned.entry);
        } else {
            String reason = Objects.requireNonNullElse(scanned.damage, "it repeats records of older segments");
            add(RepairInspection.salvage(directory, NO_CEILING, scanned.entry, scanned.end, reason)
                    .without(duplicates));
        }
    }

    private void add(Damage damage) {
        damages.add(damage);
        for (Damage.LostRecord lost : Objects.requireNonNullElse(damage.records(), List.<Damage.LostRecord>of())) {
            lastLostSequence = Math.max(lastLostSequence, lost.version());
        }
    }

    private static CorruptionException diverged(FoundSegment segment, RecordCursor record) {
        return new CorruptionException(
                segment.name(),
                record.offset(),
                "a single write with version " + record.sequence(),
                "a second one, so the directory mixes two copies of this store",
                DIVERGED_ADVICE);
    }

    private Damage missing(FoundSegment segment) throws IOException {
        return RepairInspection.salvage(
                directory, NO_CEILING, segment.sealed(), segment.length(), LogParts.MISSING_FILE);
    }

    /** {@code entry} is complete only if there is no {@code damage}. {@code end} is as for {@link Salvage}. */
    private record Scanned(
            ListedSegment entry, long end, @Nullable String damage) {}

    private Scanned scan(FoundSegment segment, @Nullable LogPart part) throws IOException {
        StoreId storeId = segment.storeId();
        long id = segment.id();
        try (ReadableFile file = directory.open(segment.name())) {
            long known = knownLength(segment);
            long length = known > 0 ? known : file.length();
            long end = part != null ? part.end() : segment.isLog() && known == 0 ? Salvage.WHOLE_FILE : length;
            long[] saved = {0};
            ScanResult scan = scanner.scan(
                    file,
                    new SegmentHeader(storeId, id, 0, 0),
                    end,
                    false,
                    record -> saved[0] += record.valueLength() - record.storedValueLength());
            String damage = damage(segment, part, scan);

            SegmentCompression compression = SegmentCompression.NONE;
            SegmentHeader header = segment.header();
            if (header == null ? CompressedRecords.readDictionary(file, storeId, id) != null : header.compressed()) {
                DictionaryCopies copies = DictionaryCopies.verify(file, storeId, id, length);
                compression = new SegmentCompression(2L * RecordFormat.length(0, copies.length(), false), saved[0]);
                damage = damage == null && copies.isDamaged() ? "at the end of the file" : damage;
            }
            if (damage == null) {
                return new Scanned(
                        ListedSegment.sealed(
                                        storeId, id, scan.end(), scan.digest(), scan.minSequence(), scan.maxSequence())
                                .with(compression)
                                .withStamp(Stamp.confirmed(
                                        Objects.requireNonNull(header).nonce())),
                        scan.end(),
                        null);
            }
            ListedSegment entry = part != null
                    ? segment.unsealed()
                    : ListedSegment.sealed(storeId, id, length, segment.digest(), 0, 0);
            return new Scanned(entry.with(compression), end, damage);
        }
    }

    /** Returns 0 if no hint, list or link has it. */
    private long knownLength(FoundSegment segment) {
        return segment.isSealed() ? segment.length() : linkedLengths.getOrDefault(segment.id(), 0L);
    }

    private @Nullable String damage(FoundSegment segment, @Nullable LogPart part, ScanResult scan) throws IOException {
        if (segment.header() == null) {
            return "at offset 0: the header is damaged";
        }
        if (part != null) {
            return part.reason() == null && dataEnd(segment) > scan.end()
                    ? "the log ends in a torn write"
                    : part.reason();
        }
        boolean whole = knownLength(segment) > 0
                ? scan.end() == knownLength(segment) && (!segment.isSealed() || scan.digest() == segment.digest())
                : scan.stop() == ScanResult.Stop.LIMIT || (segment.isLog() && scan.clean());
        return whole ? null : LogParts.damage(scan);
    }

    /** The new epoch and the unknown retention state reject all earlier resume tokens (I14). */
    private Manifest manifest() {
        Set<StoreId> stores = new LinkedHashSet<>();
        long lastSequence = drops.keySet().stream().reduce(Math.max(seen.max(), lastDropSequence), Math::max);
        long lastId = files.lastId();
        if (merged != null) {
            stores.add(merged.storeId());
            lastSequence = Math.max(lastSequence, merged.sequenceCeiling());
            lastId = Math.max(lastId, merged.segmentIdCeiling());
        }
        stores.addAll(files.writers());
        if (merged != null) {
            stores.addAll(merged.origins()); // they identify the backups from before a restore
        }
        StoreId storeId =
                stores.isEmpty() ? StoreId.random() : stores.iterator().next();
        stores.remove(storeId);
        long ceiling = lastSequence + SEQUENCE_MARGIN;
        History history = new History(
                List.of(new History.Epoch(RandomBytes.next(Long.BYTES).getLong(), ceiling)));
        boolean hasDropped = !drops.isEmpty()
                || (merged != null && merged.drops() != null)
                || files.segments().values().stream().anyMatch(FoundSegment::allowsDrops);
        // The ceiling also serves as a generation that is higher than the lost one.
        return new Manifest(
                storeId,
                StoreSecret.random(),
                ceiling,
                ceiling,
                lastId + ID_MARGIN,
                List.copyOf(stores),
                intact,
                null,
                history,
                hasDropped ? List.copyOf(drops.values()) : null,
                merged == null ? LossRecord.NONE : merged.losses(),
                List.of());
    }
}
