package io.stave.engine.recovery;

import io.stave.RecoveryProgress;
import io.stave.RecoveryReport;
import io.stave.StoreClosedException;
import io.stave.engine.common.BackgroundLoad;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.image.TableHeader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactFiller;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeydirFactory;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.read.ColdFileReader;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Loads the keydir when a store is opened, whether writable or read-only.
 *
 * <p>Without a keydir image, the open loads all hints. With one, it replays only what came after, and defers copying
 * the image into memory to a {@link BackgroundLoad}. Reads and writes work meanwhile. Anything that needs the whole
 * keydir or exact live byte counts, merges in particular, must {@link #await} the load.
 *
 * <p>The opening thread calls {@link #loadNow}, {@link #attach} and {@link #start}, in that order. The other methods
 * are thread-safe.
 */
public final class KeydirLoad {

    /**
     * The parameters of a load.
     *
     * @param retire runs a task once all current readers have left
     */
    public record Settings(KeydirFactory<?> factory, Consumer<Runnable> retire, EngineSettings engine) {

        int threads() {
            return engine.scheduler().parallelism();
        }
    }

    /** Caps the initial size of a keydir that is loaded in one pass, since most records may be dead. */
    private static final long MAX_EXPECTED_KEYS = 1 << 20;

    /**
     * On a few processors, the copy would starve the first calls and the JIT compiler, which gain more: lookups in a
     * cached image are almost as fast as in memory, but interpreted ones are not. A long copy waits longer.
     */
    private static final long WARM_UP_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private static final long LONG_WARM_UP_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final int FEW_PROCESSORS = 3;
    private static final long LONG_COPY_KEYS = 4_000_000;

    private final KeydirImage image;
    private final KeyHash hash;
    private final Settings settings;
    private final KeydirFiller<?> filler;
    private final RecordLoader records;
    private final SegmentLoader loader;
    public final BackgroundLoad background;

    // Set by the opening thread.
    private @Nullable StripeLoader stripes;
    private boolean deferred;
    private boolean imageIsCold;
    private List<ListedSegment> sealed = List.of();
    private @Nullable RecoveryReport reportOfOpen;

    /** The segments and their lengths as of the end of the open. */
    private List<Segment> segments = List.of();

    private long[] lengths = {};
    private volatile long keysLoaded;

    /** Reads hints from {@code directory} and segments through {@code files}. Takes ownership of {@code image}. */
    public KeydirLoad(
            StoreDirectory directory,
            SegmentVerifier.Opener files,
            KeydirImage image,
            KeyHash hash,
            Settings settings) {
        this.image = image;
        this.hash = hash;
        this.settings = settings;
        this.filler = settings.factory.filler();
        this.background = settings.engine.scheduler().load(directory.path());
        this.records = new RecordLoader(hash, filler, background::checkCancelled);
        this.loader = new SegmentLoader(directory, files, image, hash, records, settings);
    }

    /** Returns a visitor that loads the records of an unsealed segment. Use it before {@link #loadNow}. */
    public RecordVisitor visitor(long segmentId) {
        return records.visitor(segmentId);
    }

    /**
     * Loads as much as requests need, and checks that all sealed segments exist.
     *
     * @param log the parts of unsealed segments that were {@linkplain #visitor visited}
     * @param progress advanced by up to {@link #bytes} of the manifest
     */
    public void loadNow(Manifest manifest, List<ListedSegment> log, ProgressMeter progress) throws IOException {
        records.flush();
        sealed = manifest.segments().stream().filter(ListedSegment::isSealed).toList();
        loader.check(sealed);
        loader.reportTo(progress);
        if (filler instanceof CompactFiller compact) {
            ColdFileReader cold = new ColdFileReader();
            image.validate(
                    manifest, hash, Stream.concat(sealed.stream(), log.stream()).toList(), cold);
            imageIsCold = cold.isOftenCold();
            stripes = new StripeLoader(compact, image, sealed, loader, records, background, settings);
            stripes.replay(log);
            deferred = !stripes.unfinished().isEmpty();
        } else {
            image.release();
            filler.expect(Math.min(
                    MAX_EXPECTED_KEYS,
                    sealed.stream().mapToLong(loader::entries).sum()));
            loader.load(sealed, segment -> RecordSelection.ALL, CompactKeydir.stripes());
        }
        loader.reportTo(new ProgressMeter(RecoveryProgress.NONE));
    }

    /** The total length of the sealed segments, which is the unit of progress. */
    public static long bytes(Manifest manifest) {
        return manifest.segments().stream()
                .filter(ListedSegment::isSealed)
                .mapToLong(ListedSegment::length)
                .sum();
    }

    /**
     * Ends the foreground phase and initializes the segments' counters. Until a deferred load completes, every segment
     * counts as fully live, so that enough disk space stays reserved to merge it.
     */
    public void attach(List<Segment> mapped) {
        segments = List.copyOf(mapped);
        lengths = mapped.stream().mapToLong(Segment::length).toArray();
        mapped.forEach(segment -> segment.addLive(segment.length()));
        if (!deferred) {
            finish();
        }
    }

    private void finish() {
        keysLoaded = filler.finish().count();
        for (int i = 0; i < lengths.length; i++) {
            Segment segment = segments.get(i);
            records.tally(segment.id()).addTo(segment);
            segment.addLive(-lengths[i]);
            TableHeader.SegmentEntry saved = image.sealedSegment(segment.id());
            if (saved != null) {
                segment.addExpired(saved.expiredBytes()); // swept keys are not in the image
            }
        }
        segments = List.of();
    }

    /** The keydir that serves reads and writes. */
    public KeyDirectory keydir() {
        return filler.keydir();
    }

    /** Whether part of the load was deferred to the background. */
    public boolean isDeferred() {
        return deferred;
    }

    /** The image that the open found. Only its metadata may be used. */
    public KeydirImage image() {
        return image;
    }

    /** Estimates how many records were written or moved after a usable table of the image was saved. */
    public long lag(int stripe) {
        return Objects.requireNonNull(stripes).lag(stripe);
    }

    /** Sets what the open found, to which {@link #report} adds the statistics of the load. */
    public void opened(RecoveryReport found) {
        reportOfOpen = found;
    }

    /** The report so far, which is final after {@link #await}. */
    public RecoveryReport report() {
        RecoveryReport open = Objects.requireNonNull(reportOfOpen);
        return new RecoveryReport(
                open.duration(),
                open.created(),
                open.clean(),
                open.segments(),
                usesImage(),
                describeRejectedTables(),
                loader.fromHints(),
                open.segmentsScanned() + loader.scanned(),
                open.segmentsSealed(),
                open.bytesScanned() + loader.bytesScanned(),
                keysLoaded,
                loader.rejected(),
                open.cuts(),
                open.droppedSegments(),
                open.strayFilesDeleted());
    }

    private boolean usesImage() {
        return IntStream.range(0, CompactKeydir.stripes()).anyMatch(image::isUsable);
    }

    private @Nullable String describeRejectedTables() {
        Map<String, String> rejected = image.rejected();
        if (rejected.isEmpty()) {
            return null;
        }
        Map.Entry<String, String> first = rejected.entrySet().iterator().next();
        String others = rejected.size() == 1 ? "" : " and " + (rejected.size() - 1) + " more";
        return first.getKey() + others + ": " + first.getValue();
    }

    /** Returns the segments whose hint file was found to be missing or corrupt since the last call. */
    public List<ListedSegment> takeWithoutHint() {
        return loader.takeWithoutHint();
    }

    /** Returns the segments whose hint file the load did not need. */
    public List<ListedSegment> unread() {
        return sealed.stream().filter(segment -> !loader.hasRead(segment)).toList();
    }

    /** Callbacks of a deferred load, invoked on the loading thread. */
    public interface Observer {

        /** Called when the keydir is complete, before {@link #await} returns. */
        default void filled() throws IOException {}

        /** Called after the waiters have been released. */
        default void completed() {}

        /** Called if the load fails. Lookups that avoid the damaged parts of the image still work. */
        void failed(Throwable failure);
    }

    /** Starts the deferred load, if there is one. */
    public void start(Observer observer) {
        if (!deferred) {
            background.skip();
            return;
        }
        StripeLoader loading = Objects.requireNonNull(stripes);
        background.start(
                () -> {
                    if (!imageIsCold && settings.threads() <= FEW_PROCESSORS) {
                        background.pause(keydir().count() < LONG_COPY_KEYS ? WARM_UP_NANOS : LONG_WARM_UP_NANOS);
                    }
                    loading.finish(loading.unfinished());
                    finish();
                    observer.filled();
                },
                observer::completed,
                observer::failed);
    }

    /** Whether the load has neither completed nor failed. */
    public boolean isRunning() {
        return background.isRunning();
    }

    /** Whether the keydir is fully loaded. */
    public boolean isComplete() {
        return background.isComplete();
    }

    /**
     * Waits until the keydir is fully loaded.
     *
     * @throws io.stave.StaveException if the load failed, or the store was closed first
     */
    public void await() {
        background.hurry();
        background.await();
    }

    /** Like {@link #await}, but does not give the load priority over requests. */
    public void awaitInBackground() {
        background.await();
    }

    /** Waits for the final report. If the store was closed first, returns the report so far. */
    public RecoveryReport awaitReport() {
        try {
            await();
        } catch (StoreClosedException e) {
            return report();
        }
        return report();
    }

    /** Stops a deferred load and waits for its threads. Lookups and writes still work. */
    public void cancel() {
        background.cancel();
    }

    /** Unmaps the image, which no thread may be reading. The owner of the keydir's memory frees the tables. */
    public void abandon() {
        image.release();
    }
}
