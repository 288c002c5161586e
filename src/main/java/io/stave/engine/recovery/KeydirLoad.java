package io.stave.engine.recovery;

import io.stave.RecoveryProgress;
import io.stave.RecoveryReport;
import io.stave.StoreClosedException;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.common.Parallel;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintLookup;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordVisitor;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.keydir.KeydirFactory;
import io.stave.engine.keydir.KeydirFiller;
import io.stave.engine.recovery.LoadingKeydir.Pending;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Loads the keydir when a store is opened, whether writable or read-only.
 *
 * <p>A small store is loaded during the open. A large one loads only the segments without a usable hint file, and
 * defers the rest to a {@link BackgroundLoad}, newest first. Meanwhile a {@link LoadingKeydir} serves reads and writes.
 * Anything that needs the whole keydir or exact live byte counts, merges in particular, must {@link #await} the load.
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
    public record Settings(KeydirFactory<?> maker, Consumer<Runnable> retire, EngineSettings engine) {

        int threads() {
            return engine.inline() ? 1 : Runtime.getRuntime().availableProcessors();
        }
    }

    private final StoreDirectory directory;
    private final SegmentVerifier.Opener files;
    private final KeyHash hash;
    private final Settings settings;
    private final KeydirFiller<?> filler;
    private final RecordLoader<?> records;
    private final SegmentLoader eager;
    private final SegmentLoader deferred;
    private final BackgroundLoad background;

    // Set by the opening thread.
    private @Nullable LoadingKeydir loading;
    private long expectedKeys;

    /** The segments and their lengths as of the end of the open. */
    private List<Segment> segments = List.of();

    private long[] lengths = {};

    private volatile @Nullable RecoveryReport report;

    /** Reads hints from {@code directory} and segments through {@code files}. */
    public KeydirLoad(
            StoreDirectory directory,
            SegmentVerifier.Opener files,
            KeyHash hash,
            Settings settings,
            ProgressMeter progress) {
        this.directory = directory;
        this.files = files;
        this.hash = hash;
        this.settings = settings;
        this.filler = settings.maker.filler();
        this.background = new BackgroundLoad(directory.path(), settings.engine.scheduler());
        this.records = new RecordLoader<>(directory, hash, filler, background::checkCancelled);
        this.eager = segmentLoader(progress);
        this.deferred = segmentLoader(new ProgressMeter(RecoveryProgress.NONE));
    }

    private SegmentLoader segmentLoader(ProgressMeter progress) {
        return new SegmentLoader(
                directory, files, hash, records, progress, settings.threads(), settings.maker.holdsKeys());
    }

    /**
     * Returns a visitor that loads the records of an unsealed segment. Use it from one thread, before {@link #attach}.
     */
    public RecordVisitor visitor(long segmentId) {
        return records.visitor(segmentId);
    }

    /** Loads the sealed segments that cannot be deferred, and checks that the others exist. */
    public void loadNow(List<ListedSegment> sealed) throws IOException {
        loadNow(sealed, List.of(), 0);
    }

    /** Also runs {@code others}, which load the unsealed segments in {@code all} and read {@code bytes} in total. */
    void loadNow(List<ListedSegment> all, List<SegmentLoader.Task> others, long bytes) throws IOException {
        List<Pending> pending = defer(all);
        List<ListedSegment> now = new ArrayList<>(all);
        if (!pending.isEmpty()) {
            loading = new LoadingKeydir(filler, pending, this::awaitLoaded);
            for (Pending each : pending) {
                SegmentVerifier.check(files, each.segment());
                expectedKeys += each.hint().reader().entries();
            }
            now.removeAll(pending.stream().map(Pending::segment).collect(Collectors.toSet()));
        }
        long keys = records.estimate(now);
        expectedKeys += keys;
        filler.expect(keys);
        eager.load(now.stream().filter(ListedSegment::isSealed).toList(), others, bytes);
    }

    /** Returns the segments to load in the background, newest first. Empty for a small store. */
    private List<Pending> defer(List<ListedSegment> all) {
        List<Pending> pending = new ArrayList<>();
        if (all.stream().mapToLong(ListedSegment::length).sum() / RecordFormat.HEADER_LENGTH
                <= settings.engine.eagerKeys()) {
            return pending;
        }
        long entries = 0;
        for (ListedSegment segment : all) {
            HintLookup hint = segment.isSealed() ? usableHint(segment) : null;
            if (hint != null) {
                pending.add(new Pending(segment, hint));
                entries += hint.reader().entries();
            }
        }
        if (entries <= settings.engine.eagerKeys()) {
            pending.forEach(each -> each.hint().release());
            pending.clear();
        }
        pending.sort(Comparator.comparingLong(each -> -each.segment().maxSequence()));
        return pending;
    }

    private @Nullable HintLookup usableHint(ListedSegment segment) {
        try {
            HintLookup hint = HintLookup.open(directory, segment, hash);
            if (settings.maker.holdsKeys() && SegmentLoader.mayLackKeys(hint.reader(), segment)) {
                hint.release();
                return null;
            }
            return hint;
        } catch (BadHintException e) {
            return null; // reported when the segment is loaded
        }
    }

    /**
     * Ends the foreground phase and initializes the segments' counters. Until a deferred load completes, every segment
     * counts as fully live, so that enough disk space stays reserved to merge it.
     */
    public void attach(List<Segment> mapped) {
        segments = List.copyOf(mapped);
        lengths = mapped.stream().mapToLong(Segment::length).toArray();
        mapped.forEach(segment -> segment.addLive(segment.length()));
        records.flushAll();
        if (loading == null) {
            finish();
        }
    }

    private void finish() {
        KeyDirectory unused = records.finish();
        for (int i = 0; i < lengths.length; i++) {
            Segment segment = segments.get(i);
            records.tally(segment.id()).addTo(segment);
            segment.addLive(-lengths[i]);
        }
        segments = List.of();
    }

    /** The keydir that serves reads and writes. */
    public KeyDirectory keydir() {
        return loading == null ? filler.keydir() : loading;
    }

    /** Whether part of the load was deferred to the background. */
    public boolean isDeferred() {
        return loading != null;
    }

    /** Adds the load statistics to the open's report. A deferred load updates it again when it completes. */
    public RecoveryReport report(RecoveryReport found) {
        RecoveryReport atOpen =
                withLoaded(found, eager, loading == null ? filler.keydir().count() : 0);
        report = atOpen;
        return atOpen;
    }

    /** The report so far, which is final after {@link #await}. */
    public RecoveryReport report() {
        return Objects.requireNonNull(report);
    }

    private static RecoveryReport withLoaded(RecoveryReport report, SegmentLoader loader, long keys) {
        return new RecoveryReport(
                report.duration(),
                report.created(),
                report.clean(),
                report.segments(),
                false,
                null,
                report.segmentsFromHints() + loader.fromHints(),
                report.segmentsScanned() + loader.scanned(),
                report.segmentsSealed(),
                report.bytesScanned() + loader.bytesScanned(),
                keys,
                Stream.concat(report.hintsRejected().stream(), loader.rejected().stream())
                        .toList(),
                report.cuts(),
                report.droppedSegments(),
                report.strayFilesDeleted());
    }

    /** The segments whose hint file was found to be missing or corrupt during the open. */
    List<ListedSegment> withoutHint() {
        return eager.withoutHint();
    }

    /** Callbacks of a deferred load, invoked on the loading thread. */
    public interface Observer {

        /** Called when the keydir is complete, before {@link #await} returns. */
        default void filled() throws IOException {}

        /** Called after {@link #filled}, with the segments whose hint file turned out to be corrupt. */
        default void completed(List<ListedSegment> withoutHint) {}

        /** Called if the load fails. Lookups that avoid the corrupt hint files still work. */
        void failed(Throwable failure);
    }

    /** Starts the deferred load, if there is one. */
    public void start(Observer observer) {
        LoadingKeydir keydir = loading;
        if (keydir == null) {
            background.skip();
            return;
        }
        background.start(
                () -> {
                    filler.expect(expectedKeys);
                    Parallel.forEach(SegmentLoader.THREAD, keydir.pending(), settings.threads(), this::load);
                    finish();
                    keydir.filled();
                    report = withLoaded(report(), deferred, keydir.count());
                    observer.filled();
                },
                () -> observer.completed(deferred.withoutHint()),
                observer::failed);
    }

    private void load(Pending each) throws IOException {
        background.checkCancelled();
        deferred.load(each.segment());
        records.flush();
        Objects.requireNonNull(loading).loaded(each);
        background.progressed();
        settings.retire.accept(each.hint()::release);
    }

    /** For tests: loads the newest deferred segment of an inline store. Returns whether there was one. */
    public boolean loadNext() throws IOException {
        List<Pending> pending = loading == null ? List.of() : loading.pending();
        if (!pending.isEmpty()) {
            load(pending.get(0));
        }
        return !pending.isEmpty();
    }

    /** Called by a lookup that hit a corrupt hint file, possibly under the write queue's lock. */
    private void awaitLoaded(Pending damaged) {
        if (settings.engine.inline()) {
            background.runStep(() -> load(damaged));
        } else {
            background.awaitUntil(
                    () -> !Objects.requireNonNull(loading).pending().contains(damaged));
        }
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

    /** Releases the hint files after a failed open. The tables are freed by the owner of the keydir's memory. */
    public void abandon() {
        if (loading != null) {
            loading.pending().forEach(each -> each.hint().release());
        }
    }
}
