package io.stave.engine.query.range;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.query.rangeindex.Leaf;
import io.stave.engine.query.rangeindex.RangeIndex;
import io.stave.engine.segments.Drops;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;

/** Reads the first keys of a gap in the range index from the segments, to make leaves of them. */
final class LeafScan {

    /** Bounds the time of a fill that runs into deleted keys, which its scan may never have asked for. */
    private static final int STEPS_PER_KEY = 8;

    private static final int MAX_KEY_BYTES = 16 << 10;

    private LeafScan() {}

    /**
     * Returns adjacent leaves that begin where the gap does, in scan order. There are none if the scan got nowhere.
     *
     * @param inKeydir whether a key is in the keydir now. A later change of that reaches the leaves through their fill
     */
    static List<Leaf> read(MergedKeys keys, Bounds gap, RangeIndex.Fill fill, Drops drops, Predicate<byte[]> inKeydir)
            throws IOException {
        keys.limit(STEPS_PER_KEY * fill.wantedKeys() * fill.wantedLeaves());
        List<Leaf> leaves = new ArrayList<>();
        List<Leaf.Item> items = new ArrayList<>();
        Bounds rest = gap;
        long unpublished = 0;
        int bytes = 0;
        while (keys.next()) {
            if (items.size() == fill.wantedKeys() || bytes > MAX_KEY_BYTES) {
                leaves.add(leaf(rest.before(keys.key()), items, unpublished, keys));
                if (leaves.size() == fill.wantedLeaves()) {
                    return leaves;
                }
                rest = rest.startAt(keys.key());
                items.clear();
                bytes = 0;
            }
            if (drops.hide(KeyBytes.of(keys.key()), keys.sequence())) {
                continue;
            }
            // Until its record is published, a key has the expiry of an older one, so readers have to look it up.
            boolean published = keys.filter().isPublished(keys.sequence());
            unpublished = Math.max(unpublished, published ? 0 : keys.sequence());
            if ((published && keys.expiry() == RecordFormat.NO_EXPIRY) || inKeydir.test(keys.key())) {
                items.add(new Leaf.Item(keys.key(), published ? keys.expiry() : RecordFormat.NO_EXPIRY));
                bytes += keys.key().length;
            }
        }
        byte[] stop = keys.stoppedAt();
        Bounds covered = stop == null ? rest : rest.before(stop);
        if (!covered.isEmpty()) {
            leaves.add(leaf(covered, items, unpublished, keys));
        }
        return leaves;
    }

    private static Leaf leaf(Bounds covered, List<Leaf.Item> items, long unpublished, MergedKeys keys) {
        if (covered.descending()) {
            Collections.reverse(items);
        }
        Leaf.Validity validity =
                new Leaf.Validity(unpublished, unpublished, keys.filter().notBefore());
        return Leaf.of(covered.from(), covered.to(), items, validity);
    }
}
