package io.stave.engine.format.manifest;

import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;

/**
 * What a MANIFEST remembers so that an open can tell its own garbage from a file that may be the last intact copy of a
 * record (I20).
 *
 * @param mark 0, or the first file id after the last repair that has lost records
 * @param blobs the ids of the blobs that were missing, or whose records were lost. A full list is incomplete
 * @param merged the ids of the latest segments below the mark that merges have replaced since
 * @param tidyGeneration 0, or the generation of a MANIFEST that was installed by a close that left no garbage
 * @param strays the ids of the unlisted segments that the last open has kept, ascending. A full list is incomplete
 */
public record LossRecord(long mark, List<Long> blobs, List<Long> merged, long tidyGeneration, List<Long> strays) {
    public static final LossRecord NONE = new LossRecord(0, List.of(), List.of(), 0, List.of());

    private static final int MAX_IDS = 256;

    public LossRecord {
        blobs = latest(blobs);
        merged = latest(merged);
        strays = latest(strays);
    }

    private static List<Long> latest(List<Long> ids) {
        return List.copyOf(ids.subList(Math.max(0, ids.size() - MAX_IDS), ids.size()));
    }

    /** Returns the record after another loss, of which the inputs of earlier merges may hold copies. */
    public LossRecord afterRepair(long nextFileId, Collection<Long> lostBlobs) {
        return new LossRecord(
                nextFileId,
                Stream.concat(blobs.stream(), lostBlobs.stream()).distinct().toList(),
                List.of(),
                0,
                strays);
    }

    public LossRecord afterMerge(Collection<Long> inputs) {
        return mark == 0
                ? this
                : new LossRecord(
                        mark,
                        blobs,
                        Stream.concat(merged.stream(), inputs.stream().filter(id -> id < mark))
                                .toList(),
                        0,
                        strays);
    }

    public LossRecord afterTidyClose(long generation) {
        return new LossRecord(mark, blobs, merged, generation, strays);
    }

    /** Returns the record for a MANIFEST of this generation. Older releases copy the note of a tidy close. */
    LossRecord at(long generation) {
        return tidyGeneration == 0 || tidyGeneration == generation ? this : afterTidyClose(0);
    }

    public LossRecord afterOpen(List<Long> kept) {
        return new LossRecord(mark, blobs, merged, 0, kept);
    }

    /** Whether an unlisted segment with this id may hold a lost record. */
    public boolean coversSegment(long id) {
        return (id < mark && !merged.contains(id))
                || strays.contains(id)
                || (strays.size() == MAX_IDS && id < strays.get(0));
    }

    /** Whether an unreferenced blob with this id may be a lost value. */
    public boolean coversBlob(long id) {
        return id < mark && (blobs.size() == MAX_IDS || blobs.contains(id));
    }
}
