package io.stave.engine.query.range;

import io.stave.engine.common.KeyBytes;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.query.rangeindex.Leaf;
import io.stave.engine.segments.Drops;
import io.stave.internal.Bounds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Reads the first keys of a gap in the range index from the segments, to make a leaf of them. */
final class LeafScan {

    /** Bounds the time of a fill that runs into deleted keys, which its scan may never have asked for. */
    private static final int STEPS_PER_KEY = 8;

    private static final int MAX_KEY_BYTES = 16 << 10;

    private LeafScan() {}

    /**
     * Returns a leaf that begins where the gap does, in scan order, or null if the scan got nowhere.
     *
     * @param inKeydir whether a key is in the keydir now. A later change of that reaches the leaf through its fill
     */
    static @Nullable Leaf read(MergedKeys keys, Bounds gap, int wantedKeys, Drops drops, Predicate<byte[]> inKeydir)
            throws IOException {
        keys.limit(STEPS_PER_KEY * wantedKeys);
        List<Leaf.Item> items = new ArrayList<>();
        long unpublished = 0;
        int bytes = 0;
        byte[] stop = null;
        while (stop == null && keys.next()) {
            if (items.size() == wantedKeys || bytes > MAX_KEY_BYTES) {
                stop = keys.key();
                continue;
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
        stop = stop == null ? keys.stoppedAt() : stop;
        Bounds covered = stop == null ? gap : gap.before(stop);
        if (gap.descending()) {
            Collections.reverse(items);
        }
        Leaf.Validity validity =
                new Leaf.Validity(unpublished, unpublished, keys.filter().notBefore());
        return covered.isEmpty() ? null : Leaf.of(covered.from(), covered.to(), items, validity);
    }
}
