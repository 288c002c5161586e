package io.stave.engine.repair;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;

/**
 * Finds the keys whose fate the leftovers of a merge cannot decide, if {@code MERGED} does not record that merge.
 *
 * <p>A segment that shares a record with a finished output was an input of that merge. If one of its puts has neither a
 * copy nor a newer record, then either the merge had not committed and the put is live, or the tombstone was in another
 * input that has been deleted since.
 */
final class UndecidedKeys {

    private UndecidedKeys() {}

    /**
     * Reads the segments up to three times.
     *
     * @param segments the segments by file name
     * @param copied the sequences that occur both in a finished output and in an older segment
     */
    static List<Rebuild.UndecidedKey> find(NavigableMap<String, Salvage> segments, SequenceSet copied)
            throws IOException {
        Map<ByteBuffer, Rebuild.UndecidedKey> newest = new LinkedHashMap<>();
        SequenceSet originals = new SequenceSet();
        for (Map.Entry<String, Salvage> segment : segments.entrySet()) {
            long before = originals.size();
            segment.getValue().walk(record -> {
                boolean unused = copied.contains(record.sequence()) && originals.add(record.sequence());
            });
            if (originals.size() > before) {
                collect(segment.getKey(), segment.getValue(), copied, newest);
            }
        }
        for (Map.Entry<String, Salvage> segment : segments.entrySet()) {
            segment.getValue()
                    .walk(record -> newest.computeIfPresent(ByteBuffer.wrap(record.key()), (key, put) -> {
                        boolean copy = record.sequence() == put.version()
                                && !put.file().equals(segment.getKey());
                        return copy || record.sequence() > put.version() ? null : put;
                    }));
        }
        return List.copyOf(newest.values());
    }

    private static void collect(
            String file, Salvage input, SequenceSet copied, Map<ByteBuffer, Rebuild.UndecidedKey> newest)
            throws IOException {
        input.walk(record -> {
            if (!record.tombstone() && !copied.contains(record.sequence())) {
                Rebuild.UndecidedKey put =
                        new Rebuild.UndecidedKey(file, record.offset(), record.sequence(), record.key());
                newest.merge(ByteBuffer.wrap(put.key()), put, (a, b) -> a.version() > b.version() ? a : b);
            }
        });
    }
}
