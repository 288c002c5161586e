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

    // The components of the LossRecord.
    private static final long LOSS = FileHeader.magic("STAVELOS");
    private static final long LOST_BLOB = FileHeader.magic("STAVELBL");
    private static final long MERGED = FileHeader.magic("STAVEMRG");
    private static final long TIDY = FileHeader.magic("STAVETDY");
    private static final long STRAY = FileHeader.magic("STAVESTR");

    private static final long DAMAGED_BLOB = FileHeader.magic("STAVEDBL");

    private static final List<Long> TAGS = List.of(STAMP, LOSS, LOST_BLOB, MERGED, TIDY, STRAY, DAMAGED_BLOB);

    /** Leaves room for the other entries. Of more segments, the oldest have no stamp. */
    private static final int MAX_STAMPS = ManifestFormat.MAX_ORIGINS - 1300;

    private final List<StoreId> entries = new ArrayList<>();

    private ManifestNotes() {}

    /** Appends the notes of a manifest to its origins. */
    static void add(Manifest manifest, List<StoreId> origins) {
        LossRecord losses = manifest.losses();
        if (losses.mark() > 0) {
            origins.add(new StoreId(LOSS, losses.mark()));
        }
        add(LOST_BLOB, losses.blobs(), origins);
        add(MERGED, losses.merged(), origins);
        if (manifest.isTidy()) {
            origins.add(new StoreId(TIDY, losses.tidyGeneration()));
        }
        add(STRAY, losses.strays(), origins);
        add(DAMAGED_BLOB, manifest.damagedBlobs(), origins);
        for (ListedSegment segment : manifest.segments()) {
            if (segment.stamp() != Stamp.NONE) {
                origins.add(new StoreId(STAMP, segment.id() << Integer.SIZE | Integer.toUnsignedLong(segment.stamp())));
            }
        }
    }

    private static void add(long tag, List<Long> values, List<StoreId> origins) {
        for (long value : values) {
            origins.add(new StoreId(tag, value));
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
            (TAGS.contains(entry.high()) ? notes.entries : origins).add(entry);
        }
        return notes;
    }

    private List<Long> values(long tag) {
        List<Long> values = new ArrayList<>();
        for (StoreId entry : entries) {
            if (entry.high() == tag) {
                values.add(entry.low());
            }
        }
        return values;
    }

    LossRecord losses() {
        return new LossRecord(single(LOSS), values(LOST_BLOB), values(MERGED), single(TIDY), values(STRAY));
    }

    /** Returns 0 if there is no such note. */
    private long single(long tag) {
        List<Long> values = values(tag);
        return values.isEmpty() ? 0 : values.get(0);
    }

    List<Long> damagedBlobs() {
        return values(DAMAGED_BLOB);
    }

    List<ListedSegment> stamp(List<ListedSegment> segments) {
        Map<Integer, Integer> stamps = new HashMap<>();
        for (long value : values(STAMP)) {
            stamps.put((int) (value >>> Integer.SIZE), (int) value);
        }
        List<ListedSegment> stamped = new ArrayList<>(segments.size());
        for (ListedSegment segment : segments) {
            stamped.add(segment.withStamp(stamps.getOrDefault((int) segment.id(), Stamp.NONE)));
        }
        return stamped;
    }
}
