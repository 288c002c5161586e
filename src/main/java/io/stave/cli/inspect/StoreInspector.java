package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoredRecord;
import io.stave.cli.common.ByteForm;
import io.stave.cli.terminal.Progress;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.SegmentNames;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** Finds out what a store holds, without a lock and without a write. */
public final class StoreInspector {

    /** A key is shown up to so many bytes. */
    private static final int LONGEST_KEY = 120;

    /** What people think in when it comes to ages, by the end in milliseconds. */
    private static final SortedMap<Long, String> TIMES = new TreeMap<>(Map.of(
            Duration.ofMinutes(1).toMillis(),
            "up to a minute",
            Duration.ofHours(1).toMillis(),
            "up to an hour",
            Duration.ofDays(1).toMillis(),
            "up to a day",
            Duration.ofDays(7).toMillis(),
            "up to a week",
            Duration.ofDays(30).toMillis(),
            "up to 30 days",
            Duration.ofDays(365).toMillis(),
            "up to a year",
            Long.MAX_VALUE,
            "longer"));

    private final Path store;
    private final ByteForm form;
    private final int biggest;
    private final boolean quick;
    private final Progress progress;
    private final List<Anomaly> anomalies = new ArrayList<>();

    /**
     * Prepares to look.
     *
     * @param form how keys are shown
     * @param biggest how many of the biggest entries to tell
     * @param quick whether to leave out what takes reading every record
     */
    public StoreInspector(Path store, ByteForm form, int biggest, boolean quick, Progress progress) {
        this.store = store;
        this.form = form;
        this.biggest = biggest;
        this.quick = quick;
        this.progress = progress;
    }

    /** Looks. */
    public StoreFindings find() throws IOException {
        Phases phases = new Phases(progress);
        try (StoreView view = StoreView.open(store)) {
            BlobsInspector blobs = new BlobsInspector(view.directory());
            try (ReadOnlyStave opened =
                    Stave.openReadOnly(store, Options.defaults().recoveryProgress(phases))) {
                RecoveryReport report = opened.recoveryReport();
                return find(view, blobs, opened, new StoreFindings.Recovery(report, phases.of(report.duration())));
            }
        }
    }

    private StoreFindings find(
            StoreView view, BlobsInspector blobs, ReadOnlyStave opened, StoreFindings.Recovery recovery)
            throws IOException {
        Instant now = Instant.now();
        Stats stats = opened.stats();
        Entries entries = null;
        if (!quick) {
            progress.begin("reading every record");
            entries = new Entries(now, stats.space().diskBytes(), blobs);
            opened.walk(entries);
        }
        List<StoreFindings.Segment> segments = new ArrayList<>();
        for (SegmentStats segment : stats.segments()) {
            long expired = entries == null ? 0 : entries.expiredBytes.getOrDefault(segment.id(), 0L);
            segments.add(segment(segment, expired, view));
        }
        rejected(recovery.report());
        return new StoreFindings(
                store.toString(),
                now,
                view.manifest().storeId().toString(),
                view.manifest().generation(),
                Owner.of(store),
                stats.keys(),
                stats.lastVersion(),
                files(),
                space(segments),
                stats.keydir(),
                segments,
                entries == null ? null : entries.found(),
                entries == null ? blobs.files() : blobs.all(null),
                opened.planMerge(),
                recovery,
                List.copyOf(anomalies));
    }

    /** Looks at every record once, and sums up what is live and what has expired. */
    private final class Entries implements StoredRecord.Visitor {
        private final Instant now;
        private final long total;
        private final BlobsInspector blobs;
        private final Map<Long, Instant> written = new HashMap<>();
        private final Map<Long, Long> expiredBytes = new HashMap<>();
        private final Histogram keyLengths = Histogram.ofLengths();
        private final Histogram valueLengths = Histogram.ofLengths();
        private final Histogram ages = ofTimes();
        private final Histogram timesToLive = ofTimes();
        private final PriorityQueue<Big> longest = new PriorityQueue<>(Comparator.comparingLong(Big::length));
        private long live;
        private long expired;
        private long done;

        /** An entry that may be among the biggest. */
        private record Big(long length, StoreFindings.Big entry) {}

        Entries(Instant now, long total, BlobsInspector blobs) {
            this.now = now;
            this.total = total;
            this.blobs = blobs;
        }

        @Override
        public void record(StoredRecord record) {
            done += record.length();
            progress.at(done, total);
            StoredRecord.Fate fate = record.fate();
            if (fate == StoredRecord.Fate.LIVE) {
                live(record);
            } else if (fate == StoredRecord.Fate.EXPIRED) {
                expired++;
                expiredBytes.merge(record.segmentId(), (long) record.length(), Long::sum);
            }
            if (record.inBlob()) {
                blobs.record(record, fate);
            }
        }

        private void live(StoredRecord record) {
            int length = record.length();
            live++;
            keyLengths.add(record.keyLength(), length);
            valueLengths.add(record.valueLength(), length);
            Instant since = written.computeIfAbsent(record.segmentId(), StoreInspector.this::written);
            if (since != null) {
                ages.add(Math.max(0, now.toEpochMilli() - since.toEpochMilli()), length);
            }
            Instant expiry = record.expiry();
            if (expiry != null) {
                timesToLive.add(Math.max(0, expiry.toEpochMilli() - now.toEpochMilli()), length);
            }
            long bytes = record.inBlob() ? length + record.valueLength() : length;
            if (biggest > 0
                    && (longest.size() < biggest || bytes > longest.element().length())) {
                keep(record, bytes);
            }
        }

        private void keep(StoredRecord record, long bytes) {
            byte[] key = record.key();
            String shown =
                    key.length <= LONGEST_KEY ? form.show(key) : form.show(Arrays.copyOf(key, LONGEST_KEY)) + "...";
            String segment = SegmentNames.segment(record.segmentId());
            longest.add(new Big(bytes, new StoreFindings.Big(shown, key.length, record.valueLength(), segment)));
            if (longest.size() > biggest) {
                longest.remove();
            }
        }

        @Override
        public void damaged(CorruptionException damage, long bytesLeftOut) {
            anomalies.add(Anomaly.of(damage, true));
        }

        StoreFindings.Entries found() {
            return new StoreFindings.Entries(
                    live,
                    expired,
                    keyLengths.buckets(),
                    valueLengths.buckets(),
                    spans(ages),
                    spans(timesToLive),
                    longest.stream()
                            .sorted(Comparator.comparingLong(Big::length)
                                    .reversed()
                                    .thenComparing(big -> big.entry().key()))
                            .map(Big::entry)
                            .toList());
        }
    }

    private static Histogram ofTimes() {
        return new Histogram(TIMES.keySet().stream().mapToLong(Long::longValue).toArray());
    }

    private static List<StoreFindings.Span> spans(Histogram times) {
        return times.buckets().stream()
                .map(bucket ->
                        new StoreFindings.Span(TIMES.getOrDefault(bucket.to(), ""), bucket.count(), bucket.bytes()))
                .toList();
    }

    private StoreFindings.Segment segment(SegmentStats stats, long expired, StoreView view) {
        return new StoreFindings.Segment(
                stats.id(),
                stats.fileName(),
                stats.state().name().toLowerCase(Locale.ROOT),
                stats.length(),
                stats.liveBytes() - expired,
                stats.deadBytes() + expired,
                stats.expiredBytes() + expired,
                stats.tombstoneBytes(),
                stats.damaged(),
                written(stats.id()),
                hintTrusted(stats.id(), view));
    }

    /** The binding and the filter's place: what an open looks at first. The rest is for 'hint verify'. */
    private @Nullable Boolean hintTrusted(long id, StoreView view) {
        ListedSegment listed = view.manifest().segment(id).orElse(null);
        if (listed == null || !listed.isSealed()) {
            return null;
        }
        try (HintReader hint = new SegmentFiles(view.directory(), listed).openHint()) {
            return hint.entries() >= 0;
        } catch (BadHintException e) {
            // One that is not there yet, or not any more, says nothing.
            return Files.exists(store.resolve(HintFile.name(id))) ? Boolean.FALSE : null;
        }
    }

    private void rejected(RecoveryReport report) {
        for (RecoveryReport.RejectedHint hint : report.hintsRejected()) {
            anomalies.add(Anomaly.rejected(hint));
        }
    }

    private @Nullable Instant written(long segmentId) {
        try {
            return Files.getLastModifiedTime(store.resolve(SegmentNames.segment(segmentId)))
                    .toInstant();
        } catch (IOException e) {
            return null; // a merge has replaced it
        }
    }

    private static StoreFindings.Space space(List<StoreFindings.Segment> segments) {
        long live = sum(segments, StoreFindings.Segment::live);
        long bytes = sum(segments, StoreFindings.Segment::bytes);
        return new StoreFindings.Space(
                bytes,
                live,
                sum(segments, StoreFindings.Segment::dead),
                sum(segments, StoreFindings.Segment::expired),
                sum(segments, StoreFindings.Segment::tombstones),
                live == 0 ? 0 : (double) bytes / live);
    }

    private static long sum(List<StoreFindings.Segment> segments, ToLongFunction<StoreFindings.Segment> part) {
        return segments.stream().mapToLong(part).sum();
    }

    private StoreFindings.Disk files() throws IOException {
        long segments = 0;
        long hints = 0;
        long blobs = 0;
        long others = 0;
        try (var names = Files.newDirectoryStream(store)) {
            for (Path file : names) {
                long bytes = length(file);
                String name = String.valueOf(file.getFileName());
                if (SegmentNames.parse(name).isPresent()) {
                    segments += bytes;
                } else if (name.endsWith(HintFile.SUFFIX)) {
                    hints += bytes;
                } else if (BlobNames.parseBlob(name).isPresent()) {
                    blobs += bytes;
                } else {
                    others += bytes;
                }
            }
        }
        return new StoreFindings.Disk(segments, hints, blobs, others, segments + hints + blobs + others);
    }

    private static long length(Path file) throws IOException {
        try {
            return Files.isRegularFile(file) ? Files.size(file) : 0;
        } catch (NoSuchFileException e) {
            return 0; // gone since the directory was listed
        }
    }
}
