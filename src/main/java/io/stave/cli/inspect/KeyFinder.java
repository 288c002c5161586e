package io.stave.cli.inspect;

import io.stave.CorruptionException;
import io.stave.cli.common.ByteEncoding;
import io.stave.cli.common.CommandException;
import io.stave.cli.inspect.KeyFindings.Filter;
import io.stave.cli.inspect.KeyFindings.Lookup;
import io.stave.cli.inspect.KeyFindings.Match;
import io.stave.cli.inspect.KeyFindings.Source;
import io.stave.cli.inspect.KeyFindings.Status;
import io.stave.cli.terminal.ExitCode;
import io.stave.cli.terminal.ProgressReporter;
import io.stave.engine.format.hint.BadHintException;
import io.stave.engine.format.hint.HintCursor;
import io.stave.engine.format.hint.HintReader;
import io.stave.engine.format.hint.SortedHint;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.Manifest;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.Drop;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.readonly.LogTailer;
import io.stave.engine.readonly.UnsealedSegment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Finds every segment that holds a key, without loading the keydir or taking the lock.
 *
 * <p>For a sealed segment it reads the hint's Bloom filter and, only if that may contain the key, the fence index and
 * one block per run. Each step falls back to the next if it is damaged: filter, index, all entries, the segment itself.
 * Unsealed segments have no hint and are scanned up to their last complete batch.
 */
final class KeyFinder {

    /** Each retry means that a merge finished during the previous attempt. */
    private static final int MAX_ATTEMPTS = 20;

    /** Only a scan finds a finished drop. Its record is rarely more segments before the key's tombstone. */
    private static final int MAX_SCANS_FOR_DROP = 8;

    /** The order of recovery (I3): a merge's copy has the version of the original, and the higher segment id wins. */
    private static final Comparator<Match> RECORD_ORDER = Comparator.comparingLong(Match::version)
            .thenComparingLong(Match::segment)
            .thenComparingLong(Match::offset);

    private final StoreDirectory directory;
    private final byte[] key;
    private final ProgressReporter progress;

    /** Sealed segments are immutable, so their results survive a retry. */
    private final Map<Long, Probe> sealedProbes = new HashMap<>();

    KeyFinder(StoreDirectory directory, byte[] key, ProgressReporter progress) {
        this.directory = directory;
        this.key = key;
        this.progress = progress;
    }

    /** Looks up the key, and starts over if a merge removes a segment meanwhile. */
    KeyFindings find(Manifest first, String shownKey, Instant now) throws IOException {
        Manifest manifest = first;
        for (int attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
            KeyFindings found = findings(probeAll(manifest), manifest, shownKey, now);
            // A merge drops records that newer ones supersede, and those may be in segments that we have not seen.
            Manifest current = ManifestFile.read(directory);
            if (manifest.segments().stream()
                    .allMatch(listed -> current.segment(listed.id()).isPresent())) {
                return found;
            }
            manifest = current;
        }
        throw new CommandException(ExitCode.FAILED, "merges keep replacing the segments of this store; try again");
    }

    private List<Probe> probeAll(Manifest manifest) throws IOException {
        Fingerprint fingerprint = new Fingerprint();
        manifest.secret().hash().hash(key, 0, key.length, fingerprint);
        List<Probe> probes = new ArrayList<>();
        List<Probe> unsealed = new ArrayList<>();
        for (ListedSegment segment : manifest.segments()) {
            Probe probe = sealedProbes.get(segment.id());
            if (probe == null) {
                probe = new Probe(segment);
                if (segment.isSealed()) {
                    probe.searchSealed(fingerprint.high);
                    sealedProbes.put(segment.id(), probe);
                } else {
                    unsealed.add(probe);
                }
            }
            probes.add(probe);
            progress.at(probes.size(), manifest.segments().size());
        }
        scanUnsealed(unsealed, manifest);
        return probes;
    }

    private void scanUnsealed(List<Probe> probes, Manifest manifest) throws IOException {
        List<UnsealedSegment> log = new ArrayList<>();
        long[] ends;
        try {
            for (Probe probe : probes) {
                try (ReadableFile file = directory.open(probe.files.segment())) {
                    log.add(new UnsealedSegment(SegmentHeader.read(file, probe.segment.storeId(), probe.segment.id())));
                }
            }
            ends = new LogTailer(directory).ends(log, manifest, true);
        } catch (CorruptionException e) {
            probes.forEach(probe -> probe.complete = false);
            probes.get(0).anomalies.add(Anomaly.of(directory, e, false));
            return;
        } catch (NoSuchFileException e) {
            for (Probe probe : probes) {
                probe.complete = false;
                if (!directory.exists(probe.files.segment())) {
                    probe.anomalies.add(Anomaly.missing(directory, probe.segment));
                }
            }
            return;
        }
        // A running writer's latest records have no sync marker after them yet.
        boolean hasWriter = !probes.isEmpty() && StoreOwner.hasWriter(directory.path());
        for (int i = 0; i < ends.length; i++) {
            probes.get(i).scan(ends[i], hasWriter ? Math.max(ends[i], log.get(i).walked()) : ends[i]);
        }
    }

    private KeyFindings findings(List<Probe> probes, Manifest manifest, String shownKey, Instant now)
            throws IOException {
        Probe winning = probes.stream()
                .filter(probe -> probe.match != null)
                .max(Comparator.comparing(probe -> Objects.requireNonNull(probe.match), RECORD_ORDER))
                .orElse(null);
        Match winner = winning == null ? null : winning.match;
        List<Anomaly> anomalies = new ArrayList<>();
        probes.forEach(probe -> anomalies.addAll(probe.anomalies));
        Anomaly unreadable = winning == null || winner == null ? null : winning.verify(winner);
        if (unreadable != null) {
            anomalies.add(unreadable);
        }
        boolean certain = unreadable == null && probes.stream().noneMatch(probe -> probe.mayHideNewerThan(winner));
        Drop drop = newestDrop(probes, manifest, winner);
        return new KeyFindings(
                directory.path().toString(),
                shownKey,
                !certain ? Status.UNKNOWN : drop != null ? Status.DROPPED : status(winner, now),
                winner,
                drop == null ? null : DropFindings.of(drop, ByteEncoding.AUTO),
                probes.stream().map(Probe::lookup).toList(),
                List.copyOf(anomalies));
    }

    /** Returns the newest known drop of the key, if no put is newer. */
    private @Nullable Drop newestDrop(List<Probe> probes, Manifest manifest, @Nullable Match winner)
            throws IOException {
        long lastPut = probes.stream().mapToLong(probe -> probe.lastPut).max().orElse(0);
        int scans = winner != null && isTombstone(winner) ? MAX_SCANS_FOR_DROP : 0;
        for (int i = probes.size() - 1; i >= 0 && scans > 0 && winner != null; i--) {
            Probe probe = probes.get(i);
            if (probe.segment.maxSequence() > lastPut
                    && probe.segment.minSequence() < winner.version()
                    && probe.mayHaveUnseenDrops(manifest)) {
                probe.scan(0, probe.segment.length());
                scans = probe.drop == null ? scans - 1 : 0;
            }
        }
        List<Drop> drops = new ArrayList<>(manifest.unfinishedDrops());
        probes.stream().map(probe -> probe.drop).filter(Objects::nonNull).forEach(drops::add);
        return drops.stream()
                .filter(drop -> drop.range().contains(key) && drop.sequence() > lastPut)
                .max(Comparator.comparingLong(Drop::sequence))
                .orElse(null);
    }

    private static boolean isTombstone(Match record) {
        return record.kind().equals(HintDiff.kind(RecordKind.TOMBSTONE));
    }

    private static Status status(@Nullable Match winner, Instant now) {
        if (winner == null) {
            return Status.ABSENT;
        }
        if (isTombstone(winner)) {
            return Status.DELETED;
        }
        Instant expires = winner.expires();
        return expires != null && !now.isBefore(expires) ? Status.EXPIRED : Status.LIVE;
    }

    /** The lookup in one segment. */
    private final class Probe {

        private final ListedSegment segment;
        private final SegmentFiles files;
        private final List<Anomaly> anomalies = new ArrayList<>();
        private Filter filter = Filter.NONE;
        private Source source = Source.SEGMENT;
        private boolean complete = true;
        private @Nullable Match match;
        private long lastPut;

        /** The last drop of the key that a scan has passed. */
        private @Nullable Drop drop;

        Probe(ListedSegment segment) {
            this.segment = segment;
            this.files = new SegmentFiles(directory, segment);
        }

        void searchSealed(long fingerprint) throws IOException {
            if (!directory.exists(files.hint())) {
                anomalies.add(Anomaly.noHint(files, segment));
                scan(segment.length(), segment.length());
                return;
            }
            filter = Filter.DAMAGED;
            try (HintReader hint = files.openHint()) {
                askFilter(hint, fingerprint);
                if (filter != Filter.NO) {
                    searchEntries(hint);
                }
                source = filter == Filter.NO ? Source.FILTER : Source.HINT;
            } catch (BadHintException e) {
                anomalies.add(Anomaly.hint(files, e, Anomaly.RECOVERY_SCANS_SEGMENT));
                scan(segment.length(), segment.length());
            }
        }

        private void askFilter(HintReader hint, long fingerprint) {
            try {
                filter = hint.filter().mayContain(fingerprint) ? Filter.MAYBE : Filter.NO;
            } catch (BadHintException e) {
                anomalies.add(Anomaly.hint(files, e, Anomaly.RECOVERY_WITHOUT_FILTER));
            }
        }

        private void searchEntries(HintReader hint) throws BadHintException {
            try (SortedHint sorted = SortedHint.open(files.openHint(), files.directory())) {
                if (sorted == null) {
                    hint.read(this::offer); // formats 1 and 2 have no index
                    return;
                }
                HintCursor entry = sorted.find(key);
                if (entry != null) {
                    offer(entry);
                }
            } catch (BadHintException e) {
                hint.read(this::offer); // throws again unless the damage is in the index
                anomalies.add(Anomaly.hint(files, e, Anomaly.RECOVERY_WITHOUT_INDEX));
            }
        }

        /** Bytes between {@code synced} and {@code end} are not final: the writer undoes an append that fails. */
        void scan(long synced, long end) throws IOException {
            try (ReadableFile file = directory.open(files.segment())) {
                SegmentWalk walk = new SegmentWalk();
                walk.reportDrops(passed -> drop = passed.range().contains(key) ? passed : drop);
                walk.open(file, segment.storeId(), segment.id(), SegmentHeader.LENGTH, end);
                for (RecordCursor record = walk.next(); record != null; record = walk.next()) {
                    if (isKey(record.buffer(), record.keyPosition(), record.keyLength())) {
                        offer(record.offset(), record.length(), record.sequence(), record.kind(), record.expiry());
                    }
                }
            } catch (CorruptionException e) {
                if (e.offset() < synced) {
                    complete = false;
                    anomalies.add(Anomaly.of(directory, e, false));
                }
            } catch (NoSuchFileException e) {
                complete = false;
                anomalies.add(Anomaly.missing(directory, segment));
            }
        }

        private void offer(KeyEntry entry) {
            if (isKey(entry.buffer(), entry.keyPosition(), entry.keyLength())) {
                offer(entry.offset(), entry.length(), entry.sequence(), entry.kind(), entry.expiry());
            }
        }

        private void offer(long offset, int length, long version, RecordKind kind, long expiry) {
            Instant expires = expiry == RecordFormat.NO_EXPIRY ? null : Instant.ofEpochMilli(expiry);
            Match found = new Match(segment.id(), offset, length, version, HintDiff.kind(kind), expires);
            lastPut = isTombstone(found) ? lastPut : Math.max(lastPut, version);
            if (match == null || RECORD_ORDER.compare(found, match) > 0) {
                match = found;
            }
        }

        private boolean isKey(ByteBuffer buffer, int position, int length) {
            return length == key.length && buffer.slice(position, length).equals(ByteBuffer.wrap(key));
        }

        /** Verifies the checksum of a record that the hint lists; returns null if it is intact. */
        @Nullable
        Anomaly verify(Match record) throws IOException {
            if (source == Source.SEGMENT) {
                return null;
            }
            try (ReadableFile file = directory.open(files.segment())) {
                SegmentWalk walk = new SegmentWalk();
                walk.open(file, segment.storeId(), segment.id(), record.offset(), record.offset() + record.length());
                RecordCursor unused = walk.next();
                return null;
            } catch (CorruptionException e) {
                return Anomaly.of(directory, e, true);
            } catch (NoSuchFileException e) {
                return Anomaly.missing(directory, segment);
            }
        }

        /** Whether the segment was not scanned, and may hold the records of drops. Merge outputs do not. */
        boolean mayHaveUnseenDrops(Manifest manifest) throws IOException {
            if (manifest.drops() == null || source == Source.SEGMENT) {
                return false;
            }
            try (ReadableFile file = directory.open(files.segment())) {
                return SegmentHeader.read(file).allowsDrops();
            } catch (CorruptionException | NoSuchFileException e) {
                return false; // the winner's verification reports what matters
            }
        }

        boolean mayHideNewerThan(@Nullable Match winner) {
            return !complete && (winner == null || !segment.isSealed() || segment.maxSequence() > winner.version());
        }

        Lookup lookup() {
            String state = segment.isSealed() ? "sealed" : "active";
            return new Lookup(segment.id(), SegmentNames.segment(segment.id()), state, filter, source, complete, match);
        }
    }
}
