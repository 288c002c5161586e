package io.stave.engine.readonly;

import io.stave.RecoveryReport;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.CompactMaker;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.recovery.KeydirFileReader;
import io.stave.engine.recovery.LogTailer;
import io.stave.engine.recovery.RecordLoader;
import io.stave.engine.recovery.Recovery;
import io.stave.engine.recovery.SegmentLoader;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.SegmentTally;
import io.stave.engine.segments.UnsealedSegment;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Loads a view from scratch beside a live writer, as {@link Recovery} does for a store that nobody writes. Writes
 * nothing.
 *
 * <p>First it maps all segments and finds the end of the log, which takes little time. If a merge deletes a segment
 * meanwhile, that is tried again with the next MANIFEST. From then on the writer cannot disturb it: hints are advice,
 * and segments without one are read through their mappings.
 */
final class FullRefresh {

    private final StoreDirectory directory;
    private final KeyHash hash;
    private final LogTailer log;
    private final Consumer<Runnable> retire;
    private final Manifest manifest;
    private final MappedSegments mappedSegments;
    private final int threads;

    // What was mapped.
    private final List<ListedSegment> sealed = new ArrayList<>();
    private final List<UnsealedSegment> unsealedSegments = new ArrayList<>();
    private final List<Part> parts = new ArrayList<>();

    // What was loaded.
    private @Nullable SegmentLoader segmentLoader;
    private boolean keydirRestored;
    private @Nullable String keydirRejected;
    private int unsealedScanned;
    private long bytesScanned;

    /** The synced part of an unsealed segment. */
    private record Part(UnsealedSegment unsealed, long end, Mapping mapping) {}

    /** Frees replaced tables of the keydir through {@code retire}, and reads on {@code threads} threads at most. */
    FullRefresh(
            StoreDirectory directory,
            KeyHash hash,
            LogTailer log,
            Consumer<Runnable> retire,
            Manifest manifest,
            MappedSegments mappedSegments,
            int threads) {
        this.directory = directory;
        this.hash = hash;
        this.log = log;
        this.retire = retire;
        this.manifest = manifest;
        this.mappedSegments = mappedSegments;
        this.threads = threads;
    }

    /**
     * Maps what the MANIFEST lists, as far as it is synced.
     *
     * @param thorough as in {@link LogTailer#ends}
     * @throws java.nio.file.NoSuchFileException if a segment is not there any more
     * @throws io.stave.CorruptionException if a segment is not what is listed
     */
    void pin(boolean thorough) throws IOException {
        for (ListedSegment listed : manifest.segments()) {
            if (listed.isSealed()) {
                mappedSegments.pin(listed);
                sealed.add(listed);
            } else {
                unsealedSegments.add(unsealed(listed));
            }
        }
        long[] ends = log.ends(unsealedSegments, manifest, thorough);
        for (int i = 0; i < ends.length; i++) {
            UnsealedSegment unsealed = unsealedSegments.get(i);
            if (ends[i] > unsealed.shown()) {
                parts.add(new Part(unsealed, ends[i], mappedSegments.pin(unsealed, ends[i])));
            }
        }
    }

    /**
     * Loads what was mapped.
     *
     * @throws io.stave.CorruptionException if something synced does not verify
     */
    ReadView load(ProgressMeter progress) throws IOException {
        KeydirMemory memory = new KeydirMemory(directory, retire);
        try {
            CompactMaker maker = new CompactMaker(memory);
            KeydirFileReader<CompactKeydir> reading =
                    new KeydirFileReader<>(directory, manifest, maker, progress, threads);
            KeydirFileReader.Restored<CompactKeydir> restored = reading.read();
            keydirRestored = restored != null;
            // Readers always use the compact keydir, whatever the writer has.
            keydirRejected = reading.ofAnotherKind() ? null : rejectedFor(reading.rejected());
            RecordLoader<CompactKeydir> loader = new RecordLoader<>(directory, hash, maker.filler());
            SegmentLoader loading = new SegmentLoader(directory, mappedSegments::open, loader, progress, threads);
            segmentLoader = loading;
            if (restored == null) {
                loader.expect(sealed);
                loading.load(sealed);
            }
            List<Segment> segments = sealedSegments();
            segments.addAll(replay(loader));
            CompactKeydir keydir = restored == null ? loader.finish() : restored.keydir();
            LongFunction<SegmentTally> tallies = restored == null ? loader::tally : restored.tallies()::get;
            long version = 0;
            for (Segment segment : segments) {
                tallies.apply(segment.id()).addTo(segment);
                version = Math.max(version, segment.maxSequence());
            }
            return new ReadView(
                    manifest, memory, keydir, new LiveSegments(segments), List.copyOf(unsealedSegments), version);
        } catch (IOException | RuntimeException | Error e) {
            memory.close();
            throw e;
        }
    }

    /**
     * Returns why the file KEYDIR was not used. If a writer has opened the store since, it has deleted the file and
     * installed a MANIFEST without one, and nothing is wrong.
     */
    private @Nullable String rejectedFor(@Nullable String rejected) throws IOException {
        return rejected == null || ManifestFile.isCurrent(directory, manifest) ? rejected : null;
    }

    private UnsealedSegment unsealed(ListedSegment listed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(listed.id()))) {
            return new UnsealedSegment(SegmentHeader.read(file, listed.storeId(), listed.id()));
        }
    }

    private List<Segment> sealedSegments() throws IOException {
        List<Segment> segments = new ArrayList<>();
        for (ListedSegment listed : sealed) {
            segments.add(Segment.sealed(
                    listed.storeId(),
                    listed.id(),
                    mappedSegments.pin(listed),
                    listed.length(),
                    listed.digest(),
                    listed.minSequence(),
                    listed.maxSequence(),
                    listed.damaged()));
        }
        return segments;
    }

    private List<Segment> replay(RecordLoader<?> loader) throws IOException {
        List<Segment> segments = new ArrayList<>();
        for (Part part : parts) {
            UnsealedSegment unsealed = part.unsealed;
            ScanResult result = log.replay(unsealed, part.mapping, part.end, loader.visitor(unsealed.id()));
            unsealed.show(part.end, Math.max(unsealed.lastShown(), result.maxSequence()));
            segments.add(Segment.synced(
                    unsealed.header().storeId(),
                    unsealed.id(),
                    part.mapping,
                    unsealed.shown(),
                    result.minSequence(),
                    unsealed.lastShown()));
            unsealedScanned++;
            bytesScanned += part.end;
        }
        return segments;
    }

    /**
     * Describes what this refresh did when the store was opened. It has not recovered, sealed, cut or deleted anything:
     * only writers do.
     */
    RecoveryReport report(ReadView view, Duration duration) {
        SegmentLoader loaded = Objects.requireNonNull(segmentLoader, "load first");
        return new RecoveryReport(
                duration,
                false,
                true,
                view.segments().list().size(),
                keydirRestored,
                keydirRejected,
                loaded.fromHints(),
                loaded.scanned() + unsealedScanned,
                0,
                loaded.bytesScanned() + bytesScanned,
                view.keydir().count(),
                loaded.rejected(),
                List.of(),
                List.of(),
                List.of());
    }
}
