package io.stave.engine.format.manifest;

import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;

/**
 * What a MANIFEST remembers of the repairs that have lost records. A file from before such a repair may be the last
 * intact copy of one (I20).
 *
 * @param mark 0, or the first file id after the last such repair
 * @param blobs the ids of the blobs that were missing, or whose records were lost. A full list is incomplete
 * @param merged the ids of the latest segments below the mark that merges have replaced since
 */
public record LossRecord(long mark, List<Long> blobs, List<Long> merged) {
    public static final LossRecord NONE = new LossRecord(0, List.of(), List.of());

    private static final int MAX_IDS = 256;

    public LossRecord {
        blobs = latest(blobs);
        merged = latest(merged);
    }

    private static List<Long> latest(List<Long> ids) {
        return List.copyOf(ids.subList(Math.max(0, ids.size() - MAX_IDS), ids.size()));
    }

    /** Returns the record after another loss, of which the inputs of earlier merges may hold copies. */
    public LossRecord afterRepair(long nextFileId, Collection<Long> lostBlobs) {
        return new LossRecord(
                nextFileId,
                Stream.concat(blobs.stream(), lostBlobs.stream()).distinct().toList(),
                List.of());
    }

    public LossRecord afterMerge(Collection<Long> inputs) {
        return mark == 0
                ? this
                : new LossRecord(
                        mark,
                        blobs,
                        Stream.concat(merged.stream(), inputs.stream().filter(id -> id < mark))
                                .toList());
    }

    /** Whether an unlisted segment with this id may hold a lost record. */
    public boolean coversSegment(long id) {
        return id < mark && !merged.contains(id);
    }

    /** Whether an unreferenced blob with this id may be a lost value. */
    public boolean coversBlob(long id) {
        return id < mark && (blobs.size() == MAX_IDS || blobs.contains(id));
    }
}
