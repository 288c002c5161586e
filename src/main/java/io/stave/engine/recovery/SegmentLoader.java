package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.RecoveryProgress.Phase;
import io.stave.RecoveryReport.RejectedHint;
import io.stave.engine.common.Parallel;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.ScanResult;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Loads sealed segments into the keydir, in parallel and in any order: from their hints, or by reading segments whose
 * hint is missing or wrong. Writes nothing.
 */
final class SegmentLoader {

    /** The name of the threads that open a store. */
    static final String THREAD = "stave-recover";

    private final StoreDirectory directory;
    private final SealedFiles.Opener files;
    private final RecordLoader<?> loader;
    private final ProgressMeter progress;
    private final int threads;
    private final boolean byKeys;

    private final List<RejectedHint> rejected = Collections.synchronizedList(new ArrayList<>());
    private final List<ListedSegment> withoutHint = Collections.synchronizedList(new ArrayList<>());
    private final AtomicInteger fromHints = new AtomicInteger();
    private final AtomicInteger scanned = new AtomicInteger();
    private final AtomicLong bytesScanned = new AtomicLong();

    /**
     * Reads hints from {@code directory} and segments through {@code files}.
     *
     * @param byKeys whether the keydir holds whole keys, so that a hint must list keys that share a fingerprint
     */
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
    List<RejectedHint> rejected() {
        return List.copyOf(rejected);
    }

    /** The segments whose hint must be written again, by id. */
    List<ListedSegment> withoutHint() {
        return withoutHint.stream()
                .sorted(Comparator.comparingLong(ListedSegment::id))
                .toList();
    }

    /** How many segments were loaded from their hints. */
    int fromHints() {
        return fromHints.get();
    }

    /** How many segments were read. */
    int scanned() {
        return scanned.get();
    }

    /** The bytes of those. */
    long bytesScanned() {
        return bytesScanned.get();
    }

    /** Loads one segment on the calling thread. */
    void load(ListedSegment segment) throws IOException {
        SealedFiles.check(files, segment);
        String unusable = loader.loadHint(segment, byKeys);
        if (RecordLoader.MAY_LACK_KEYS.equals(unusable) && !verifies(segment)) {
            unusable = loader.loadHint(segment, false); // the segment is damaged, so this hint is better than nothing
        }
        if (unusable == null) {
            fromHints.incrementAndGet();
            if (!indexAndFilterVerify(segment)) {
                withoutHint.add(segment);
            }
        } else {
            if (!RecordLoader.MAY_LACK_KEYS.equals(unusable) && isThere(HintFile.name(segment.id()))) {
                rejected.add(new RejectedHint(HintFile.name(segment.id()), unusable));
            }
            withoutHint.add(segment);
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

    private boolean indexAndFilterVerify(ListedSegment segment) {
        try (HintReader hint =
                HintReader.open(directory, segment.storeId(), segment.id(), segment.length(), segment.digest())) {
            return hint.indexAndFilterVerify();
        } catch (BadHintException e) {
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
