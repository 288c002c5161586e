package io.stave.engine.merge;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.compression.ValueCompressor;
import io.stave.engine.format.segment.CompressedRecords;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.segments.Segment;
import io.stave.engine.storage.Storage;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the dictionary that stores a batch of inputs in the least space, judging by samples: their own, one that
 * other segments use, none, or a new one. Existing ones are preferred, because training and recompressing are slow, and
 * segments with equal dictionaries share memory and can be combined. Not thread-safe.
 */
final class DictionaryChooser {

    /** The smallest dictionary that zstd trains. */
    private static final int MIN_CAPACITY = 256;

    private static final int MIN_SAMPLES = 16;

    /** A dictionary takes at most 1/N of the samples, or it would only memorize them. */
    private static final int SAMPLES_DIVISOR = 16;

    /** A dictionary takes at most 1/N of an output's uncompressed length. */
    private static final int OUTPUT_DIVISOR = 32;

    /** The ratio assumed for sizing a dictionary, before the real one is known. */
    private static final int TYPICAL_RATIO = 3;

    /** One in N samples is withheld from training and used to compare dictionaries. */
    private static final int TEST_PERIOD = 8;

    /** A smaller relative difference in size may be sampling error. */
    private static final double MARGIN = 0.05;

    /** A relative change in the ratio, in either direction, beyond which the values are considered different. */
    private static final double MAX_DRIFT = 0.1;

    /** How much of a sample is searched for content that values have in common. */
    private static final int PROBE_BYTES = 256 << 10;

    private @Nullable Baseline baseline;

    /** What the best dictionary achieved after the last training, with its advantage over having none. */
    private record Baseline(int capacity, double ratio, double advantage) {

        boolean resembles(Baseline other) {
            return similar(capacity, other.capacity)
                    && Math.abs(other.ratio - ratio) <= MAX_DRIFT * ratio
                    && advantage > 0
                    && other.advantage >= advantage / 2;
        }
    }

    /** A dictionary's compressed size as a fraction of the original, and the resulting bytes including itself. */
    private record Estimate(Dictionary dictionary, double ratio, double bytes) {

        Estimate unlessBeatenBy(Estimate other) {
            return other.bytes < (1 - MARGIN) * bytes ? other : this;
        }
    }

    /**
     * Adds a batch to a round.
     *
     * @param own the dictionary that all of the batch has, or null
     * @param candidates the dictionaries that it may get, in order of preference; at least one
     */
    void assign(
            Storage store,
            List<Segment> batch,
            @Nullable Dictionary own,
            List<Dictionary> candidates,
            RoundEncoding round) {
        ValueSampler.Sample sample = ValueSampler.sample(store, batch);
        Estimator estimator = new Estimator(store, sample, round);
        Estimate best = estimator.estimate(candidates.get(0));
        for (Dictionary candidate : candidates.subList(1, candidates.size())) {
            best = best.unlessBeatenBy(estimator.estimate(candidate));
        }
        long outputBytes = Math.min(ValueSampler.uncompressedLiveBytes(batch), TYPICAL_RATIO * estimator.outputLength);
        int capacity = (int) Math.min(
                Dictionary.MAX_LENGTH,
                Math.min(totalLength(sample.values()) / SAMPLES_DIVISOR, outputBytes / OUTPUT_DIVISOR));
        boolean mayKeep = own != null && candidates.contains(own);
        if (own == null || !mayKeep || !similar(own.length(), capacity)) {
            best = trainIfValuesChanged(estimator, best, capacity);
        }
        if (own != null && !mayKeep && estimator.estimate(own).bytes < (1 - MARGIN) * best.bytes) {
            best = best.unlessBeatenBy(estimator.train(own.length())); // the stale one shows that more is possible
        }
        round.add(batch, best.dictionary, estimator.trained.contains(best.dictionary) ? sample.sources() : null);
    }

    private Estimate trainIfValuesChanged(Estimator estimator, Estimate best, int capacity) {
        double without = estimator.estimate(Dictionary.EMPTY).ratio;
        boolean unchanged =
                baseline != null && baseline.resembles(new Baseline(capacity, best.ratio, without - best.ratio));
        if (unchanged || estimator.concatenatedRatio() >= (1 - MARGIN) * without) {
            return best;
        }
        Estimate winner = best.unlessBeatenBy(estimator.train(capacity));
        baseline = new Baseline(capacity, winner.ratio, without - winner.ratio);
        return winner;
    }

    private static boolean similar(int length, int other) {
        return length <= 2 * other && other <= 2 * length;
    }

    private static long totalLength(List<byte[]> values) {
        return values.stream().mapToLong(value -> value.length).sum();
    }

    /** Measures dictionaries against one sample. */
    private static final class Estimator {
        private final StoreDirectory directory;
        private final RoundEncoding round;
        private final long outputLength;
        private final double population;
        private final List<byte[]> training = new ArrayList<>();
        private final List<byte[]> test = new ArrayList<>();
        private final Map<Dictionary, Double> ratios = new HashMap<>();
        private final List<Dictionary> trained = new ArrayList<>();

        Estimator(Storage store, ValueSampler.Sample sample, RoundEncoding round) {
            this.directory = store.directory;
            this.round = round;
            this.outputLength = store.sizing.now();
            this.population = sample.population();
            // zstd validates on the last quarter of the samples, so kinds that occur only there would be left out.
            List<byte[]> values = new ArrayList<>(sample.values());
            Collections.shuffle(values, new Random(0));
            for (int i = 0; i < values.size(); i++) {
                (i % TEST_PERIOD == 0 || values.size() < MIN_SAMPLES ? test : training).add(values.get(i));
            }
        }

        Estimate estimate(Dictionary dictionary) {
            double ratio = ratios.computeIfAbsent(dictionary, unused -> measure(dictionary, test));
            double values = ratio * population;
            double outputs = Math.max(values / outputLength, round.uses(dictionary) ? 0 : 1);
            int overhead = SegmentHeader.LENGTH + 2 * RecordFormat.length(0, dictionary.length(), false);
            return new Estimate(dictionary, ratio, values + outputs * overhead);
        }

        Estimate train(int capacity) {
            Dictionary dictionary = capacity < MIN_CAPACITY || training.isEmpty()
                    ? Dictionary.EMPTY
                    : Dictionary.train(training, capacity, directory::allocate);
            if (dictionary.length() > 0) {
                trained.add(dictionary);
            }
            return estimate(dictionary);
        }

        /** The ratio if values could refer to each other. Shows cheaply whether any dictionary can help. */
        double concatenatedRatio() {
            ByteBuffer all = ByteBuffer.allocate((int) Math.min(PROBE_BYTES, totalLength(training)));
            training.forEach(value -> all.put(value, 0, Math.min(value.length, all.remaining())));
            return measure(Dictionary.EMPTY, List.of(all.array()));
        }

        private static double measure(Dictionary dictionary, List<byte[]> values) {
            long stored = 0;
            try (ValueCompressor compressor = dictionary.newCompressor()) {
                for (byte[] value : values) {
                    ByteBuffer frame = compressor.compress(value);
                    stored += frame == null ? value.length : CompressedRecords.PREFIX_LENGTH + frame.remaining();
                }
            }
            return stored == 0 ? 1 : (double) stored / totalLength(values);
        }
    }
}
