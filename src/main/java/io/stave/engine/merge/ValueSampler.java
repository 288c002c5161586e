package io.stave.engine.merge;

import io.stave.CorruptionException;
import io.stave.engine.common.StoreLog;
import io.stave.engine.format.compression.ValueCompressor;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordSearch;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentWalk;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Segment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Collects samples for training a compression dictionary: about 2 MiB of values from evenly spaced ranges of sealed
 * segments, however large those are. Values longer than a range are never sampled, but gain little from a dictionary
 * anyway.
 */
final class ValueSampler {

    private static final int RANGES = 64;
    private static final int RANGE_LENGTH = 32 * 1024;

    private final SegmentWalk walk = new SegmentWalk();
    private final List<byte[]> samples = new ArrayList<>();

    /** The bytes that may still be sampled. Each range adds its share, which bounds what decompression can yield. */
    private long budget;

    private ValueSampler() {}

    /** Skips what is damaged or unreadable, which the merge itself finds and reports. */
    static List<byte[]> sample(StoreDirectory directory, List<Segment> segments) {
        ValueSampler sampler = new ValueSampler();
        long total = segments.stream().mapToLong(Segment::length).sum();
        long stride = Math.max(RANGE_LENGTH, total / RANGES);
        sampler.budget = Math.max(0, (long) RANGES * RANGE_LENGTH - total);
        long next = 0;
        for (Segment segment : segments) {
            while (next < segment.length()) {
                long length = Math.min(RANGE_LENGTH, segment.length() - next);
                sampler.budget += length;
                try (ReadableFile file = directory.open(segment.name())) {
                    sampler.sample(file, segment, Math.max(next, SegmentHeader.LENGTH), next + length);
                } catch (IOException e) {
                    new StoreLog(directory.path()).debug("could not sample " + segment.name(), e);
                }
                next += stride * length / RANGE_LENGTH;
            }
            next -= segment.length();
        }
        return sampler.samples;
    }

    private void sample(ReadableFile file, Segment segment, long from, long to) throws IOException {
        long first = RecordSearch.next(file, segment.storeId(), segment.id(), from, to, segment.maxSequence());
        walk.open(file, segment, first, to);
        try {
            for (RecordCursor record = walk.next(); record != null; record = walk.next()) {
                int length = record.valueLength();
                if (record.kind() == RecordFormat.PUT
                        && length >= ValueCompressor.MIN_VALUE_LENGTH
                        && length <= Math.min(RANGE_LENGTH, budget)) {
                    samples.add(record.value());
                    budget -= length;
                }
            }
        } catch (CorruptionException e) {
            return; // usually just a record that extends past the range
        } finally {
            walk.close();
        }
    }
}
