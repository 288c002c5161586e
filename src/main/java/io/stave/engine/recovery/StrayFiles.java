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
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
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
 *   <li>has appeared after a close that left no garbage, or was kept by the last open,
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
    private final List<Long> segmentIds = new ArrayList<>();
    private final Set<Long> garbageIds = new HashSet<>();

    /** Examines the segments among the {@link OrphanFiles}. */
    public StrayFiles(StoreDirectory directory, Manifest manifest, List<String> orphans) throws IOException {
        this.directory = directory;
        this.manifest = manifest;
        // The update of a checkpoint leaves only files of which its source, or its preserved predecessor, has a copy.
        boolean updating = orphans.contains(StoreFiles.CHECKPOINT_UPDATE);
        for (String name : orphans) {
            OptionalLong id = SegmentNames.parse(name);
            if (id.isPresent() && !updating && isStraySegment(name, id.getAsLong())) {
                names.add(name);
                segmentIds.add(id.getAsLong());
            } else {
                id.ifPresent(garbageIds::add);
            }
        }
        Collections.sort(segmentIds);
    }

    private boolean isStraySegment(String name, long id) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            if (id > manifest.segmentIdCeiling()) {
                // The store is going to skip this id, so the name alone is not enough.
                return manifest.isTidy() && SegmentHeader.read(file).segmentId() == id && hasData(file);
            }
            if (manifest.isTidy() || manifest.losses().coversSegment(id)) {
                return hasData(file);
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

    private static boolean hasData(ReadableFile file) throws IOException {
        return RecordSearch.dataEnd(file, SegmentHeader.LENGTH) > SegmentHeader.LENGTH;
    }

    /** The ids of the stray segments, ascending. */
    List<Long> segmentIds() {
        return List.copyOf(segmentIds);
    }

    /** The highest file id that the store must not use any more. */
    long lastUsedId() {
        return segmentIds.stream().reduce(manifest.segmentIdCeiling(), Math::max);
    }

    /**
     * Returns false only if the store has deleted every segment that it has written or found obsolete, except those
     * that are empty or in {@code current}.
     */
    public boolean mayHaveGarbage(Manifest current) {
        Set<Long> listed = new HashSet<>();
        current.segments().forEach(segment -> listed.add(segment.id()));
        try {
            for (String name : directory.list()) {
                OptionalLong id = SegmentNames.parse(name);
                if (id.isPresent() && !listed.contains(id.getAsLong()) && wasOwn(id.getAsLong())) {
                    try (ReadableFile file = directory.open(name)) {
                        if (hasData(file)) {
                            return true;
                        }
                    }
                }
            }
            return false;
        } catch (IOException e) {
            return true;
        }
    }

    private boolean wasOwn(long id) {
        return manifest.segment(id).isPresent() || garbageIds.contains(id) || id > lastUsedId();
    }

    /** Returns whether an unreferenced blob must stay, and if so adds it. A stray segment may refer to any blob. */
    boolean keepBlob(long id) {
        String name = BlobNames.blob(id);
        boolean stray = id <= lastUsedId()
                && (!segmentIds.isEmpty() || manifest.losses().coversBlob(id) || isForeignBlob(name));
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
