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
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.segments.SegmentVerifier;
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
    private final SegmentVerifier.Opener files;
    private final KeyHash hash;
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
            SegmentVerifier.Opener files,
            KeyHash hash,
            RecordLoader<?> loader,
            ProgressMeter progress,
            int threads,
            boolean byKeys) {
        this.byKeys = byKeys;
        this.directory = directory;
        this.files = files;
        this.hash = hash;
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
        SegmentVerifier.check(files, segment);
        if (loadHint(segment)) {
            fromHints.incrementAndGet();
        } else {
            withoutHint.add(segment);
            scan(segment);
        }
        progress.advance(segment.length());
    }

    /** Returns false if the segment must be scanned instead. */
    private boolean loadHint(ListedSegment segment) throws IOException {
        boolean loaded = false;
        try (HintReader hint = SegmentHint.open(directory, segment)) {
            // For a corrupt segment, even an incomplete hint is the best source.
            if (!byKeys || !mayLackKeys(hint, segment) || !verifies(segment)) {
                loader.load(hint, segment.id());
                loaded = true;
                hint.verifyIndexAndFilter(hash);
            }
        } catch (BadHintException e) {
            String name = HintFile.name(segment.id());
            if (loaded) {
                withoutHint.add(segment);
            } else if (hintExists(name)) {
                rejected.add(new RejectedHint(name, String.valueOf(e.getMessage())));
            }
        }
        return loaded;
    }

    /**
     * Whether the hint file may omit keys with colliding fingerprints. Sequences are unique, so the segment's sequence
     * range bounds its key count.
     */
    static boolean mayLackKeys(HintReader hint, ListedSegment segment) {
        return !hint.listsAllKeys(segment.maxSequence() - segment.minSequence() + 1);
    }

    private boolean verifies(ListedSegment segment) throws IOException {
        try (ReadableFile file = files.open(segment)) {
            SegmentVerifier.scan(file, segment, record -> {});
            return true;
        } catch (CorruptionException e) {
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
