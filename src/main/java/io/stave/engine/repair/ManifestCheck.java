package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.recovery.OrphanFiles;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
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
        if (!files.writers().contains(manifest.storeId())
                && !files.writers().stream().allMatch(manifest::knows)) {
            return "it belongs to another store";
        }
        try {
            OrphanFiles.check(directory, manifest);
        } catch (CorruptionException e) {
            if (!e.file().equals(ManifestFile.NAME)) {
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
                for (FoundSegment later : files.segments().tailMap(listed.id()).values()) {
                    if (!later.isLog()
                            && manifest.segment(later.id()).isEmpty()
                            && !directory.exists(StoreFiles.CHECKPOINT_UPDATE)) {
                        return "it lists " + name + ", which a merge may have replaced with " + later.name();
                    }
                }
            }
        }
        return null;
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
