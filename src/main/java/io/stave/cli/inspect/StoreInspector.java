package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.MergePlan;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.RecoveryReport;
import io.stave.SegmentStats;
import io.stave.Stats;
import io.stave.Stave;
import io.stave.StoredRecord;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.StorePaths;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.format.blob.BlobNames;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintFile;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.scrub.ScrubState;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import io.stave.engine.segments.SegmentHint;
import io.stave.engine.segments.StoreFiles;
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
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Collects a store's {@link StoreFindings} without locking or modifying it. */
public final class StoreInspector {

    private static final int MAX_KEY_BYTES_SHOWN = 120;

    /** Labels of the age and TTL buckets, by upper bound in milliseconds. */
    private static final SortedMap<Long, String> TIME_BUCKETS = new TreeMap<>(Map.of(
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
    private final ByteEncoding form;
    private final int biggest;
    private final boolean quick;
    private final ProgressReporter progress;
    private final List<Anomaly> anomalies = new ArrayList<>();

    /**
     * Creates an inspector.
     *
     * @param form the encoding for displayed keys
     * @param biggest how many of the largest entries to report
     * @param quick whether to skip everything that requires reading all records
     */
    public StoreInspector(Path store, ByteEncoding form, int biggest, boolean quick, ProgressReporter progress) {
        this.store = store;
        this.form = form;
        this.biggest = biggest;
        this.quick = quick;
        this.progress = progress;
    }

    public StoreFindings find() throws IOException {
        RecoveryPhaseTimer phases = new RecoveryPhaseTimer(progress);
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
        Stats stats = ((ReadOnlyEngine) opened).visibleStats();
        EntryCollector entries = null;
        if (!quick) {
            progress.begin("reading every record");
            entries = new EntryCollector(now, stats.space().diskBytes(), blobs, view.directory());
            opened.walk(entries);
        }
        List<DropFindings> drops =
                DropFindings.of(((ReadOnlyEngine) opened).drops().list(), form);
        List<StoreFindings.Segment> segments =
                stats.segments().stream().map(segment -> segment(segment, view)).toList();
        verifyHints(view, recovery.report());
        addKnownDamage(view);
        ImageFindings image = ImageFindings.find(view.directory(), anomalies);
        return new StoreFindings(
                store.toString(),
                now,
                view.manifest().storeId().toString(),
                view.manifest().generation(),
                StoreOwner.of(store),
                StorePaths.isCheckpoint(store),
                stats.keys(),
                stats.lastVersion(),
                files(),
                space(segments),
                compression(view.manifest().segments()),
                stats.keydir(),
                image,
                scrub(view, now),
                segments,
                entries == null ? null : entries.found(),
                entries == null ? blobs.files() : blobs.all(null),
                drops,
                planMerge(opened, stats),
                recovery,
                List.copyOf(anomalies));
    }

    /** Adds what the writer has found in blobs, which this does not read. */
    private void addKnownDamage(StoreView view) {
        for (long id : view.manifest().damagedBlobs()) {
            String name = BlobNames.blob(id);
            if (anomalies.stream().noneMatch(anomaly -> anomaly.file().equals(name))) {
                anomalies.add(Anomaly.markedBlob(name));
            }
        }
    }

    private static StoreFindings.@Nullable Scrub scrub(StoreView view, Instant now) {
        ScrubState state = ScrubState.read(view.directory(), view.manifest().storeId());
        Duration age = state.age(now);
        return age == null ? null : new StoreFindings.Scrub(Instant.ofEpochMilli(state.completed()), age.toSeconds());
    }

    /** Like {@link ReadOnlyStave#planMerge}, but skips the segments in which the walk has found damage. */
    private MergePlan planMerge(ReadOnlyStave store, Stats stats) {
        return ((ReadOnlyEngine) store)
                .planMerge(stats.segments().stream().map(this::markIfDamaged).toList());
    }

    private SegmentStats markIfDamaged(SegmentStats segment) {
        return new SegmentStats(
                segment.id(),
                segment.fileName(),
                segment.state(),
                segment.length(),
                segment.liveBytes(),
                segment.deadBytes(),
                segment.expiredBytes(),
                segment.tombstoneBytes(),
                isDamaged(segment),
                segment.minVersion(),
                segment.maxVersion());
    }

    private boolean isDamaged(SegmentStats segment) {
        return segment.damaged()
                || anomalies.stream().anyMatch(anomaly -> anomaly.file().equals(segment.fileName()));
    }

    /** Visits every record once and aggregates the live and expired entries. */
    private final class EntryCollector implements StoredRecord.Visitor {
        private final Instant now;
        private final long total;
        private final BlobsInspector blobs;
        private final StoreDirectory directory;
        private final Map<Long, Instant> written = new HashMap<>();
        private final RecordHistogram keyLengths = RecordHistogram.ofLengths();
        private final RecordHistogram valueLengths = RecordHistogram.ofLengths();
        private final RecordHistogram ages = ofTimes();
        private final RecordHistogram timesToLive = ofTimes();
        private final PriorityQueue<Candidate> longest =
                new PriorityQueue<>(Comparator.comparingLong(Candidate::length));
        private final KeySpaceTotals keySpaces = new KeySpaceTotals();
        private long live;
        private long expired;
        private long done;

        /** A candidate for the list of largest entries. */
        private record Candidate(long length, StoreFindings.LargeEntry entry) {}

        EntryCollector(Instant now, long total, BlobsInspector blobs, StoreDirectory directory) {
            this.directory = directory;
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
            keySpaces.add(record.key(), bytes);
            if (biggest > 0
                    && (longest.size() < biggest || bytes > longest.element().length())) {
                keep(record, bytes);
            }
        }

        private void keep(StoredRecord record, long bytes) {
            byte[] key = record.key();
            String shown = key.length <= MAX_KEY_BYTES_SHOWN
                    ? form.show(key)
                    : form.show(Arrays.copyOf(key, MAX_KEY_BYTES_SHOWN)) + "...";
            String segment = SegmentNames.segment(record.segmentId());
            longest.add(new Candidate(
                    bytes, new StoreFindings.LargeEntry(shown, key.length, record.valueLength(), segment)));
            if (longest.size() > biggest) {
                longest.remove();
            }
        }

        @Override
        public void damaged(CorruptionException damage, long bytesLeftOut) {
            anomalies.add(Anomaly.of(directory, damage, true));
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
                            .sorted(Comparator.comparingLong(Candidate::length)
                                    .reversed()
                                    .thenComparing(big -> big.entry().key()))
                            .map(Candidate::entry)
                            .toList(),
                    keySpaces.largest());
        }
    }

    private static RecordHistogram ofTimes() {
        return new RecordHistogram(
                TIME_BUCKETS.keySet().stream().mapToLong(Long::longValue).toArray());
    }

    private static List<StoreFindings.Span> spans(RecordHistogram times) {
        return times.buckets().stream()
                .map(bucket -> new StoreFindings.Span(
                        TIME_BUCKETS.getOrDefault(bucket.to(), ""), bucket.count(), bucket.bytes()))
                .toList();
    }

    private StoreFindings.Segment segment(SegmentStats stats, StoreView view) {
        return new StoreFindings.Segment(
                stats.id(),
                stats.fileName(),
                stats.state().name().toLowerCase(Locale.ROOT),
                stats.length(),
                stats.liveBytes(),
                stats.deadBytes(),
                stats.expiredBytes(),
                stats.tombstoneBytes(),
                isDamaged(stats),
                written(stats.id()),
                hintTrusted(stats.id(), view));
    }

    /**
     * Runs only recovery's initial checks: the binding to the segment and the filter's position. {@code hint verify}
     * does the rest.
     */
    private @Nullable Boolean hintTrusted(long id, StoreView view) {
        ListedSegment listed = view.manifest().segment(id).orElse(null);
        if (listed == null || !listed.isSealed()) {
            return null;
        }
        try (HintReader hint = new SegmentFiles(view.directory(), listed).openHint()) {
            return hint.entries() >= 0;
        } catch (BadHintException e) {
            // A hint that is not written yet, or already deleted, is not damaged.
            return Files.exists(store.resolve(HintFile.name(id))) ? Boolean.FALSE : null;
        }
    }

    /** Locates the damage in the hints that the open rejected, or in all if the keydir image let it skip most. */
    private void verifyHints(StoreView view, RecoveryReport report) throws IOException {
        Set<String> rejected = report.hintsRejected().stream()
                .map(RecoveryReport.RejectedHint::fileName)
                .collect(Collectors.toSet());
        KeyHash hash = view.manifest().secret().hash();
        for (ListedSegment segment : view.manifest().segments()) {
            String name = HintFile.name(segment.id());
            try {
                if (segment.isSealed()
                        && (report.keydirRestored() || rejected.contains(name))
                        && view.directory().exists(name)) {
                    SegmentHint.verify(view.directory(), segment, hash);
                }
            } catch (BadHintException e) {
                if (view.isStillListed(segment.id())) {
                    anomalies.add(Anomaly.hint(
                            new SegmentFiles(view.directory(), segment), e, Anomaly.RECOVERY_SCANS_SEGMENT));
                }
            }
        }
    }

    private @Nullable Instant written(long segmentId) {
        try {
            return Files.getLastModifiedTime(store.resolve(SegmentNames.segment(segmentId)))
                    .toInstant();
        } catch (IOException e) {
            return null; // replaced by a merge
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

    private static StoreFindings.@Nullable Compression compression(List<ListedSegment> segments) {
        int count = 0;
        long bytes = 0;
        long uncompressed = 0;
        for (ListedSegment segment : segments) {
            if (segment.compression().isCompressed()) {
                count++;
                bytes += segment.length();
                uncompressed += segment.compression().uncompressedLength(segment.length());
            }
        }
        return count == 0
                ? null
                : new StoreFindings.Compression(count, bytes, uncompressed, (double) bytes / uncompressed);
    }

    private static long sum(List<StoreFindings.Segment> segments, ToLongFunction<StoreFindings.Segment> part) {
        return segments.stream().mapToLong(part).sum();
    }

    private StoreFindings.DiskUsage files() throws IOException {
        long segments = 0;
        long hints = 0;
        long image = 0;
        long blobs = 0;
        long others = 0;
        try (var names = Files.newDirectoryStream(store)) {
            for (Path file : names) {
                long bytes = length(file);
                StoreFiles.Kind kind = StoreFiles.kindOf(String.valueOf(file.getFileName()));
                if (kind == StoreFiles.Kind.SEGMENT) {
                    segments += bytes;
                } else if (kind == StoreFiles.Kind.HINT) {
                    hints += bytes;
                } else if (kind == StoreFiles.Kind.TABLE) {
                    image += bytes;
                } else if (kind == StoreFiles.Kind.BLOB) {
                    blobs += bytes;
                } else {
                    others += bytes;
                }
            }
        }
        return new StoreFindings.DiskUsage(
                segments, hints, image, blobs, others, segments + hints + image + blobs + others);
    }

    private static long length(Path file) throws IOException {
        try {
            return Files.isRegularFile(file) ? Files.size(file) : 0;
        } catch (NoSuchFileException e) {
            return 0; // deleted since the directory was listed
        }
    }
}
