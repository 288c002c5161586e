package io.stave.engine.backup;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.stave.CheckpointFile;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.FileView;
import io.stave.engine.io.ReadOnlyFiles;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import io.stave.engine.segments.SegmentHint;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A checkpoint that is never written. Its segments, hints and blobs are read where the store has them, and only its
 * MANIFEST is new. It has no keydir image.
 *
 * <p>A segment or blob that the store has lost reads as an empty file. One that has been deleted since the view was
 * opened throws {@link NoSuchFileException}, and the caller needs a newer view. Files may be read concurrently.
 */
public final class CheckpointView extends ReadOnlyFiles {

    /** Opens views of one store. */
    public interface Source {
        /** The store's directory. */
        Path path();

        /** Returns a view with every durable write that was acknowledged before the call. */
        CheckpointView open() throws IOException;

        /**
         * Reports a damaged file to the store, which removes it if only dead records are affected.
         *
         * @return whether the store has found its own copy intact, or is restoring it after a deletion
         */
        @CanIgnoreReturnValue
        default boolean recheck(String file) {
            return false;
        }
    }

    /** A store that this process has open. Closing it ends its views. */
    public interface OpenStore {
        Source views();
    }

    /** The files of the store, which are kept readable until this is closed. */
    interface Files extends Closeable {
        Path path();

        ReadableFile open(String name) throws IOException;

        /** Returns the live blobs, given the names of the segments that refer to any. */
        Collection<BlobReference> blobs(Set<String> referring) throws IOException;

        /** Whether a segment or blob is missing for another reason than a later write. */
        boolean isLost(String name);

        /** The identities of blobs that earlier views have read, by name. */
        Map<String, CheckpointFile> knownBlobs();

        default void release(String name) throws IOException {}
    }

    /** A live blob. */
    public record Blob(CheckpointFile file, RecordChecks.Check check) {}

    private final Files files;
    private final StoreId source;
    private final List<StoreId> origins;
    private final List<String> knownDamage;
    private final FileIdentities identities = new FileIdentities();

    /** What follows these lengths is not part of the checkpoint. */
    private final Map<String, Long> lengths = new ConcurrentSkipListMap<>();

    private volatile Manifest manifest;

    /** Takes over the files. {@code segments} are sealed, and hold the source's writes up to {@code version}. */
    CheckpointView(Files files, Manifest source, List<ListedSegment> segments, long version) {
        this.files = files;
        this.source = source.storeId();
        this.origins = source.origins();
        this.knownDamage = Stream.concat(
                        source.segments().stream()
                                .filter(ListedSegment::damaged)
                                .map(segment -> SegmentNames.segment(segment.id())),
                        source.damagedBlobs().stream().map(BlobNames::blob))
                .toList();
        this.manifest = CheckpointManifest.of(source, segments, version);
        segments.forEach(segment -> lengths.put(SegmentNames.segment(segment.id()), segment.length()));
    }

    /** The id of the store. */
    public StoreId source() {
        return source;
    }

    /** The stores and checkpoints that it descends from. */
    public List<StoreId> origins() {
        return origins;
    }

    /** The files that the store has marked as damaged. */
    public List<String> knownDamage() {
        return knownDamage;
    }

    public Manifest manifest() {
        return manifest;
    }

    public long version() {
        return CheckpointManifest.version(manifest);
    }

    /** Declares that the corrupt records of these segments are dead. A restored store then removes them (I23). */
    public void markDamaged(Set<String> names) {
        Set<Long> ids = names.stream()
                .flatMap(name -> SegmentNames.parse(name).stream().boxed())
                .collect(Collectors.toSet());
        manifest = manifest.withDamage(ids, List.of());
    }

    /** Identifies the segments, the hints and the MANIFEST. */
    public List<CheckpointFile> filesWithoutBlobs() throws IOException {
        List<CheckpointFile> found = new ArrayList<>();
        for (ListedSegment listed : manifest.segments()) {
            CheckpointFile segment = identities.segment(this, listed);
            found.add(segment);
            try {
                SegmentHint.open(this, listed).close(); // a writer may have sealed the segment later, with more records
                found.add(identities.hint(this, HintFile.name(listed.id()), segment));
            } catch (NoSuchFileException | BadHintException e) {
                // An open rebuilds it.
            }
        }
        found.add(identities.manifest(this));
        return found;
    }

    /** Identifies the live blobs. {@code referring} names the segments that refer to any blob. */
    public List<Blob> blobs(Set<String> referring) throws IOException {
        Map<String, Blob> found = new TreeMap<>();
        for (BlobReference blob : files.blobs(referring)) {
            lengths.put(blob.file(), blob.fileLength());
            found.put(blob.file(), new Blob(identify(blob), RecordChecks.check(blob)));
        }
        return List.copyOf(found.values());
    }

    private CheckpointFile identify(BlobReference blob) throws IOException {
        CheckpointFile known = files.knownBlobs().get(blob.file());
        try {
            known = known == null ? identities.blob(this, blob) : known;
        } catch (NoSuchFileException e) {
            return new CheckpointFile(blob.file(), blob.fileLength(), ""); // its upload fails in the same way
        }
        files.knownBlobs().put(blob.file(), known);
        return known;
    }

    /** Lets the store's disk free a file that will not be read again. */
    public void release(String name) throws IOException {
        files.release(name);
    }

    @Override
    public Path path() {
        return files.path();
    }

    /** Omits the hints, which may vanish at any time. */
    @Override
    public List<String> list() {
        List<String> names = new ArrayList<>(lengths.keySet());
        names.add(ManifestFile.NAME);
        return names;
    }

    @Override
    public boolean exists(String name) {
        return lengths.containsKey(name) || name.equals(ManifestFile.NAME);
    }

    @Override
    public ReadableFile open(String name) throws IOException {
        if (name.equals(ManifestFile.NAME)) {
            return FileView.of(name, ManifestFile.encode(manifest));
        }
        Long length = lengths.get(name);
        if (length == null && !name.endsWith(HintFile.SUFFIX)) {
            throw new NoSuchFileException(name);
        }
        ReadableFile file;
        try {
            file = files.open(name);
        } catch (NoSuchFileException e) {
            if (length != null && files.isLost(name)) {
                return FileView.of(name, ByteBuffer.allocate(0));
            }
            throw e;
        }
        try {
            return length == null ? file : new FileView(name, Math.min(length, file.length()), file::read, file);
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    @Override
    public void close() throws IOException {
        files.close();
    }
}
