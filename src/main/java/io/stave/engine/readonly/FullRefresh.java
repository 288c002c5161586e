package io.stave.engine.readonly;

import io.stave.RecoveryProgress;
import io.stave.RecoveryReport;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.KeydirMemory;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactKeydirFactory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.recovery.KeydirLoad;
import io.stave.engine.recovery.Recovery;
import io.stave.engine.segments.LiveSegments;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentIdentity;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Builds a {@link SecondaryView} from scratch while a writer may be active. It is the read-only counterpart of
 * {@link Recovery}.
 *
 * <p>It first maps all segments and finds the end of the log, which is quick. If a merge deletes a segment during that
 * step, it is retried with the next MANIFEST. After that the writer cannot interfere: hint files are optional, and
 * segments without one are scanned through their mappings.
 */
final class FullRefresh {

    private final StoreDirectory directory;
    private final KeyHash hash;
    private final LogTailer log;
    private final Consumer<Runnable> retire;
    private final Manifest manifest;
    private final MappedSegments mappedSegments;
    private final EngineSettings settings;

    // Set by {@code pin}.
    private final List<ListedSegment> sealed = new ArrayList<>();
    private final List<UnsealedSegment> unsealedSegments = new ArrayList<>();
    private final List<SyncedPrefix> parts = new ArrayList<>();
    private @Nullable KeydirImage image;

    // Set by {@code load}.
    private int unsealedScanned;
    private long bytesScanned;

    /** The synced prefix of an unsealed segment. */
    private record SyncedPrefix(UnsealedSegment unsealed, long end, Mapping mapping) {}

    /** Replaced keydir tables are freed through {@code retire}. */
    FullRefresh(
            StoreDirectory directory,
            KeyHash hash,
            LogTailer log,
            Consumer<Runnable> retire,
            Manifest manifest,
            MappedSegments mappedSegments,
            EngineSettings settings) {
        this.directory = directory;
        this.hash = hash;
        this.log = log;
        this.retire = retire;
        this.manifest = manifest;
        this.mappedSegments = mappedSegments;
        this.settings = settings;
    }

    /**
     * Maps the synced part of every segment in the MANIFEST, and the keydir image. {@link #load} must follow.
     *
     * @param thorough see {@link LogTailer#ends}
     * @throws java.nio.file.NoSuchFileException if a segment has been deleted
     * @throws io.stave.CorruptionException if a segment does not match its entry
     */
    void pin(boolean thorough) throws IOException {
        if (manifest.hasCompressedSegments()) {
            Dictionary.requireLibrary(directory.path() + " has compressed segments");
        }
        for (ListedSegment listed : manifest.segments()) {
            if (listed.isSealed()) {
                mappedSegments.pin(listed);
                sealed.add(listed);
            } else {
                unsealedSegments.add(unsealed(listed));
            }
        }
        KeydirImage mapped = KeydirImage.map(directory);
        try {
            pinLog(thorough);
        } catch (IOException | RuntimeException | Error e) {
            mapped.release();
            throw e;
        }
        image = mapped;
    }

    private void pinLog(boolean thorough) throws IOException {
        long[] ends = log.endsOfCurrent(unsealedSegments, manifest, thorough);
        for (int i = 0; i < ends.length; i++) {
            UnsealedSegment unsealed = unsealedSegments.get(i);
            if (ends[i] > unsealed.visibleEnd()) {
                parts.add(new SyncedPrefix(unsealed, ends[i], mappedSegments.pin(unsealed, ends[i])));
            }
        }
    }

    /**
     * Loads the mapped segments. The caller must start a deferred load.
     *
     * @throws io.stave.CorruptionException if synced data is corrupt
     */
    SecondaryView load(ProgressMeter progress) throws IOException {
        KeydirMemory memory = new KeydirMemory(directory, retire);
        // Read-only stores always use the compact keydir, regardless of the writer's choice.
        KeydirLoad.Settings loading = new KeydirLoad.Settings(new CompactKeydirFactory(memory), retire, settings);
        KeydirLoad load = new KeydirLoad(directory, mappedSegments::open, Objects.requireNonNull(image), hash, loading);
        try {
            progress.begin(RecoveryProgress.Phase.LOAD, KeydirLoad.bytes(manifest));
            List<Segment> segments = replay(load);
            load.loadNow(manifest, segments.stream().map(Segment::listed).toList(), progress);
            progress.end();
            segments.addAll(sealedSegments());
            load.attach(segments);
            long version =
                    segments.stream().mapToLong(Segment::maxSequence).max().orElse(0);
            return new SecondaryView(
                    manifest, memory, load, new LiveSegments(segments), List.copyOf(unsealedSegments), version);
        } catch (IOException | RuntimeException | Error e) {
            load.abandon();
            memory.close();
            throw e;
        }
    }

    /** Like {@link #load}, but also waits for a deferred load. */
    SecondaryView loadFully() throws IOException {
        SecondaryView view = load(new ProgressMeter(RecoveryProgress.NONE));
        try {
            view.load().start(failure -> {});
            view.load().await();
            return view;
        } catch (RuntimeException | Error e) {
            view.freeKeydir();
            throw e;
        }
    }

    private UnsealedSegment unsealed(ListedSegment listed) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(listed.id()))) {
            return new UnsealedSegment(SegmentIdentity.header(file, listed));
        }
    }

    private List<Segment> sealedSegments() throws IOException {
        List<Segment> segments = new ArrayList<>();
        for (ListedSegment listed : sealed) {
            segments.add(Segment.sealed(directory, listed, mappedSegments.pin(listed)));
        }
        return segments;
    }

    private List<Segment> replay(KeydirLoad load) throws IOException {
        List<Segment> segments = new ArrayList<>();
        for (SyncedPrefix part : parts) {
            UnsealedSegment unsealed = part.unsealed;
            ScanResult result = log.replay(unsealed, part.mapping, part.end, load.visitor(unsealed.id()));
            unsealed.publish(result);
            segments.add(Segment.synced(
                    directory,
                    unsealed.header().storeId(),
                    unsealed.id(),
                    part.mapping,
                    unsealed.visibleEnd(),
                    result.minSequence(),
                    unsealed.lastPublished()));
            unsealedScanned++;
            bytesScanned += part.end;
        }
        return segments;
    }

    /** Returns the report for the initial open. Only writers seal, truncate or delete, so those fields are empty. */
    RecoveryReport report(SecondaryView view, Duration duration) {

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
