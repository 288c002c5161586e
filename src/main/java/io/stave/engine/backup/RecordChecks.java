package io.stave.engine.backup;

import io.stave.CorruptionException;
import io.stave.engine.format.blob.BlobFile;
import io.stave.engine.format.blob.BlobReference;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.HintVisitor;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.FileHeader;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.lock.Platform;
import io.stave.engine.segments.Drops;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.segments.SegmentIdentity;
import io.stave.engine.segments.SegmentVerifier;
import io.stave.engine.segments.StoreFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The checks that prove a checkpoint intact, one per file. The caller supplies the files, so it can check them wherever
 * they are stored, in parallel, and while it copies them.
 */
public final class RecordChecks {

    public static final String MANIFEST = ManifestFile.NAME;

    /** Reads a file, mostly from front to back. */
    public interface Scan {
        /**
         * Returns whether the file refers to blobs.
         *
         * @throws CorruptionException if it is damaged, or is not the expected file
         */
        boolean run(ReadableFile file) throws IOException;
    }

    /**
     * The check of one file.
     *
     * @param expected identifies what the file must hold, so that the result for equal bytes can be cached; null if the
     *     scan also collects data, and must always run
     */
    public record Check(String name, @Nullable String expected, Scan scan) {}

    private final Manifest manifest;

    /**
     * Reads a checkpoint's MANIFEST.
     *
     * @throws CorruptionException if it is damaged
     */
    public RecordChecks(ReadableFile file) throws IOException {
        this.manifest = ManifestFile.read(SuppliedFiles.of(file));
    }

    /** Whether a file of this name is subject to a check. Hints are not, since an open rebuilds a damaged one. */
    public static boolean covers(String name) {
        return name.equals(MANIFEST) || SegmentNames.parse(name).isPresent() || isBlob(name);
    }

    public static boolean isBlob(String name) {
        return StoreFiles.isBlob(name);
    }

    /** Returns the header of a segment or blob, whose nonce tells forks of it apart; null if it is damaged. */
    public static @Nullable ByteBuffer header(ReadableFile file) throws IOException {
        try {
            return isBlob(file.name())
                    ? FileHeader.read(file, BlobFile.MAGIC, BlobFile.VERSION)
                    : FileHeader.read(file, SegmentHeader.MAGIC, SegmentHeader.VERSION);
        } catch (CorruptionException e) {
            return null;
        }
    }

    public Manifest manifest() {
        return manifest;
    }

    /** The mark of the last repair that lost records, or 0. */
    public long lastLoss() {
        return manifest.lastLoss();
    }

    /** The checks of the segments. */
    public List<Check> segments() {
        return manifest.segments().stream()
                .map(segment -> check(segment, segment.toString(), record -> {}))
                .toList();
    }

    /**
     * Returns the checks of the live blobs. Finding them takes two more passes over the segments.
     *
     * @param names the checkpoint's files
     * @param reader runs a check on its file, and returns whether it passed. If not, the result is empty
     */
    public List<Check> blobs(Set<String> names, Predicate<Check> reader) throws IOException {
        LiveReferences references = new LiveReferences(Drops.of(manifest.unfinishedDrops(), 0));
        for (RecordVisitor pass : List.<RecordVisitor>of(references::collect, references::removeSuperseded)) {
            if (!manifest.segments().stream().allMatch(segment -> reader.test(check(segment, null, pass)))) {
                return List.of();
            }
        }
        for (ListedSegment segment : manifest.segments()) {
            if (segment.damaged()
                    && names.contains(HintFile.name(segment.id()))
                    && !reader.test(checkOfHint(segment, references::removeSuperseded))) {
                return List.of();
            }
        }
        return references.list(SuppliedFiles.named(names), Platform.now().toEpochMilli()).stream()
                .map(RecordChecks::check)
                .toList();
    }

    private static Check check(ListedSegment segment, @Nullable String expected, RecordVisitor visitor) {
        return new Check(SegmentNames.segment(segment.id()), expected, file -> {
            AtomicBoolean refersToBlobs = new AtomicBoolean();
            RecordVisitor noting = record -> {
                if (record.kind() == RecordKind.BLOB) {
                    refersToBlobs.set(true);
                }
                visitor.record(record);
            };
            if (segment.damaged()) {
                visitIntact(file, segment, noting);
            } else {
                SegmentVerifier.scan(file, segment, noting);
            }
            return refersToBlobs.get();
        });
    }

    /** Only the hint still lists the corrupt records of a damaged segment. One of them may have deleted a blob. */
    private static Check checkOfHint(ListedSegment segment, HintVisitor visitor) {
        return new Check(HintFile.name(segment.id()), null, file -> {
            try (HintReader hint = SegmentHint.open(SuppliedFiles.of(file), segment)) {
                hint.read(visitor);
            } catch (BadHintException e) {
                // Such a blob then counts as missing.
            }
            return false;
        });
    }

    /** A checkpoint marks a segment as damaged only if its corrupt records are dead. */
    private static void visitIntact(ReadableFile file, ListedSegment segment, RecordVisitor visitor)
            throws IOException {
        SegmentIdentity.header(file, segment);
        SegmentVerifier.checkLength(file, segment);
        SegmentWalk walk = new SegmentWalk();
        walk.open(file, segment.storeId(), segment.id(), SegmentHeader.LENGTH, segment.length());
        SegmentWalk.DamageHandler skip = damage -> RecordSearch.next(
                file, segment.storeId(), segment.id(), walk.offset() + 1, segment.length(), Long.MAX_VALUE);
        for (RecordCursor record = walk.nextIntact(skip); record != null; record = walk.nextIntact(skip)) {
            visitor.record(record);
        }
    }

    static Check check(BlobReference blob) {
        return new Check(blob.file(), blob.toString(), file -> {
            BlobFile.verify(SuppliedFiles.of(file), blob, () -> {});
            return false;
        });
    }
}
