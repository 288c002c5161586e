package io.stave.engine.repair;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds the lost data that may have held a drop, whose keys would then be back. Hints do not list drops, so a loss is
 * suspect unless one of these holds:
 *
 * <ul>
 *   <li>The format of its segment allows no drops.
 *   <li>A MANIFEST lists the segment as sealed, and with it the drops that are unfinished. The others are not needed,
 *       provided that hints name all lost records, including their tombstones.
 *   <li>The hint and the known drops account for the lost bytes, except for gaps that are too short.
 * </ul>
 */
final class LostDrops {

    /** Longer than a sync marker. */
    private static final int MIN_DROP_LENGTH = RecordFormat.length(0, 1, false);

    /** A segment of which nothing, or nothing more, can be read. {@code name} is for the operator. */
    record Missing(long id, String name) {}

    private final StoreDirectory directory;
    private final SegmentDiscovery files;
    private final RepairPlan plan;
    private final @Nullable Manifest recorded;
    private final boolean allNamed;

    /** No segment up to this id allows drops. */
    private final long lastOldFormat;

    private LostDrops(
            StoreDirectory directory,
            SegmentDiscovery files,
            RepairPlan plan,
            @Nullable Manifest recorded,
            boolean allNamed)
            throws IOException {
        this.directory = directory;
        this.files = files;
        this.plan = plan;
        this.recorded = recorded;
        this.allNamed = allNamed;
        this.lastOldFormat = lastOldFormat();
    }

    /**
     * Returns the names of the suspect segments.
     *
     * @param recorded the MANIFEST, or for a rebuild its latest copy
     */
    static List<String> find(
            StoreDirectory directory,
            SegmentDiscovery files,
            RepairPlan plan,
            @Nullable Manifest recorded,
            List<Missing> missing)
            throws IOException {
        LostDrops search = new LostDrops(directory, files, plan, recorded, missing.isEmpty() && !plan.hasUnnamedLoss());
        List<String> suspects = new ArrayList<>();
        for (Damage damage : plan.damages()) {
            if (search.mayHaveNeededDrop(damage.segment().id()) && search.lostRoomForDrop(damage)) {
                suspects.add(damage.file());
            }
        }
        missing.stream().filter(gone -> search.mayHaveNeededDrop(gone.id)).forEach(gone -> suspects.add(gone.name));
        return suspects.stream().distinct().toList();
    }

    /** From its first drop on, a store writes its whole log in the format that allows them. */
    private long lastOldFormat() throws IOException {
        for (FoundSegment segment : files.segments().descendingMap().values()) {
            if (segment.isLog() && !segment.allowsDrops() && dataEnd(segment.name()) > SegmentHeader.LENGTH) {
                return segment.id();
            }
        }
        return 0;
    }

    private boolean mayHaveNeededDrop(long id) {
        if (recorded != null && isRecordedAsSealed(id) && (allNamed || recorded.drops() == null)) {
            return false;
        }
        FoundSegment found = files.segments().get(id);
        return (found != null && found.header() != null) ? found.allowsDrops() : id > lastOldFormat;
    }

    private boolean isRecordedAsSealed(long id) {
        return recorded != null
                && recorded.segment(id).filter(ListedSegment::isSealed).isPresent();
    }

    private boolean lostRoomForDrop(Damage damage) throws IOException {
        // The plan omits the lost records that have a copy.
        List<Damage.LostRecord> named = RepairInspection.lostRecords(directory, damage.segment(), damage.lost());
        if (damage.cut() != null || (damage.records() == null && hasLostItsEnd(damage))) {
            return true;
        }
        long id = damage.segment().id();
        NavigableMap<Long, Integer> lengths = new TreeMap<>();
        if (named != null) {
            named.forEach(record -> lengths.put(record.offset(), record.length()));
        }
        for (Drop drop : plan.manifest().unfinishedDrops()) {
            if (drop.segmentId() == id) {
                lengths.put(drop.offset(), drop.length());
            }
        }
        FoundSegment found = files.segments().get(id);
        if (found != null && found.predecessorId() != 0) {
            lengths.put((long) SegmentHeader.LENGTH, RecordFormat.HEADER_LENGTH); // its link
        }
        return damage.lost().stream().anyMatch(range -> longestGap(range, lengths) >= MIN_DROP_LENGTH);
    }

    /** If so, any number of bytes may have followed. */
    private boolean hasLostItsEnd(Damage damage) throws IOException {
        if (!directory.exists(damage.file())) {
            return true;
        }
        long end = dataEnd(damage.file());
        return !isRecordedAsSealed(damage.segment().id())
                && damage.lost().stream().anyMatch(range -> range.to() >= end);
    }

    private static long longestGap(Damage.Range range, NavigableMap<Long, Integer> lengths) {
        long longest = 0;
        long from = range.from();
        for (Map.Entry<Long, Integer> record : lengths.subMap(from, range.to()).entrySet()) {
            longest = Math.max(longest, record.getKey() - from);
            from = record.getKey() + record.getValue();
        }
        return Math.max(longest, range.to() - from);
    }

    private long dataEnd(String name) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            return RecordSearch.dataEnd(file, SegmentHeader.LENGTH);
        }
    }
}
