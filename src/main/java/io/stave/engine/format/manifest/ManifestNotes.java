package io.stave.engine.format.manifest;

import io.stave.engine.io.FileHeader;
import io.stave.engine.io.StoreId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The notes of a MANIFEST: entries among its origins that consist of a tag and a u64. Older releases take them for
 * unused origins and copy them, so a note must stay true whatever such a release does.
 */
final class ManifestNotes {
    /** The low half of a segment's id in the high half of the value, and its {@link Stamp} in the low half. */
    private static final long STAMP = FileHeader.magic("STAVESTP");

    /** Leaves room for the other entries. Of more segments, the oldest have no stamp. */
    private static final int MAX_STAMPS = ManifestFormat.MAX_ORIGINS - 1000;

    private final Map<Integer, Integer> stamps = new HashMap<>();

    private ManifestNotes() {}

    /** Appends the notes of a manifest to its origins. */
    static void add(Manifest manifest, List<StoreId> origins) {
        for (ListedSegment segment : manifest.segments()) {
            if (segment.stamp() != Stamp.NONE) {
                origins.add(new StoreId(STAMP, segment.id() << Integer.SIZE | Integer.toUnsignedLong(segment.stamp())));
            }
        }
    }

    /** Removes the stamps for which the file has no room, from a list in id order. */
    static void limitStamps(List<ListedSegment> segments, int origins) {
        int excess = segments.size() - Math.max(0, MAX_STAMPS - origins);
        for (int i = 0; i < excess; i++) {
            segments.set(i, segments.get(i).withStamp(Stamp.NONE));
        }
    }

    /** Removes the notes from the origins. */
    static ManifestNotes take(List<StoreId> origins) {
        ManifestNotes notes = new ManifestNotes();
        List<StoreId> entries = List.copyOf(origins);
        origins.clear();
        for (StoreId entry : entries) {
            if (entry.high() == STAMP) {
                notes.stamps.put((int) (entry.low() >>> Integer.SIZE), (int) entry.low());
            } else {
                origins.add(entry);
            }
        }
        return notes;
    }

    List<ListedSegment> stamp(List<ListedSegment> segments) {
        List<ListedSegment> stamped = new ArrayList<>(segments.size());
        for (ListedSegment segment : segments) {
            stamped.add(segment.withStamp(stamps.getOrDefault((int) segment.id(), Stamp.NONE)));
        }
        return stamped;
    }
}
