package io.stave.engine.backup;

import io.stave.CheckpointFile;
import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.FileView;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The files of one view of a {@link RunningStore}. They stay readable because they are held open. */
final class HeldFiles implements CheckpointView.Files {

    /** Half of the lowest usual limit on file descriptors. */
    static final int MAX_HELD_BLOBS = 512;

    private final StoreDirectory directory;
    private final Map<String, CheckpointFile> knownBlobs;
    private final Set<String> missed;
    private final Set<String> lost;
    private final Map<String, ReadableFile> held = new ConcurrentHashMap<>();

    // Set while the view is opened.
    private int heldBlobs;
    private boolean hasBlobs;
    private List<ListedSegment> segments = List.of();
    private List<Drop> drops = List.of();

    /** Both collections outlive this view. */
    HeldFiles(StoreDirectory directory, Map<String, CheckpointFile> knownBlobs, Set<String> missed) {
        this.directory = directory;
        this.knownBlobs = knownBlobs;
        this.missed = missed;
        this.lost = new HashSet<>(missed);
    }

    /** Returns whether the file exists. If not, it counts as lost. */
    boolean holdSegment(String name) throws IOException {
        boolean exists = hold(name);
        if (!exists) {
            lost.add(name);
        }
        return exists;
    }

    /** Returns false if the file turns out to be gone. */
    boolean holdBlob(String name) throws IOException {
        hasBlobs = true;
        if (held.containsKey(name) || knownBlobs.containsKey(name) || heldBlobs == MAX_HELD_BLOBS) {
            return true;
        }
        boolean exists = hold(name);
        heldBlobs += exists ? 1 : 0;
        return exists;
    }

    private boolean hold(String name) throws IOException {
        try {
            held.put(name, directory.open(name));
            return true;
        } catch (NoSuchFileException e) {
            return false;
        }
    }

    /** Sets the content of the view. */
    void describe(List<ListedSegment> sealed, List<Drop> unfinished) {
        segments = sealed;
        drops = unfinished;
    }

    @Override
    public Path path() {
        return directory.path();
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        ReadableFile file = held.get(name);
        if (file != null) {
            return new FileView(name, file.length(), file::read, () -> {});
        }
        try {
            return directory.open(name);
        } catch (NoSuchFileException e) {
            missed.add(name);
            throw e;
        }
    }

    /** Reads hints where it can, which are far shorter than their segments. */
    @Override
    public Collection<BlobReference> blobs(Set<String> referring) throws IOException {
        LiveReferences references = new LiveReferences(Drops.of(drops, 0));
        for (ListedSegment segment : segments) {
            if (referring.contains(SegmentNames.segment(segment.id()))) {
                visit(segment, entry -> {
                    long offset = entry.offset();
                    int length = entry.length();
                    if (entry.kind() == RecordKind.BLOB) {
                        references.collect(entry, () -> reference(segment, offset, length));
                    }
                });
            }
        }
        for (ListedSegment segment : segments) {
            if (references.mayBeSupersededBy(segment)) {
                visit(segment, references::removeSuperseded);
            }
        }
        Set<String> present = new HashSet<>(held.keySet());
        present.addAll(directory.list());
        return references.list(SuppliedFiles.named(present), Platform.now().toEpochMilli());
    }

    private void visit(ListedSegment segment, HintVisitor visitor) throws IOException {
        try (HintReader hint = SegmentHint.open(directory, segment)) {
            hint.read(visitor);
        } catch (BadHintException e) {
            try (ReadableFile file = open(SegmentNames.segment(segment.id()))) {
                SegmentVerifier.scan(file, segment, visitor::entry);
            }
        }
    }

    private BlobReference reference(ListedSegment segment, long offset, int length) throws IOException {
        try (ReadableFile file = open(SegmentNames.segment(segment.id()))) {
            SegmentWalk walk = new SegmentWalk();
            walk.open(file, segment.storeId(), segment.id(), offset, offset + length);
            RecordCursor record = walk.next();
            if (record == null || record.kind() != RecordKind.BLOB) {
                throw new CorruptionException(file.name(), offset, "the record that the hint lists", "another");
            }
            return LiveReferences.decode(record);
        }
    }

    @Override
    public boolean isLost(String name) {
        return lost.contains(name);
    }

    @Override
    public Map<String, CheckpointFile> knownBlobs() {
        return knownBlobs;
    }

    /** The search for live blobs may need any segment. */
    @Override
    public void release(String name) throws IOException {
        ReadableFile file = hasBlobs && SegmentNames.parse(name).isPresent() ? null : held.remove(name);
        if (file != null) {
            file.close();
        }
    }

    @Override
    public void close() throws IOException {
        for (ReadableFile file : held.values()) {
            file.close();
        }
    }
}
