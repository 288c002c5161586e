package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.engine.format.compression.ValueCompressor;
import io.stave.engine.format.segment.KeyEntry;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordKind;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.keydir.Fingerprint;
import io.stave.engine.keydir.KeySlice;
import io.stave.engine.keydir.Location;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.LongStream;

/**
 * Draws up to 2 MiB of live values from evenly spaced ranges of sealed segments, to train and compare dictionaries.
 * Each value is equally likely to be drawn, however well it is compressed. Not thread-safe.
 */
final class ValueSampler {

    private static final int RANGES = 64;
    private static final int MAX_BYTES = 2 << 20;

    /** Low enough that chance rarely reaches the maximum, which would cut off the last ranges. */
    private static final int TARGET_BYTES = MAX_BYTES - MAX_BYTES / 16;

    /** The ranges grow with the share of garbage, up to this total length. */
    private static final int MAX_SCANNED_BYTES = 16 * MAX_BYTES;

    /** Longer values gain little from a dictionary. */
    private static final int MAX_VALUE_LENGTH = 32 << 10;

    private final Storage store;
    private final long now;
    private final SegmentWalk walk = new SegmentWalk();
    private final SplittableRandom random = new SplittableRandom(0);
    private final Fingerprint fingerprint = new Fingerprint();
    private final KeySlice key = new KeySlice();
    private final Location location = new Location();

    private final List<byte[]> values = new ArrayList<>();
    private final LongStream.Builder positions = LongStream.builder();
    private long bytes;

    /**
     * The drawn values.
     *
     * @param population the estimated total length of the values that they represent
     */
    record Sample(List<byte[]> values, Sources sources, double population) {}

    /** The records that a sample was drawn from. */
    static final class Sources {
        private final Set<Segment> segments;
        private final long[] positions;

        private Sources(List<Segment> segments, LongStream positions) {
            this.segments = Set.copyOf(segments);
            this.positions = positions.sorted().toArray();
        }

        boolean contains(Segment segment) {
            return segments.contains(segment);
        }

        boolean contains(Segment segment, KeyEntry record) {
            return Arrays.binarySearch(positions, position(segment, record)) >= 0;
        }
    }

    private ValueSampler(Storage store) {
        this.store = store;
        this.now = store.clock.forDropping();
    }

    /** Skips what is damaged or unreadable, which the merge itself finds and reports. */
    static Sample sample(Storage store, List<Segment> segments) {
        ValueSampler sampler = new ValueSampler(store);
        double total = segments.stream().mapToLong(Segment::length).sum();
        double live = segments.stream().mapToLong(Segment::liveBytes).sum();
        double coverage = Math.min(1, Math.min(2 * MAX_BYTES / live, MAX_SCANNED_BYTES / total));
        double probability = Math.min(1, TARGET_BYTES / (coverage * uncompressedLiveBytes(segments)));
        for (Segment segment : segments) {
            int ranges = coverage == 1 ? 1 : (int) Math.ceil(RANGES * (segment.length() / total));
            long stride = segment.length() / ranges;
            try (ReadableFile file = store.directory.open(segment.name())) {
                for (int i = 0; i < ranges && segment.liveBytes() > 0; i++) {
                    sampler.sample(file, segment, i * stride, (long) ((i + coverage) * stride), probability);
                }
            } catch (IOException e) {
                store.logger.debug("could not sample " + segment.name(), e);
            }
        }
        return new Sample(
                sampler.values,
                new Sources(segments, sampler.positions.build()),
                sampler.bytes / coverage / probability);
    }

    /** Estimates the length of the live records without compression. */
    static long uncompressedLiveBytes(List<Segment> segments) {
        long bytes = 0;
        for (Segment segment : segments) {
            double records = (double) segment.length() - segment.compression().dictionaryBytes();
            bytes += (long) (segment.liveBytes() * (1 + segment.compression().savedBytes() / records));
        }
        return bytes;
    }

    private void sample(ReadableFile file, Segment segment, long from, long to, double probability) throws IOException {
        long first = from <= SegmentHeader.LENGTH
                ? SegmentHeader.LENGTH
                : RecordSearch.next(file, segment.storeId(), segment.id(), from, to, segment.maxSequence());
        walk.open(file, segment, first, to);
        try {
            for (RecordCursor record = walk.next(); record != null; record = walk.next()) {
                int length = record.valueLength();
                if (record.kind() == RecordKind.PUT
                        && length >= ValueCompressor.MIN_VALUE_LENGTH
                        && length <= Math.min(MAX_VALUE_LENGTH, MAX_BYTES - bytes)
                        && random.nextDouble() < probability
                        && isLive(segment, record)) {
                    values.add(record.value());
                    positions.add(position(segment, record));
                    bytes += length;
                }
            }
        } catch (CorruptionException e) {
            return; // usually just a record that extends past the range
        } finally {
            walk.close();
        }
    }

    private boolean isLive(Segment segment, RecordCursor record) {
        key.at(record.buffer(), record.keyPosition(), record.keyLength());
        store.hash.hash(record.buffer(), record.keyPosition(), record.keyLength(), fingerprint);
        return (!record.hasExpiry() || record.expiry() > now)
                && store.reads.findPublished(fingerprint.high, fingerprint.low, key, location)
                && location.segment == segment.handle()
                && location.offset == record.offset();
    }

    private static long position(Segment segment, KeyEntry record) {
        return (long) segment.handle() << Integer.SIZE | record.offset();
    }
}
