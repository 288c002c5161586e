package io.stave.engine.repair;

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
 * Repairs a damaged store by giving up what is damaged. Nothing else ever gives up acknowledged data, and this only
 * when it is asked to.
 *
 * <p>In this order: copy each damaged segment and its hint to {@code quarantine/}, and the blobs that only lost records
 * may refer to, and force them → write what verifies into new segments and force them → install a MANIFEST that lists
 * these instead → delete the damaged files. A crash before the install leaves the store as it was, a later one leaves
 * it repaired. To run it twice is the same as once (I10).
 *
 * <p>If a hint lists a lost record, a tombstone with its sequence replaces it, so that no older value of the key comes
 * back (I6). Where no hint lists what is lost, an older value may.
 */
public final class Repair {

    /** Where damaged files go. */
    public static final String QUARANTINE = "quarantine";

    private static final int CHUNK = 1 << 20;

    /** How often to check again what seems to be damaged, at most. */
    private static final int LOOKS = 10;

    private final StoreDirectory directory;
    private final StoreDirectory quarantine;
    private final RepairPlan plan;

    private Repair(StoreDirectory directory, StoreDirectory quarantine, RepairPlan plan) {
        this.directory = directory;
        this.quarantine = quarantine;
        this.plan = plan;
    }

    /**
     * Plans a repair without a lock, and writes nothing. A writer may delete or extend files meanwhile, so damage is
     * only what is still there at the next look; if one look finds none, there is none.
     *
     * @throws io.stave.CorruptionException if the MANIFEST does not verify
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
            if (seen.isEmpty() || again || look == LOOKS) {
                return plan;
            }
            before = plan.reasons();
        }
    }

    /**
     * Plans and carries out a repair, holding the lock of the store.
     *
     * @param announce takes the plan before anything is done
     * @throws io.stave.StoreLockedException if somebody has the store open
     * @throws io.stave.CorruptionException if the MANIFEST does not verify
     */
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
            keep(blob);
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
     * Reserves ids before they are used. Otherwise a crash would leave a segment above the ceiling, which recovery
     * refuses. Changes may be lost with what is damaged, so nothing is kept any more for those who follow the store.
     */
    private Manifest reserve() throws IOException {
        Manifest reserved = plan.manifest()
                .withSegmentIdCeiling(
                        plan.manifest().segmentIdCeiling() + plan.damages().size())
                .withKept(null);
        ManifestFile.install(directory, reserved);
        return reserved;
    }

    /** Links a file that does not change, or copies it. */
    private void keep(String name) throws IOException {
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
            return; // what is missing cannot be kept
        }
    }

    /** Writes all records that verify into a new segment; returns null if there are none. */
    private @Nullable ListedSegment rewrite(Damage damage, long id) throws IOException {
        List<Damage.LostRecord> known = damage.records() == null ? List.of() : damage.records();
        // Left over by an earlier repair that was interrupted.
        boolean unused = directory.delete(SegmentNames.segment(id));
        if (damage.kept() == 0 && known.isEmpty()) {
            return null;
        }
        StoreId storeId = plan.manifest().storeId();
        try (SegmentWriter repaired = SegmentWriter.create(directory, storeId, id, damage.end(), WritableFile::write)) {
            if (damage.kept() > 0) {
                new Salvage(directory, plan.manifest(), damage.segment(), damage.end()).walk(repaired::append);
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
