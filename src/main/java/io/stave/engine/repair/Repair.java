package io.stave.engine.repair;

import io.stave.StoreFullException;
import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.LossRecord;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.NoSpaceException;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.ManifestEditor;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.segments.Quarantine;
import io.stave.engine.segments.RebuildMarker;
import io.stave.engine.segments.SegmentWriter;
import io.stave.engine.segments.StoreFiles;
import io.stave.engine.segments.StoreLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Repairs a store by discarding its corrupt data, and rebuilds a lost, damaged or stale MANIFEST. This is the only code
 * that ever drops acknowledged writes, and it runs only on request. The steps are:
 *
 * <ol>
 *   <li>Keep every file that will be replaced, and any unreferenced blobs, in {@code quarantine/}. Replace those of
 *       which a backup has an intact {@link Copy}.
 *   <li>Write the valid records of damaged segments, and those that {@link SpareSegments} and {@link BackupRecords}
 *       supply, to new segments, and sync them. If the MANIFEST is rebuilt, a {@link RebuildMarker} exists meanwhile.
 *   <li>If the MANIFEST is rebuilt, record the new list in {@code MERGED}, and then durably delete all hints, whose
 *       filters depend on the old secret.
 *   <li>Install a MANIFEST that lists the new segments instead.
 *   <li>Delete the replaced files, and write the missing hints.
 * </ol>
 *
 * <p>After a crash before step 4 the repair can be repeated, and a later one leaves the store repaired (I10).
 *
 * <p>A lost record that a hint file lists is replaced by a tombstone with the same sequence, so that no older value of
 * its key resurfaces (I6). Without a hint file, an older value may.
 *
 * <p>The new segments omit what drops hide, since they are not in the order of the log. Drops that lose their home get
 * a new one (I18), and those whose tombstones may be lost are finished again.
 */
public final class Repair {

    /** The subdirectory that receives damaged files. */
    public static final String QUARANTINE = StoreFiles.QUARANTINE;

    /** The maximum number of inspections used to confirm damage. */
    private static final int MAX_INSPECTIONS = 10;

    private final StoreDirectory directory;
    private final RepairPlan plan;
    private final Drops drops;
    private long lastId;

    /** Whether the MANIFEST or {@code MERGED} may list the new segments. */
    private boolean mayBeListed;

    private Repair(StoreDirectory directory, RepairPlan plan) {
        this.drops = plan.unfinishedDrops();
        this.directory = directory;
        this.plan = plan;
        this.lastId = plan.manifest().segmentIdCeiling();
    }

    /**
     * Plans a repair without locking or writing anything. A concurrent writer may delete or extend files, so damage is
     * reported only if the next inspection confirms it. A single clean inspection is conclusive.
     *
     * @throws io.stave.CorruptionException if a segment was renamed or comes from another store
     */
    public static RepairPlan plan(Path store) throws IOException {
        try (StoreDirectory directory = ReadOnlyDirectory.open(store)) {
            return planFrom(directory, Repair::plan, List.of());
        }
    }

    /** A plan, and the bytes that must be freed for its repair on a file system with hard links. */
    public record Preview(RepairPlan plan, long missingBytes) {}

    /** Like {@link #plan(Path)}, with backups, which are searched in order for what the store has lost. */
    public static Preview preview(Path store, Iterable<Generation> backups) throws IOException {
        try (StoreDirectory directory = ReadOnlyDirectory.open(store)) {
            RepairPlan plan = planFrom(directory, Repair::plan, backups);
            return new Preview(plan, plan.isEmpty() ? 0 : RepairSpace.missingBytes(directory, plan));
        }
    }

    private static RepairPlan planFrom(
            StoreDirectory store, Mending.Inspection inspection, Iterable<Generation> backups) throws IOException {
        RepairPlan plan = Mending.plan(store, inspection, backups);
        BackupOwnership.checkRelated(plan, backups);
        BackupOwnership.checkUnambiguous(store, plan, backups);
        return plan;
    }

    /** Returns those of the named segments whose corrupt records are all dead. Reads every record. */
    public static Set<String> withOnlyDeadDamage(StoreDirectory directory, Set<String> names) throws IOException {
        Manifest manifest = ManifestFile.read(directory);
        List<Damage> damages = new ArrayList<>();
        for (ListedSegment segment : manifest.segments()) {
            if (names.contains(SegmentNames.segment(segment.id()))) {
                damages.add(
                        RepairInspection.salvage(directory, manifest.sequenceCeiling(), segment, segment.length(), ""));
            }
        }
        Set<String> dead = new TreeSet<>();
        for (Damage damage : damages) {
            // A damaged copy of a dictionary loses no bytes. Any other damage without a place is a foreign file.
            if (damage.records() != null
                    && (!damage.lost().isEmpty()
                            || damage.segment().compression().isCompressed())) {
                dead.add(damage.file());
            }
        }
        Losses.livePuts(directory, new RepairPlan(manifest, damages, List.of(), List.of()))
                .forEach(put -> dead.remove(put.file()));
        return dead;
    }

    static RepairPlan plan(StoreDirectory directory) throws IOException {
        Map<String, String> before = Map.of();
        for (int look = 1; ; look++) {
            RepairPlan seen = RepairInspection.plan(directory);
            if (seen.isEmpty() || seen.rebuild() != null) {
                return seen;
            }
            RepairPlan plan = seen.stillListedBy(ManifestFile.read(directory));
            boolean again = !plan.isEmpty() && plan.reasons().equals(before);
            if (again || look == MAX_INSPECTIONS) {
                return plan;
            }
            before = plan.reasons();
        }
    }

    /**
     * Plans and executes a repair under the store lock.
     *
     * @param announce receives the plan before anything is changed
     * @throws io.stave.StoreLockedException if the store is open for writing
     * @throws io.stave.CorruptionException if a segment was renamed or comes from another store
     */
    public static RepairPlan run(Path store, Consumer<RepairPlan> announce) throws IOException {
        return run(store, List.of(), plan -> {
            announce.accept(plan);
            return true;
        });
    }

    /** The same with backups, which are searched in order. Nothing is changed unless {@code approve} returns true. */
    @SuppressWarnings("try") // the resource is only held or closed early
    public static RepairPlan run(Path store, Iterable<Generation> backups, Predicate<RepairPlan> approve)
            throws IOException {
        try (StoreDirectory directory = RealDirectory.open(store);
                StoreLock lock = StoreLock.acquire(directory)) {
            RepairPlan plan = planFrom(directory, RepairInspection::plan, backups);
            if (approve.test(plan)) {
                execute(directory, plan);
            }
            return plan;
        } catch (NoSpaceException e) {
            throw new StoreFullException(
                    "repairing " + store,
                    " Nothing more is lost. Free disk space outside the store, or copy the store to a larger disk, and"
                            + " repair it again. --dry-run says how much is missing." + NoSpaceException.CHECK_INODES,
                    e);
        }
    }

    static void execute(StoreDirectory directory, RepairPlan plan) throws IOException {
        RepairSpace.borrowReserve(directory, plan);
        boolean keepsFiles =
                plan.changesSegments() || !replacedFiles(directory, plan).isEmpty();
        try (StoreDirectory quarantine = keepsFiles ? directory.subdirectory(QUARANTINE) : null) {
            execute(directory, quarantine, plan);
        }
    }

    /** The files that copies replace, and the damaged blobs, which go with their keys. */
    private static List<String> replacedFiles(StoreDirectory directory, RepairPlan plan) throws IOException {
        Set<String> names = new TreeSet<>();
        plan.copies().forEach(copy -> names.add(copy.file()));
        plan.losses().blobs().forEach(put -> names.add(put.file()));
        if (!names.isEmpty()) {
            names.retainAll(Set.copyOf(directory.list()));
        }
        return List.copyOf(names);
    }

    /** {@code quarantine} is needed only if the plan replaces files. */
    static void execute(StoreDirectory directory, @Nullable StoreDirectory quarantine, RepairPlan plan)
            throws IOException {
        installCopies(directory, quarantine, plan);
        if (plan.changesSegments()) {
            replaceSegments(directory, Objects.requireNonNull(quarantine), plan);
        } else if (plan.mayLoseRecords()) {
            LossRecord losses = losses(plan, List.of());
            ManifestFile.install(
                    directory,
                    plan.manifest().withSegmentIdCeiling(losses.mark()).withLosses(losses));
        } else if (!directory.exists(ManifestFile.NAME)) {
            ManifestFile.install(directory, plan.manifest()); // a salvaged restore that has lost nothing
        }
        for (String table : plan.tables()) {
            directory.delete(table);
        }
        replaceHints(directory, plan);
    }

    private static void installCopies(StoreDirectory directory, @Nullable StoreDirectory quarantine, RepairPlan plan)
            throws IOException {
        List<String> replaced = replacedFiles(directory, plan);
        try {
            if (!replaced.isEmpty()) {
                new Quarantine(directory, Objects.requireNonNull(quarantine)).keep(replaced);
            }
            for (Copy copy : plan.copies()) {
                copy.install(directory);
                directory.forceNames();
            }
        } catch (NoSpaceException e) {
            List<String> written =
                    plan.copies().stream().map(Copy::temporaryName).toList();
            RepairSpace.giveBack(directory, quarantine, plan, written, e);
            throw e;
        }
    }

    static void replaceSegments(StoreDirectory directory, StoreDirectory quarantine, RepairPlan plan)
            throws IOException {
        Set<String> leaving = new TreeSet<>(plan.replaced());
        leaving.addAll(ManifestCheck.unlistedWithData(directory, plan.manifest()));
        leaving.addAll(OrphanedBlobs.find(directory, plan));
        Repair repair = new Repair(directory, plan);
        try {
            new Quarantine(directory, quarantine).keep(repair.filesToKeep(leaving));
            repair.run(leaving);
        } catch (NoSpaceException e) {
            if (!repair.mayBeListed) {
                RepairSpace.giveBack(directory, quarantine, plan, repair.newSegments(), e);
            }
            throw e;
        }
    }

    /** Returns what the new MANIFEST remembers, so that opens and backups keep other copies of the losses (I20). */
    private static LossRecord losses(RepairPlan plan, Collection<String> leaving) {
        Manifest manifest = plan.manifest();
        if (!plan.mayLoseRecords()) {
            return manifest.losses();
        }
        List<Long> blobs = Stream.concat(
                        leaving.stream(), plan.losses().blobs().stream().map(KeyRecord::file))
                .flatMapToLong(name -> BlobNames.parseBlob(name).stream())
                .boxed()
                .toList();
        return manifest.losses().afterRepair(Math.max(manifest.segmentIdCeiling(), manifest.lastLoss()) + 1, blobs);
    }

    static void replaceHints(StoreDirectory directory, RepairPlan plan) throws IOException {
        for (ListedSegment segment : plan.hints()) {
            directory.delete(HintFile.name(segment.id()));
        }
        HintRebuild.writeMissing(directory);
    }

    private List<String> newSegments() {
        return LongStream.rangeClosed(plan.manifest().segmentIdCeiling() + 1, lastId)
                .mapToObj(SegmentNames::segment)
                .toList();
    }

    private Set<String> filesToKeep(Set<String> leaving) throws IOException {
        Set<String> names = new TreeSet<>(leaving);
        plan.ownDamages()
                .forEach(damage -> names.add(HintFile.name(damage.segment().id())));
        plan.undecided().forEach(key -> names.add(key.file()));

        if (plan.rebuild() != null) {
            names.add(ManifestFile.NAME);
            // Nothing else names the keys of their segments.
            SegmentDiscovery.of(directory).hintedOnly().keySet().forEach(id -> names.add(HintFile.name(id)));
        }
        return names;
    }

    private void run(Set<String> leaving) throws IOException {
        if (KeydirImage.delete(directory)) { // it knows the records that are about to be lost
            directory.forceNames();
        }
        Manifest reserved = reserve();
        List<RebuildMarker> earlier = RebuildMarker.among(directory.list());
        RebuildMarker marker = new RebuildMarker(lastId + 1, reserved.segmentIdCeiling());
        if (plan.rebuild() != null) {
            marker.create(directory);
        }
        List<ListedSegment> segments = new ArrayList<>(reserved.segments());
        plan.ownDamages().forEach(damage -> segments.remove(damage.segment()));
        for (Damage damage : plan.damages()) {
            ListedSegment repaired = rewrite(damage, ++lastId);
            if (repaired != null) {
                segments.add(repaired);
            }
        }
        if (!plan.undecided().isEmpty()) {
            segments.add(deleteUndecidedKeys(++lastId));
        }
        List<Drop> unfinished = reserved.drops() == null && drops.isEmpty() ? null : rehome(segments);
        directory.forceNames();
        Manifest repaired =
                reserved.withSegments(segments).withDrops(unfinished).withLosses(losses(plan, leaving));
        mayBeListed = true;
        if (plan.rebuild() != null) {
            marker.delete(directory);
            prepareForNewManifest(repaired);
        }
        ManifestFile.install(directory, repaired);
        MergedFile.write(directory, repaired, repaired.segmentIdCeiling());
        segments.forEach(listed -> leaving.remove(SegmentNames.segment(listed.id()))); // an output may reuse a name
        for (String name : leaving) {
            directory.delete(name);
        }
        for (Damage damage : plan.ownDamages()) {
            directory.delete(HintFile.name(damage.segment().id()));
        }
        for (RebuildMarker obsolete : earlier) {
            directory.delete(obsolete.name());
        }
        directory.forceNames();
    }

    /**
     * Raises the ceilings first, since a crash could otherwise leave segments that make the MANIFEST look stale (I16).
     * Also clears the change feed's retention state, because the repair may lose changes.
     */
    private Manifest reserve() throws IOException {
        Manifest reserved = plan.manifest()
                .withSegmentIdCeiling(lastId
                        + plan.damages().size()
                        + (plan.undecided().isEmpty() ? 0 : 1)
                        + (drops.isEmpty() ? 0 : 1))
                .withRetention(null);
        if (!reserved.segments().stream().allMatch(ListedSegment::isSealed)) {
            reserved = reserved.withSequenceCeiling(ManifestEditor.ceilingAfterDroppingLog(reserved));
        } else {
            // The feed restarts at the ceiling, which a follower of the last write must not have reached (I14).
            reserved = reserved.withSequenceCeiling(reserved.sequenceCeiling() + 1);
        }
        // A salvaged restore must get no MANIFEST before it is complete.
        if (plan.rebuild() == null && directory.exists(ManifestFile.NAME)) {
            ManifestFile.install(directory, reserved);
        }
        return reserved;
    }

    /** A filter under another secret has false negatives, and a merge would drop tombstones that are needed (I6). */
    private void prepareForNewManifest(Manifest repaired) throws IOException {
        for (ListedSegment segment : plan.manifest().segments()) {
            directory.force(SegmentNames.segment(segment.id())); // a killed writer may not have synced it
        }
        // Without the hints, only this tells a repeated repair which segments are sealed (I10).
        MergedFile.write(directory, repaired, repaired.segmentIdCeiling());
        for (String name : directory.list()) {
            if (name.endsWith(HintFile.SUFFIX) && StoreFiles.isOurs(name)) {
                directory.delete(name);
            }
        }
        directory.forceNames();
    }

    /** Returns the drops, after adding a segment for those whose home is not among these. */
    private List<Drop> rehome(List<ListedSegment> segments) throws IOException {
        Set<Long> kept = segments.stream().map(ListedSegment::id).collect(Collectors.toSet());
        if (kept.containsAll(drops.homes())) {
            return drops.list();
        }
        directory.delete(SegmentNames.segment(++lastId)); // as in rewrite
        List<Drop> all = new ArrayList<>();
        try (SegmentWriter home =
                SegmentWriter.createForDrops(directory, plan.manifest().storeId(), lastId)) {
            for (Drop drop : drops.list()) {
                all.add(kept.contains(drop.segmentId()) ? drop : home.appendDrop(drop));
            }
            segments.add(home.finish());
        }
        return all;
    }

    /** The tombstones take their sequences from the top of the skipped range. */
    private ListedSegment deleteUndecidedKeys(long id) throws IOException {
        long sequence = plan.manifest().sequenceCeiling();
        try (SegmentWriter tombstones = SegmentWriter.create(
                directory,
                plan.manifest().storeId(),
                id,
                directory.newNonce(),
                Long.MAX_VALUE,
                null,
                WritableFile::write)) {
            for (KeyRecord undecided : plan.undecided()) {
                tombstones.appendTombstone(ByteBuffer.wrap(undecided.key()), 0, undecided.key().length, sequence--);
            }
            return tombstones.finish();
        }
    }

    /** Writes the valid records to a new segment. Returns null if there are none. */
    private @Nullable ListedSegment rewrite(Damage damage, long id) throws IOException {
        List<Damage.LostRecord> known = damage.records() == null ? List.of() : damage.records();
        // An interrupted repair may have left this file behind.
        directory.delete(SegmentNames.segment(id));
        if (damage.kept() == 0 && known.isEmpty()) {
            return null;
        }
        StoreId storeId = plan.manifest().storeId();
        Salvage salvage = damage.salvage(directory, plan.manifest().sequenceCeiling());
        Dictionary dictionary = damage.kept() > 0 ? salvage.dictionary() : null;
        try (SegmentWriter repaired = SegmentWriter.create(
                directory, storeId, id, directory.newNonce(), damage.end(), dictionary, WritableFile::write)) {
            if (damage.kept() > 0) {
                salvage.walk(record -> {
                    boolean hidden = record.isPut() && drops.hide(KeyBytes.of(record.key()), record.sequence());
                    if (!damage.isDuplicate(record.sequence()) && !hidden) {
                        repaired.append(record);
                    }
                });
            }
            for (Damage.LostRecord record : known) {
                repaired.appendTombstone(ByteBuffer.wrap(record.key()), 0, record.key().length, record.version());
            }
            return repaired.isEmpty() ? abandon(id) : repaired.finish();
        }
    }

    private @Nullable ListedSegment abandon(long id) throws IOException {
        directory.delete(SegmentNames.segment(id));
        return null;
    }
}
