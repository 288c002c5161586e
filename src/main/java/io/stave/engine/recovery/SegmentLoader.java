package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.RecoveryProgress.Phase;
import io.stave.RecoveryReport.RejectedHint;
import io.stave.engine.common.Parallel;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Loads sealed segments into the keydir, in parallel and in any order: from their hints, or by reading segments whose
 * hint is missing or wrong. Writes nothing.
 */
public final class SegmentLoader {

    /** The name of the threads that open a store. */
    static final String THREAD = "stave-recover";

    /** One for each processor. */
    public static final int THREADS = Runtime.getRuntime().availableProcessors();

    private final StoreDirectory directory;
    private final SealedFiles.Opener files;
    private final RecordLoader<?> loader;
    private final ProgressMeter progress;
    private final int threads;
    private final boolean byKeys;

    private final List<RejectedHint> rejected = Collections.synchronizedList(new ArrayList<>());
    private final Set<Long> withoutHint = Collections.synchronizedSet(new TreeSet<>());
    private final AtomicInteger fromHints = new AtomicInteger();
    private final AtomicInteger scanned = new AtomicInteger();
    private final AtomicLong bytesScanned = new AtomicLong();

    /**
     * Looks for hints in {@code directory}, and reads segments through {@code files}, on {@code threads} threads at
     * most.
     */
    public SegmentLoader(
            StoreDirectory directory,
            SealedFiles.Opener files,
            RecordLoader<?> loader,
            ProgressMeter progress,
            int threads) {
        this(directory, files, loader, progress, threads, false);
    }

    /** Also says whether the keydir holds whole keys: then a hint must not lack those that share a fingerprint. */
    SegmentLoader(
            StoreDirectory directory,
            SealedFiles.Opener files,
            RecordLoader<?> loader,
            ProgressMeter progress,
            int threads,
            boolean byKeys) {
        this.byKeys = byKeys;
        this.directory = directory;
        this.files = files;
        this.loader = loader;
        this.progress = progress;
        this.threads = threads;
    }

    /** A part of the loading, which reports its own progress. */
    @FunctionalInterface
    interface Part {
        void load() throws IOException;
    }

    /**
     * Loads the segments and returns when all are loaded.
     *
     * @throws CorruptionException if one is missing, or a scan finds damage
     */
    public void load(List<ListedSegment> sealed) throws IOException {
        load(sealed, List.of(), 0);
    }

    /** Loads the segments and, beginning with these, other parts of {@code bytes} bytes. */
    void load(List<ListedSegment> sealed, List<Part> others, long bytes) throws IOException {
        List<Part> parts = new ArrayList<>(others);
        sealed.forEach(segment -> parts.add(() -> load(segment)));
        progress.begin(
                Phase.LOAD,
                bytes + sealed.stream().mapToLong(ListedSegment::length).sum());
        Parallel.forEach(THREAD, parts, threads, Part::load);
        progress.end();
    }

    /** The hints that exist and could not be used. */
    public List<RejectedHint> rejected() {
        return List.copyOf(rejected);
    }

    /** The ids of the segments without a usable hint. */
    Set<Long> withoutHint() {
        return withoutHint;
    }

    /** How many segments were loaded from their hints. */
    public int fromHints() {
        return fromHints.get();
    }

    /** How many segments were read. */
    public int scanned() {
        return scanned.get();
    }

    /** The bytes of those. */
    public long bytesScanned() {
        return bytesScanned.get();
    }

    private void load(ListedSegment segment) throws IOException {
        SealedFiles.check(files, segment);
        String unusable = loader.loadHint(segment, byKeys);
        if (RecordLoader.MAY_LACK_KEYS.equals(unusable) && !verifies(segment)) {
            unusable = loader.loadHint(segment, false); // the segment is damaged, so this hint is better than nothing
        }
        if (unusable == null) {
            fromHints.incrementAndGet();
        } else {
            if (!RecordLoader.MAY_LACK_KEYS.equals(unusable) && isThere(HintFile.name(segment.id()))) {
                rejected.add(new RejectedHint(HintFile.name(segment.id()), unusable));
            }
            withoutHint.add(segment.id());
            scan(segment);
        }
        progress.advance(segment.length());
    }

    private boolean verifies(ListedSegment segment) throws IOException {
        try (ReadableFile file = files.open(segment)) {
            ScanResult unused = SealedFiles.scan(file, segment, record -> {});
            return true;
        } catch (CorruptionException e) {
            return false;
        }
    }

    /** If nobody can tell whether a hint exists, it counts as one that cannot be used. */
    private boolean isThere(String hint) {
        try {
            return directory.exists(hint);
        } catch (IOException e) {
            return true;
        }
    }

    private void scan(ListedSegment segment) throws IOException {
        try (ReadableFile file = files.open(segment)) {
            loader.scan(file, segment);
            scanned.incrementAndGet();
            bytesScanned.addAndGet(segment.length());
        }
    }
}
