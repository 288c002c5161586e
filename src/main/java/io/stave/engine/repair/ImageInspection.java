package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ColdReader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.SavedTable;
import io.stave.engine.segments.SegmentHint;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The state of a store's keydir image, with every block verified. A writer may save, merge and evict meanwhile.
 *
 * @param usable the number of tables that an open would use
 * @param bytes the total length of all tables
 * @param recordsBehind an upper bound on the records that an open replays for the stalest usable table
 * @param unusable why each of the other tables cannot be used, by file name
 */
public record ImageInspection(int usable, long bytes, long recordsBehind, Map<String, String> unusable) {

    /** Inspects the image without locking or writing anything. */
    public static ImageInspection of(StoreDirectory directory) throws IOException {
        KeydirImage image = KeydirImage.map(directory); // first, so that no table is ahead of the MANIFEST or the log
        try {
            return image.exists()
                    ? verify(directory, image, validate(directory, image))
                    : new ImageInspection(0, 0, 0, Map.of());
        } finally {
            image.release();
        }
    }

    /** Returns the segments that the tables were validated against. */
    private static List<ListedSegment> validate(StoreDirectory directory, KeydirImage image) throws IOException {
        while (true) {
            Manifest manifest = ManifestFile.read(directory);
            List<ListedSegment> segments = new ArrayList<>();
            boolean replaced = false;
            for (ListedSegment segment : manifest.segments()) {
                try {
                    segments.add(segment.isSealed() ? segment : scan(directory, segment));
                } catch (IOException | CorruptionException e) {
                    // Either a writer has sealed or merged it, or the check of the segments reports it.
                    replaced |= !ManifestFile.read(directory).segments().contains(segment);
                }
            }
            if (!replaced) {
                image.validate(manifest, manifest.secret().hash(), segments, ColdReader.NEVER);
                return segments;
            }
        }
    }

    /** Describes an unsealed segment as recovery would seal it. */
    private static ListedSegment scan(StoreDirectory directory, ListedSegment segment) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            SegmentHeader header = SegmentHeader.read(file, segment.storeId(), segment.id());
            ScanResult found = new SegmentScanner().scan(file, header, file.length(), true, record -> {});
            return found.records() == 0
                    ? segment
                    : ListedSegment.sealed(
                            segment.storeId(),
                            segment.id(),
                            found.end(),
                            found.digest(),
                            found.minSequence(),
                            found.maxSequence());
        }
    }

    private static ImageInspection verify(StoreDirectory directory, KeydirImage image, List<ListedSegment> segments) {
        Map<String, String> unusable = new TreeMap<>(image.rejected());
        long[] entries = segments.stream()
                .mapToLong(segment -> maxEntries(directory, segment))
                .toArray();
        int usable = 0;
        long bytes = 0;
        long behind = 0;
        for (int i = 0; i < CompactKeydir.stripes(); i++) {
            String name = TableFile.name(i);
            SavedTable table = image.table(i);
            try (ReadableFile file = directory.open(name)) {
                bytes += file.length();
                if (table != null) {
                    table.verify();
                    usable++;
                    behind = Math.max(behind, recordsAfter(table, segments, entries));
                }
            } catch (NoSuchFileException e) {
                unusable.remove(name); // not saved yet, or just deleted
            } catch (IOException e) {
                unusable.putIfAbsent(name, String.valueOf(e.getMessage()));
            }
        }
        return new ImageInspection(usable, bytes, behind, Collections.unmodifiableMap(unusable));
    }

    private static long recordsAfter(SavedTable table, List<ListedSegment> segments, long[] entries) {
        long records = 0;
        for (int i = 0; i < entries.length; i++) {
            ListedSegment segment = segments.get(i);
            long covered = Math.max(table.replayAfter((int) segment.id()), segment.minSequence() - 1);
            records += Math.min(entries[i], Math.max(0, segment.maxSequence() - covered));
        }
        return records;
    }

    /** The output of a merge has far fewer records than its range of sequences suggests. */
    private static long maxEntries(StoreDirectory directory, ListedSegment segment) {
        if (!segment.isSealed()) {
            return 0;
        }
        try (HintReader hint = SegmentHint.open(directory, segment)) {
            return hint.entries();
        } catch (BadHintException e) {
            return Long.MAX_VALUE;
        }
    }
}
