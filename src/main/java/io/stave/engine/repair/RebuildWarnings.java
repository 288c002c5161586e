package io.stave.engine.repair;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.ManifestEditor;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Collects the signs that a rebuilt MANIFEST may differ from the lost one. */
final class RebuildWarnings {

    static final String IS_CHECKPOINT =
            "the directory is marked as a checkpoint. If that was interrupted or copied in part,"
                    + " it lacks segments, and may have lost far more keys than are listed";

    /** A crash skips more sequences than this, so a smaller gap was once filled. */
    private static final long MIN_SKIPPED_BY_CRASH = 1L << 21;

    private final StoreDirectory directory;
    private final SegmentDiscovery files;
    private final @Nullable Manifest merged;

    /** {@code MERGED} accounts for the segments up to this id. */
    private final long recordedIds;

    private final List<LostDrops.Missing> gaps = new ArrayList<>();
    private boolean unrecordedMerge;
    private long lastLogId;

    RebuildWarnings(StoreDirectory directory, SegmentDiscovery files) {
        this.directory = directory;
        this.files = files;
        this.merged = files.merged();
        this.recordedIds = merged == null ? 0 : merged.segmentIdCeiling();
    }

    /** Takes each segment with records in id order, and the highest sequence of those before it. */
    void found(FoundSegment segment, long lastSequence) {
        lastLogId = segment.isLog() ? segment.id() : lastLogId;
        if (segment.isOutput() && segment.id() > recordedIds) {
            unrecordedMerge = true;
            if (merged == null) {
                gaps.clear(); // presumably its inputs
            }
        } else if (segment.isLog() && followsGap(segment, lastSequence)) {
            long id = segment.predecessorId();
            gaps.add(
                    id == 0
                            ? new LostDrops.Missing(segment.id() - 1, "the one before " + segment.name())
                            : new LostDrops.Missing(id, SegmentNames.segment(id)));
        }
    }

    private boolean followsGap(FoundSegment segment, long lastSequence) {
        long predecessor = segment.predecessorId();
        if (predecessor != 0) {
            boolean obsolete = merged != null
                    && predecessor <= recordedIds
                    && merged.segment(predecessor).isEmpty();
            return !obsolete && !files.segments().containsKey(predecessor);
        }
        // The first segment of an open names no predecessor, but continues its sequences. A repair skips one.
        if (merged != null && segment.baseSequence() - 1 == merged.sequenceCeiling()) {
            return false;
        }
        long known = merged == null ? lastSequence : Math.max(lastSequence, ManifestEditor.lastKnownSequence(merged));
        long skipped = segment.baseSequence() - 1 - known;
        return skipped > 0
                && skipped < MIN_SKIPPED_BY_CRASH
                && !files.segments().containsKey(segment.id() - 1);
    }

    /** The segments of which not even a usable hint is left. */
    List<LostDrops.Missing> missing() throws IOException {
        return withoutFile().stream()
                .filter(segment -> !files.segments().containsKey(segment.id()))
                .toList();
    }

    List<String> namesWithoutFile() throws IOException {
        return withoutFile().stream().map(LostDrops.Missing::name).toList();
    }

    private List<LostDrops.Missing> withoutFile() throws IOException {
        Map<Long, LostDrops.Missing> missing = new TreeMap<>();
        gaps.forEach(gap -> missing.put(gap.id(), gap));
        files.hintedOnly()
                .tailMap(recordedIds, false)
                .keySet()
                .forEach(id -> missing.put(id, new LostDrops.Missing(id, SegmentNames.segment(id))));
        for (ListedSegment listed : merged == null ? List.<ListedSegment>of() : merged.segments()) {
            String name = SegmentNames.segment(listed.id());
            boolean gone = !directory.exists(name) || files.destroyed().contains(listed.id());
            if ((listed.isSealed() || listed.length() > SegmentHeader.LENGTH) && gone) {
                missing.put(listed.id(), new LostDrops.Missing(listed.id(), name));
            }
        }
        return List.copyOf(missing.values());
    }

    /**
     * Returns the name of the segment that was to take the writes after the last merge, if it is gone and none follows.
     * A close deletes it if it is still empty.
     */
    private @Nullable String vanishedEnd() throws IOException {
        for (ListedSegment listed : merged == null ? List.<ListedSegment>of() : merged.segments()) {
            String name = SegmentNames.segment(listed.id());
            boolean unused = !listed.isSealed() && listed.length() <= SegmentHeader.LENGTH;
            if (unused && listed.id() > lastLogId && !directory.exists(name)) {
                return name;
            }
        }
        return null;
    }

    List<String> list(List<Damage> damages, List<LostDrops.Missing> unreadable, List<String> mayHaveHeldDrops)
            throws IOException {
        List<String> warnings = new ArrayList<>();
        List<String> missing = namesWithoutFile();
        if (merged == null) {
            warnings.add(
                    "there is no MERGED file, which is normal before the first merge and up to release 0.4."
                            + " If the store stopped during a merge, or with a snapshot open after one, deleted keys may be back");
        } else if (unrecordedMerge) {
            warnings.add("MERGED does not record the last merge, which is normal if that was interrupted."
                    + " If older files were copied back, or release 0.4 ran it, deleted keys may be back");
        }
        if (!missing.isEmpty()) {
            warnings.add(Rebuild.missing(missing));
        }
        for (LostDrops.Missing segment : unreadable) {
            warnings.add("no record of " + segment.name() + " can be read, which is normal if the store stopped while"
                    + " it wrote that file. Otherwise they are lost, and older or deleted values may be back");
        }
        String end = vanishedEnd();
        if (end != null) {
            warnings.add(end + " does not exist, which is normal if the log had not reached it."
                    + " Otherwise the newest writes are lost, and the keys that they deleted or dropped are back");
        }
        if (damages.stream().anyMatch(damage -> damage.cut() != null)) {
            warnings.add("without the MANIFEST and a hint, damage after the last sync marker looks like a torn tail."
                    + " If the store was closed cleanly, the bytes that are cut off held acknowledged writes");
        }
        if (!mayHaveHeldDrops.isEmpty()) {
            warnings.add("lost bytes may have held a drop, so dropped keys may be back");
        }
        if (merged == null && files.writers().size() > 1) {
            warnings.add("the files were written by " + files.writers().size()
                    + " stores, which is expected only after a restore");
        }
        return List.copyOf(warnings);
    }
}
