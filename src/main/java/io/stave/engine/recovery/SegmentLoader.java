package io.stave.engine.recovery;

import io.stave.CorruptionException;
import io.stave.FormatVersionException;
import io.stave.RecoveryProgress;
import io.stave.RecoveryReport.RejectedHint;
import io.stave.engine.common.Parallel;
import io.stave.engine.common.ProgressMeter;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.image.TableHeader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordEstimate;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.CompactKeydir;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.Segment;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.segments.SegmentTally;
import io.stave.engine.segments.SegmentVerifier;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/**
 * Loads sealed segments into the keydir in parallel, from their hint files or, if those are missing or unusable, by
 * scanning. A segment may be read in several passes, and counts once in the statistics. Read-only.
 */
final class SegmentLoader {

    /** The name of the loading threads. */
    static final String THREAD = "stave-recover";

    private final StoreDirectory directory;
    private final SegmentVerifier.Opener files;
    private final KeyHash hash;
    private final RecordLoader loader;
    private final KeydirImage image;
    private final int threads;

    /** Whether the keydir stores full keys, so that hint files must list keys with colliding fingerprints. */
    private final boolean byKeys;

    // Used between passes.
    private final Map<Long, Long> entries = new HashMap<>();
    private final RecordEstimate estimate = new RecordEstimate();
    private ProgressMeter progress = new ProgressMeter(RecoveryProgress.NONE);

    /** The ids of the segments whose tombstones and expiries are tallied. */
    private final Set<Long> counted = ConcurrentHashMap.newKeySet();

    private final Set<Long> read = ConcurrentHashMap.newKeySet();

    private final List<RejectedHint> rejected = Collections.synchronizedList(new ArrayList<>());
    private final List<ListedSegment> withoutHint = Collections.synchronizedList(new ArrayList<>());
    private final AtomicInteger fromHints = new AtomicInteger();
    private final AtomicInteger scanned = new AtomicInteger();
    private final AtomicLong bytesScanned = new AtomicLong();

    /** Reads hint files from {@code directory} and segments through {@code files}. */
    SegmentLoader(
            StoreDirectory directory,
            SegmentVerifier.Opener files,
            KeydirImage image,
            KeyHash hash,
            RecordLoader loader,
            KeydirLoad.Settings settings) {
        this.directory = directory;
        this.files = files;
        this.image = image;
        this.hash = hash;
        this.loader = loader;
        this.threads = settings.threads();
        this.byKeys = settings.factory().holdsKeys();
    }

    void reportTo(ProgressMeter meter) {
        progress = meter;
    }

    /** Checks the header and length of each file. */
    void check(List<ListedSegment> sealed) throws IOException {
        Parallel.forEach(THREAD, sealed, threads, segment -> SegmentVerifier.check(files, segment));
    }

    /** Returns the number of entries in a segment's hint, or else estimates its records. */
    long entries(ListedSegment segment) {
        return entries.computeIfAbsent(segment.id(), id -> countEntries(segment));
    }

    private long countEntries(ListedSegment segment) {
        try (HintReader hint = SegmentHint.open(directory, segment)) {
            return hint.entries();
        } catch (BadHintException noHint) {
            try {
                return estimate.of(directory, segment.storeId(), segment.id(), segment.length())
                        .records();
            } catch (IOException | CorruptionException | FormatVersionException e) {
                return 0; // reported when the segment is loaded
            }
        }
    }

    /** Loads the selected records, which belong to this many stripes. */
    void load(List<ListedSegment> sealed, Function<ListedSegment, RecordSelection> selector, int stripes)
            throws IOException {
        Parallel.forEach(THREAD, sealed, threads, segment -> {
            load(segment, selector.apply(segment));
            progress.advance(segment.length() * stripes / CompactKeydir.stripes());
        });
        loader.flush();
    }

    boolean hasRead(ListedSegment segment) {
        return read.contains(segment.id());
    }

    /** The hint files that exist but were unusable. */
    List<RejectedHint> rejected() {
        return List.copyOf(rejected);
    }

    /** Removes and returns the segments whose hint file must be rebuilt, in id order. */
    List<ListedSegment> takeWithoutHint() {
        List<ListedSegment> taken = withoutHint.stream()
                .sorted(Comparator.comparingLong(ListedSegment::id))
                .toList();
        withoutHint.clear();
        return taken;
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

    private void load(ListedSegment segment, RecordSelection selection) throws IOException {
        boolean count = counted.add(segment.id());
        if (selection.isEmpty() && (!count || countFromImage(segment))) {
            return;
        }
        boolean first = read.add(segment.id());
        if (loadHint(segment, selection, count, first)) {
            fromHints.addAndGet(first ? 1 : 0);
            return;
        }
        try (ReadableFile file = files.open(segment)) {
            loader.scan(file, segment, selection, count);
        }
        bytesScanned.addAndGet(segment.length());
        if (first) {
            withoutHint.add(segment);
            scanned.incrementAndGet();
        }
    }

    /** Returns false if no table was saved after the segment was sealed. */
    private boolean countFromImage(ListedSegment segment) {
        TableHeader.SegmentEntry saved = image.sealedSegment(segment.id());
        if (saved == null) {
            return false;
        }
        SegmentTally tally = loader.tally(segment.id());
        tally.tombstoneBytes.addAndGet(saved.tombstoneBytes());
        if (saved.minExpiry() != Segment.NO_EXPIRY) {
            tally.expires(saved.minExpiry());
        }
        return true;
    }

    /** Returns false if the segment must be scanned instead. */
    private boolean loadHint(ListedSegment segment, RecordSelection selection, boolean count, boolean first)
            throws IOException {
        boolean loaded = false;
        try (HintReader hint = SegmentHint.open(directory, segment)) {
            // For a corrupt segment, even an incomplete hint is the best source.
            if (!byKeys || !mayLackKeys(hint, segment) || !verifies(segment)) {
                loader.load(hint, segment.id(), selection, count);
                loaded = true;
                if (first) {
                    hint.verifyIndexAndFilter(hash);
                }
            }
        } catch (BadHintException e) {
            String name = HintFile.name(segment.id());
            if (loaded) {
                withoutHint.add(segment);
            } else if (first && hintExists(name)) {
                rejected.add(new RejectedHint(name, String.valueOf(e.getMessage())));
            }
        }
        return loaded;
    }

    /**
     * Whether the hint file may omit keys with colliding fingerprints. Sequences are unique, so the segment's sequence
     * range bounds its key count.
     */
    private static boolean mayLackKeys(HintReader hint, ListedSegment segment) {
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
}
