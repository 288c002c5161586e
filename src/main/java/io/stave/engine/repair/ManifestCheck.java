package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.recovery.OrphanFiles;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/** Decides whether an intact MANIFEST describes the files next to it, or a repair must rebuild it. Read-only. */
final class ManifestCheck {

    private ManifestCheck() {}

    /**
     * Returns why the MANIFEST must be rebuilt, or null.
     *
     * @throws CorruptionException if a file was renamed or comes from another store, which the user has to undo
     */
    static @Nullable String mismatch(StoreDirectory directory, Manifest manifest) throws IOException {
        SegmentDiscovery files = SegmentDiscovery.of(directory);
        // Its origins cover only the segments. A blob may be from an earlier ancestor.
        List<StoreId> writers = files.segments().isEmpty()
                ? files.writers()
                : files.segments().values().stream().map(FoundSegment::storeId).toList();
        if (!files.writers().contains(manifest.storeId()) && !writers.stream().allMatch(manifest::knows)) {
            return "it belongs to another store";
        }
        try {
            OrphanFiles.check(directory, manifest);
        } catch (CorruptionException e) {
            // The newer files in an interrupted checkpoint are incomplete, and only the user knows if this is one.
            if (!e.file().equals(ManifestFile.NAME) || directory.exists(StoreFiles.CHECKPOINT)) {
                throw e;
            }
            return "expected " + e.expected() + ", found " + e.actual();
        }
        for (ListedSegment listed : manifest.segments()) {
            String name = SegmentNames.segment(listed.id());
            try {
                if (exceedsCeiling(directory, manifest, listed)) {
                    return "it is older than the versions in " + name;
                }
            } catch (NoSuchFileException e) {
                List<String> unlisted = unlistedWithData(directory, manifest);
                if (!unlisted.isEmpty() && !directory.exists(StoreFiles.CHECKPOINT_UPDATE)) {
                    return "it lists " + name + ", which is missing, but not " + unlisted.get(0);
                } else if (isOutdatedByMerges(manifest, files)) {
                    return "it lists " + name + ", which a later merge has removed";
                }
            }
        }
        return null;
    }

    /** Whether the sealed segments are exactly those of a newer list. A merge that keeps no record has no output. */
    private static boolean isOutdatedByMerges(Manifest manifest, SegmentDiscovery files) {
        Manifest merged = files.merged();
        return merged != null
                && merged.storeId().equals(manifest.storeId())
                && merged.generation() > manifest.generation()
                && merged.segments().stream()
                        .allMatch(
                                listed -> !listed.isSealed() || files.segments().containsKey(listed.id()))
                && files.segments().keySet().stream()
                        .allMatch(id -> merged.segment(id).isPresent());
    }

    /** Returns the unlisted segments that are not empty. They may have copies of records that listed ones have lost. */
    static List<String> unlistedWithData(StoreDirectory directory, Manifest manifest) throws IOException {
        List<String> unlisted = new ArrayList<>();
        for (String name : directory.list()) {
            OptionalLong id = SegmentNames.parse(name);
            if (id.isPresent() && manifest.segment(id.getAsLong()).isEmpty()) {
                try (ReadableFile file = directory.open(name)) {
                    if (RecordSearch.dataEnd(file, SegmentHeader.LENGTH) > SegmentHeader.LENGTH) {
                        unlisted.add(name);
                    }
                } catch (NoSuchFileException e) {
                    // A writer has deleted it during a dry run.
                }
            }
        }
        return unlisted;
    }

    private static boolean exceedsCeiling(StoreDirectory directory, Manifest manifest, ListedSegment listed)
            throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(listed.id()))) {
            SegmentHeader header = new SegmentHeader(listed.storeId(), listed.id(), listed.minSequence(), 0);
            return !listed.isSealed()
                    && new SegmentScanner()
                                    .scan(file, header, file.length(), true, record -> {})
                                    .maxSequence()
                            > manifest.sequenceCeiling();
        }
    }
}
