package io.stave.engine.readonly;

import io.stave.RecoveryReport;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.Segment;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactMaker;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.recovery.LogTailer;
import io.stave.engine.recovery.Recovery;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.UnsealedSegment;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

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
    private final boolean inline;

    // What was mapped.
    private final List<ListedSegment> sealed = new ArrayList<>();
    private final List<UnsealedSegment> unsealedSegments = new ArrayList<>();
    private final List<Part> parts = new ArrayList<>();

    // What was loaded.
    private int unsealedScanned;
    private long bytesScanned;

    /** The synced part of an unsealed segment. */
    private record Part(UnsealedSegment unsealed, long end, Mapping mapping) {}

    /** Frees replaced tables of the keydir through {@code retire}. */
    FullRefresh(
            StoreDirectory directory,
            KeyHash hash,
            LogTailer log,
            Consumer<Runnable> retire,
            Manifest manifest,
            MappedSegments mappedSegments,
            boolean inline) {
        this.directory = directory;
        this.hash = hash;
        this.log = log;
        this.retire = retire;
        this.manifest = manifest;
        this.mappedSegments = mappedSegments;
        this.inline = inline;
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
     * Loads what was mapped. With more than {@code eagerKeys} keys, the caller must start the rest of the load.
     *
     * @throws io.stave.CorruptionException if something synced does not verify
     */
    ReadView load(ProgressMeter progress, long eagerKeys) throws IOException {
        KeydirMemory memory = new KeydirMemory(directory, retire);
        // Readers always use the compact keydir, whatever the writer has.
        KeydirLoad.Settings settings = new KeydirLoad.Settings(new CompactMaker(memory), retire, inline, eagerKeys);
        KeydirLoad load = new KeydirLoad(directory, mappedSegments::open, hash, settings, progress);
        try {
            load.loadNow(sealed);
            List<Segment> segments = sealedSegments();
            segments.addAll(replay(load));
            load.attach(segments);
            long version =
                    segments.stream().mapToLong(Segment::maxSequence).max().orElse(0);
            return new ReadView(
                    manifest, memory, load, new LiveSegments(segments), List.copyOf(unsealedSegments), version);
        } catch (IOException | RuntimeException | Error e) {
            load.abandon();
            memory.close();
            throw e;
        }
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

    private List<Segment> replay(KeydirLoad load) throws IOException {
        List<Segment> segments = new ArrayList<>();
        for (Part part : parts) {
            UnsealedSegment unsealed = part.unsealed;
            ScanResult result = log.replay(unsealed, part.mapping, part.end, load.visitor(unsealed.id()));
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

        return new RecoveryReport(
                duration,
                false,
                true,
                view.segments().list().size(),
                false,
                null,
                0,
                unsealedScanned,
                0,
                bytesScanned,
                0,
                List.of(),
                List.of(),
                List.of(),
                List.of());
    }
}
