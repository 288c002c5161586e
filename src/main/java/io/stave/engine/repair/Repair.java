package io.stave.engine.repair;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.io.WritableFile;
import io.stave.engine.segments.SegmentWriter;
import io.stave.engine.segments.StoreLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Repairs a store by discarding its corrupt data. This is the only code that ever drops acknowledged writes, and it
 * runs only on request. The steps are:
 *
 * <ol>
 *   <li>Copy each damaged segment, its hint file, and any unreferenced blobs to {@code quarantine/}, and sync them.
 *   <li>Write the valid records to new segments, and sync them.
 *   <li>Install a MANIFEST that lists the new segments instead.
 *   <li>Delete the damaged files.
 * </ol>
 *
 * <p>A crash before step 3 leaves the data unchanged, and a later one leaves the store repaired. Repair is idempotent
 * (I10).
 *
 * <p>A lost record that a hint file lists is replaced by a tombstone with the same sequence, so that no older value of
 * its key resurfaces (I6). Without a hint file, an older value may.
 */
public final class Repair {

    /** The subdirectory that receives damaged files. */
    public static final String QUARANTINE = "quarantine";

    private static final int CHUNK = 1 << 20;

    /** The maximum number of inspections used to confirm damage. */
    private static final int MAX_INSPECTIONS = 10;

    private final StoreDirectory directory;
    private final StoreDirectory quarantine;
    private final RepairPlan plan;

    private Repair(StoreDirectory directory, StoreDirectory quarantine, RepairPlan plan) {
        this.directory = directory;
        this.quarantine = quarantine;
        this.plan = plan;
    }

    /**
     * Plans a repair without locking or writing anything. A concurrent writer may delete or extend files, so damage is
     * reported only if the next inspection confirms it. A single clean inspection is conclusive.
     *
     * @throws io.stave.CorruptionException if the MANIFEST is corrupt
     */
    public static RepairPlan plan(Path store) throws IOException {
        try (StoreDirectory directory = ReadOnlyDirectory.open(store)) {
            return plan(directory);
        }
    }

    static RepairPlan plan(StoreDirectory directory) throws IOException {
        Map<String, String> before = Map.of();
        for (int look = 1; ; look++) {
            RepairPlan seen = RepairInspection.plan(directory);
            RepairPlan plan = seen.isEmpty() ? seen : seen.stillListedBy(ManifestFile.read(directory));
            boolean again = !plan.isEmpty() && plan.reasons().equals(before);
            if (seen.isEmpty() || again || look == MAX_INSPECTIONS) {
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
     * @throws io.stave.CorruptionException if the MANIFEST is corrupt
     */
    @SuppressWarnings("try") // the resource is only held or closed early
    public static RepairPlan run(Path store, Consumer<RepairPlan> announce) throws IOException {
        try (StoreDirectory directory = RealDirectory.open(store);
                StoreLock lock = StoreLock.acquire(directory)) {
            RepairPlan plan = RepairInspection.plan(directory);
            announce.accept(plan);
            if (!plan.isEmpty()) {
                try (StoreDirectory quarantine = RealDirectory.create(store.resolve(QUARANTINE))) {
                    new Repair(directory, quarantine, plan).run();
                }
            }
            return plan;
        }
    }

    private void run() throws IOException {
        for (Damage damage : plan.damages()) {
            copy(damage.file());
            copy(HintFile.name(damage.segment().id()));
        }
        for (String blob : OrphanedBlobs.find(directory, plan)) {
            linkOrCopy(blob);
        }
        quarantine.forceNames();
        Manifest reserved = reserve();
        List<ListedSegment> segments = new ArrayList<>(reserved.segments());
        long id = plan.manifest().segmentIdCeiling();
        for (Damage damage : plan.damages()) {
            ListedSegment repaired = rewrite(damage, ++id);
            segments.remove(damage.segment());
            if (repaired != null) {
                segments.add(repaired);
            }
        }
        directory.forceNames();
        ManifestFile.install(directory, reserved.withSegments(segments));
        for (Damage damage : plan.damages()) {
            boolean unusedSegment = directory.delete(damage.file());
            boolean unusedHint = directory.delete(HintFile.name(damage.segment().id()));
        }
        directory.forceNames();
    }

    /**
     * Reserves segment ids first, since a crash could otherwise leave a segment above the ceiling, which recovery
     * rejects. Also clears the change feed's retention state, because the repair may lose changes.
     */
    private Manifest reserve() throws IOException {
        Manifest reserved = plan.manifest()
                .withSegmentIdCeiling(
                        plan.manifest().segmentIdCeiling() + plan.damages().size())
                .withKept(null);
        ManifestFile.install(directory, reserved);
        return reserved;
    }

    /** Hard-links an immutable file into quarantine, or copies it. */
    private void linkOrCopy(String name) throws IOException {
        boolean unused = quarantine.delete(name);
        if (!quarantine.link(directory, name)) {
            copy(name);
        }
    }

    private void copy(String name) throws IOException {
        try (ReadableFile from = directory.open(name)) {
            boolean unused = quarantine.delete(name);
            try (WritableFile to = quarantine.create(name)) {
                ByteBuffer chunk = ByteBuffer.allocate(CHUNK);
                for (long at = 0; from.read(chunk.clear(), at) > 0; ) {
                    int bytes = chunk.flip().remaining();
                    to.write(chunk, at);
                    at += bytes;
                }
                to.force();
            }
        } catch (NoSuchFileException e) {
            return; // nothing to preserve
        }
    }

    /** Writes the valid records to a new segment. Returns null if there are none. */
    private @Nullable ListedSegment rewrite(Damage damage, long id) throws IOException {
        List<Damage.LostRecord> known = damage.records() == null ? List.of() : damage.records();
        // An interrupted repair may have left this file behind.
        boolean unused = directory.delete(SegmentNames.segment(id));
        if (damage.kept() == 0 && known.isEmpty()) {
            return null;
        }
        StoreId storeId = plan.manifest().storeId();
        Salvage salvage = new Salvage(directory, plan.manifest(), damage.segment(), damage.end());
        Dictionary dictionary = damage.kept() > 0 ? salvage.dictionary() : null;
        try (SegmentWriter repaired =
                SegmentWriter.create(directory, storeId, id, damage.end(), dictionary, WritableFile::write)) {
            if (damage.kept() > 0) {
                salvage.walk(repaired::append);
            }
            for (Damage.LostRecord record : known) {
                repaired.appendTombstone(ByteBuffer.wrap(record.key()), 0, record.key().length, record.version());
            }
            return repaired.isEmpty() ? abandon(id) : repaired.finish();
        }
    }

    private @Nullable ListedSegment abandon(long id) throws IOException {
        boolean unused = directory.delete(SegmentNames.segment(id));
        return null;
    }
}
