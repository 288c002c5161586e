package io.stave.engine.repair;

import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintHeader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.io.StoreId;
import io.stave.engine.segments.MergedFile;
import io.stave.engine.segments.RebuildMarker;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Identifies the segments of a directory by their headers and hints, without a MANIFEST. Read-only. */
final class SegmentDiscovery {

    private static final Pattern FILE = Pattern.compile("([0-7][0-9a-f]{15})\\.(seg|hint|blob|upload)");

    private final StoreDirectory directory;
    private final @Nullable Manifest merged;
    private final NavigableMap<Long, FoundSegment> segments = new TreeMap<>();
    private final List<Rebuild.Leftover> unidentified = new ArrayList<>();
    private final List<Long> destroyed = new ArrayList<>();
    private final NavigableMap<Long, StoreId> hintedOnly = new TreeMap<>();

    /** The store that wrote each segment and blob, by file id. */
    private final NavigableMap<Long, StoreId> writers = new TreeMap<>();

    private long lastId;

    private SegmentDiscovery(StoreDirectory directory, @Nullable Manifest merged) {
        this.directory = directory;
        this.merged = merged;
    }

    /**
     * Reads all headers.
     *
     * @throws CorruptionException if a segment was renamed
     * @throws io.stave.FormatVersionException if a newer release wrote a file
     */
    static SegmentDiscovery of(StoreDirectory directory) throws IOException {
        return of(directory, MergedFile.read(directory));
    }

    private static SegmentDiscovery of(StoreDirectory directory, @Nullable Manifest merged) throws IOException {
        SegmentDiscovery discovery = new SegmentDiscovery(directory, merged);
        discovery.discover();
        return discovery;
    }

    /**
     * Lets the MANIFEST take the place of {@link MergedFile} if it is a newer list of the same segments, as it may be
     * in a copy of a running store.
     */
    SegmentDiscovery withNewestList() throws IOException {
        Manifest manifest;
        try {
            manifest = ManifestFile.read(directory);
        } catch (CorruptionException | NoSuchFileException e) {
            return this;
        }
        boolean newer = merged == null
                || (merged.storeId().equals(manifest.storeId()) && merged.generation() < manifest.generation());
        if (!newer
                || writers().indexOf(manifest.storeId()) != 0
                || manifest.segments().stream().anyMatch(this::contradicts)) {
            return this;
        }
        // Its own ceiling also covers the outputs of later merges.
        long lastListed =
                manifest.segments().stream().mapToLong(ListedSegment::id).max().orElse(0);
        return of(directory, manifest.copyWithIdCeiling(lastListed));
    }

    /** Whether the entry describes another segment with the same id, from a copy that has diverged. */
    private boolean contradicts(ListedSegment listed) {
        FoundSegment found = segments.get(listed.id());
        return found != null && found.isSealed() && listed.isSealed() && found.digest() != listed.digest();
    }

    /**
     * The content of {@link MergedFile} or its substitute, unless that is unusable or belongs to an unrelated store.
     */
    @Nullable
    Manifest merged() {
        return merged != null && (writers.isEmpty() || writers.values().stream().anyMatch(merged::knows))
                ? merged
                : null;
    }

    /** The segments by id, including those of which only the hint is left. */
    NavigableMap<Long, FoundSegment> segments() {
        return segments;
    }

    /** The files that are only named like segments. */
    List<Rebuild.Leftover> unidentified() {
        return unidentified;
    }

    /** The ids of those among them that are long enough to have held records. */
    List<Long> destroyed() {
        return destroyed;
    }

    /**
     * The stores that have written hints but none of the segments, by segment id. Either these hints are foreign, or a
     * restored store has lost all that it wrote, or all that it inherited.
     */
    NavigableMap<Long, StoreId> hintedOnly() {
        return hintedOnly;
    }

    /** The stores that wrote the files, the latest first. A restored store has several. */
    List<StoreId> writers() {
        return writers.descendingMap().values().stream().distinct().toList();
    }

    /** The highest id in the name of a file. */
    long lastId() {
        return lastId;
    }

    private void discover() throws IOException {
        Set<Long> withoutHeader = new TreeSet<>();
        List<String> names = directory.list();
        List<RebuildMarker> unfinished = RebuildMarker.among(names);
        unfinished.forEach(marker -> lastId = Math.max(lastId, marker.lastId())); // so that it covers no new segment
        for (String name : names) {
            Matcher file = FILE.matcher(name);
            long id = file.matches() ? Long.parseLong(file.group(1), 16) : 0;
            if (id == 0) {
                continue;
            }
            lastId = Math.max(lastId, id);
            if (unfinished.stream().anyMatch(marker -> marker.covers(id))) {
                unidentified.add(new Rebuild.Leftover(name, "an interrupted repair has written it"));
            } else if (BlobNames.parseBlob(name).isPresent()) {
                addBlob(name, id);
            } else if (name.endsWith(HintFile.SUFFIX)) {
                withoutHeader.add(id); // until its segment, which sorts after it, proves otherwise
            } else if (SegmentNames.parse(name).isPresent()) {
                boolean unused = addByHeader(name, id) ? withoutHeader.remove(id) : withoutHeader.add(id);
            }
        }
        for (long id : withoutHeader) {
            addWithoutHeader(id);
        }
        // The records of a later segment without a header may have shown that a hint's store has written here.
        for (long id : List.copyOf(hintedOnly.keySet())) {
            if (writers.containsValue(hintedOnly.get(id))) {
                add(Objects.requireNonNull(hintedOnly.remove(id)), id, null);
            }
        }
    }

    private void addBlob(String name, long id) throws IOException {
        try (ReadableFile file = directory.open(name)) {
            writers.put(id, FileHeader.storeId(FileHeader.read(file, BlobFile.MAGIC, BlobFile.VERSION)));
        } catch (CorruptionException | NoSuchFileException e) {
            return; // reported when its value is read
        }
    }

    /** Returns whether the header is intact. */
    private boolean addByHeader(String name, long id) throws IOException {
        SegmentHeader header;
        try (ReadableFile file = directory.open(name)) {
            header = SegmentHeader.read(file);
        } catch (CorruptionException | NoSuchFileException e) {
            return false;
        }
        String original = SegmentNames.segment(header.segmentId());
        if (header.segmentId() == id) {
            add(header.storeId(), id, header);
        } else if (directory.exists(original)) {
            unidentified.add(new Rebuild.Leftover(name, "a renamed copy of " + original));
        } else {
            FileHeader.verifyIdentity(header.encode(), name, header.storeId(), id);
        }
        return true;
    }

    /** Record checksums depend on the store id, so a single valid record confirms a guess. */
    private void addWithoutHeader(long id) throws IOException {
        HintHeader hint = hint(id);
        String name = SegmentNames.segment(id);
        if (hint != null && (mayHaveWrittenHere(hint.storeId()) || directory.exists(name))) {
            add(hint.storeId(), id, null);
            return;
        }
        try (ReadableFile file = directory.open(name)) {
            ByteBuffer damaged = ByteBuffer.allocate(FileHeader.LENGTH).order(ByteOrder.LITTLE_ENDIAN);
            file.read(damaged, 0);
            Set<StoreId> guesses = new LinkedHashSet<>(writers());
            guesses.add(FileHeader.probableStoreId(damaged));
            if (merged != null) {
                guesses.add(merged.storeId());
            }
            long length = file.length();
            for (StoreId guess : guesses) {
                if (RecordSearch.next(file, guess, id, SegmentHeader.LENGTH, length, Long.MAX_VALUE) < length) {
                    add(guess, id, null);
                    return;
                }
            }
            unidentified.add(new Rebuild.Leftover(name, "neither its header nor any record is intact"));
            if (length > SegmentHeader.LENGTH) {
                destroyed.add(id);
            }
        } catch (NoSuchFileException e) {
            if (hint != null) {
                hintedOnly.put(id, hint.storeId());
            }
        }
    }

    /** A restored store that has lost all its own segments may still be named in {@link MergedFile}. */
    private boolean mayHaveWrittenHere(StoreId store) {
        Manifest list = merged();
        return writers.isEmpty()
                || writers.containsValue(store)
                || (list != null && list.storeId().equals(store));
    }

    private void add(StoreId storeId, long id, @Nullable SegmentHeader header) {
        ListedSegment listed = merged == null ? null : merged.segment(id).orElse(null);
        HintHeader hint = hint(id);
        FoundSegment found;
        if (listed != null && listed.isSealed() && listed.storeId().equals(storeId)) {
            found = new FoundSegment(storeId, id, header, listed.length(), listed.digest());
        } else if (hint != null && hint.storeId().equals(storeId)) {
            found = new FoundSegment(storeId, id, header, hint.segmentLength(), hint.segmentDigest());
        } else {
            found = new FoundSegment(storeId, id, header, 0, 0);
        }
        segments.put(id, found);
        writers.put(id, storeId);
    }

    private @Nullable HintHeader hint(long id) {
        try {
            HintHeader header = HintHeader.read(directory, HintFile.name(id));
            return header.segmentId() == id ? header : null;
        } catch (BadHintException e) {
            return null;
        }
    }
}
