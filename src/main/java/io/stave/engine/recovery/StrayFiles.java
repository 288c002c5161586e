package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.manifest.History;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.Provenance;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentScanner;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import org.jspecify.annotations.Nullable;

/**
 * The unlisted segments and unreferenced blobs that an open keeps, because they may be the last intact copy of a record
 * (I20). The store never reads them, and reports them until the operator removes them. Such a file
 *
 * <ul>
 *   <li>is older than a repair that has lost records,
 *   <li>may hold records of a segment that is known to be damaged, or
 *   <li>was written by another copy of the store.
 * </ul>
 *
 * <p>Read-only (I10) and thread-safe.
 */
public final class StrayFiles {
    public static final String ADVICE = "If the store is damaged, 'stave repair' takes lost records from such segments."
            + " Otherwise read what you need with 'stave segment dump', and move the files out of the directory.";

    private final StoreDirectory directory;
    private final Manifest manifest;
    private final Set<String> names = new ConcurrentSkipListSet<>();
    private final boolean hasSegments;

    /** Examines the segments among the {@link OrphanFiles}. */
    public StrayFiles(StoreDirectory directory, Manifest manifest, List<String> orphans) throws IOException {
        this.directory = directory;
        this.manifest = manifest;
        // The update of a checkpoint leaves only files of which its source, or its preserved predecessor, has a copy.
        for (String name : orphans.contains(StoreFiles.CHECKPOINT_UPDATE) ? List.<String>of() : orphans) {
            OptionalLong id = SegmentNames.parse(name);
            if (id.isPresent()
                    && id.getAsLong() <= manifest.segmentIdCeiling()
                    && isStraySegment(name, id.getAsLong())) {
                names.add(name);
            }
        }
        this.hasSegments = !names.isEmpty();
    }

    private boolean isStraySegment(String name, long id) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            if (manifest.losses().coversSegment(id)) {
                return RecordSearch.dataEnd(file, SegmentHeader.LENGTH) > SegmentHeader.LENGTH;
            }
            SegmentHeader header = SegmentHeader.read(file);
            Provenance provenance = new Provenance(manifest.history(), header.nonce());
            // The inputs of a merge are older than its outputs.
            List<ListedSegment> damaged = manifest.segments().stream()
                    .filter(listed -> listed.damaged() && listed.id() > id)
                    .toList();
            if (damaged.isEmpty() && !provenance.namesUnknownEpoch()) {
                return false;
            }
            ScanResult scan = new SegmentScanner().scan(file, header, file.length(), false, record -> {});
            return scan.records() > 0
                    && (provenance.isForeign(scan.maxSequence())
                            || damaged.stream()
                                    .anyMatch(listed -> listed.minSequence() <= scan.maxSequence()
                                            && scan.minSequence() <= listed.maxSequence()));
        } catch (CorruptionException | NoSuchFileException e) {
            return false; // a crash has torn its header, or a writer has deleted it
        }
    }

    /** Returns whether an unreferenced blob must stay, and if so adds it. A stray segment may refer to any blob. */
    boolean keepBlob(long id) {
        String name = BlobNames.blob(id);
        boolean stray = id <= manifest.segmentIdCeiling()
                && (hasSegments || manifest.losses().coversBlob(id) || isForeignBlob(name));
        if (stray) {
            names.add(name);
        }
        return stray;
    }

    private boolean isForeignBlob(String name) {
        try (ReadableFile file = directory.open(name)) {
            ByteBuffer header = FileHeader.read(file, BlobFile.MAGIC, BlobFile.VERSION);
            long epoch = header.getLong(BlobFile.EPOCH_OFFSET);
            History history = manifest.history();
            // A checkpoint may hold leftovers from later epochs of its source.
            return epoch != History.UNRECORDED
                    && !manifest.origins().contains(FileHeader.storeId(header))
                    && history.isCompleteFrom(1)
                    && history.epochs().stream().noneMatch(own -> own.id() == epoch);
        } catch (CorruptionException | FormatVersionException | IOException e) {
            return false;
        }
    }

    /** Returns the names of those that are still there. */
    public List<String> list() {
        for (String name : List.copyOf(names)) {
            try {
                if (!directory.exists(name)) {
                    names.remove(name);
                }
            } catch (IOException e) {
                break; // they are reported until they are known to be gone
            }
        }
        return List.copyOf(names);
    }

    /** Returns a message for the operator, or null if there are no such files. */
    public @Nullable String problem() {
        List<String> present = list();
        return present.isEmpty()
                ? null
                : "Some files in " + directory.path()
                        + " are not part of the store, but may hold the only copy of their records: "
                        + StoreFiles.describe(present) + ". " + ADVICE;
    }

    /** Logs the {@link #problem}. */
    void warn() {
        String problem = problem();
        if (problem != null) {
            new StoreLog(directory.path()).warn(problem, null);
        }
    }
}
