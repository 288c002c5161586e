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
 * Loads sealed segments into the keydir in parallel, from their hint files or, if those are missing or unusable, by
 * scanning. Read-only.
 */
final class SegmentLoader {

    /** The name of the loading threads. */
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
     * Reads hint files from {@code directory} and segments through {@code files}.
     *
     * @param byKeys whether the keydir stores full keys, so that hint files must list keys with colliding fingerprints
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

    /** A loading task that reports its own progress. */
    @FunctionalInterface
    interface Task {
        void load() throws IOException;
    }

    /** Loads the segments in parallel with {@code others}, which are started first and read {@code bytes} in total. */
    void load(List<ListedSegment> sealed, List<Task> others, long bytes) throws IOException {
        List<Task> parts = new ArrayList<>(others);
        sealed.forEach(segment -> parts.add(() -> load(segment)));
        progress.begin(
                Phase.LOAD,
                bytes + sealed.stream().mapToLong(ListedSegment::length).sum());
        Parallel.forEach(THREAD, parts, threads, Task::load);
        progress.end();
    }

    /** The hint files that exist but were unusable. */
    List<RejectedHint> rejected() {
        return List.copyOf(rejected);
    }

    /** The segments whose hint file must be rebuilt, in id order. */
    List<ListedSegment> withoutHint() {
        return withoutHint.stream()
                .sorted(Comparator.comparingLong(ListedSegment::id))
                .toList();
    }

    /** The number of segments loaded from hint files. */
    int fromHints() {
        return fromHints.get();
    }

    /** The number of segments loaded by scanning. */
    int scanned() {
        return scanned.get();
    }

    long bytesScanned() {
        return bytesScanned.get();
    }

    /** Loads one segment on the calling thread. */
    void load(ListedSegment segment) throws IOException {
        SealedFiles.check(files, segment);
        String unusable = loader.loadHint(segment, byKeys);
        if (RecordLoader.MAY_LACK_KEYS.equals(unusable) && !verifies(segment)) {
            unusable = loader.loadHint(segment, false); // the segment is corrupt, so this hint file is the best source
        }
        if (unusable == null) {
            fromHints.incrementAndGet();
            if (!indexAndFilterVerify(segment)) {
                withoutHint.add(segment);
            }
        } else {
            if (!RecordLoader.MAY_LACK_KEYS.equals(unusable) && hintExists(HintFile.name(segment.id()))) {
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

    /** On an I/O error, assumes that the file exists, so that it is reported as unusable. */
    private boolean hintExists(String hint) {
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
