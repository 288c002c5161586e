package io.stave.engine.merge;

import io.stave.engine.io.StoreDirectory;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.compression.ValueCompressor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the dictionary for each merge round. The previous one is kept while it compresses the round's samples about
 * as well as those it was trained on, because training is slow and segments with equal dictionaries share memory. Not
 * thread-safe.
 */
final class DictionaryChooser {

    /** The smallest dictionary that zstd trains. */
    private static final int MIN_CAPACITY = 256;

    private static final int MIN_SAMPLES = 16;

    /** A dictionary takes at most 1/N of the samples, or it would only memorize them. */
    private static final int SAMPLES_DIVISOR = 16;

    /** A dictionary takes at most 1/N of an output's uncompressed length. */
    private static final int OUTPUT_DIVISOR = 32;

    /** One in N samples is withheld from training and used to measure the result. */
    private static final int TEST_PERIOD = 8;

    /** A relative change in the ratio, in either direction, beyond which the values are considered different. */
    private static final double MAX_DRIFT = 0.1;

    private @Nullable Choice previous;

    /** The result of training with a given capacity, and the compression ratio that it achieved. */
    private record Choice(Dictionary dictionary, int capacity, double ratio) {

        boolean fits(int wantedCapacity, List<byte[]> test) {
            return capacity <= 2 * wantedCapacity
                    && wantedCapacity <= 2 * capacity
                    && Math.abs(measure(dictionary, test) - ratio) <= MAX_DRIFT * ratio;
        }
    }

    /**
     * Returns {@link Dictionary#EMPTY} if a dictionary would take more space than it saves.
     *
     * @param outputBytes the expected length of one output before compression
     */
    Dictionary choose(List<byte[]> samples, long outputBytes, StoreDirectory directory) {
        int capacity = (int) Math.min(
                Dictionary.MAX_LENGTH, Math.min(totalLength(samples) / SAMPLES_DIVISOR, outputBytes / OUTPUT_DIVISOR));
        if (capacity < MIN_CAPACITY || samples.size() < MIN_SAMPLES) {
            return Dictionary.EMPTY;
        }
        List<byte[]> training = new ArrayList<>();
        List<byte[]> test = new ArrayList<>();
        for (int i = 0; i < samples.size(); i++) {
            (i % TEST_PERIOD == 0 ? test : training).add(samples.get(i));
        }
        Choice choice = previous;
        if (choice == null || !choice.fits(capacity, test)) {
            Dictionary trained = Dictionary.train(training, capacity, directory::allocate);
            double with = measure(trained, test);
            double without = measure(Dictionary.EMPTY, test);
            boolean paysOff = (without - with) * outputBytes > 2.0 * trained.length(); // it is stored twice
            choice = paysOff ? new Choice(trained, capacity, with) : new Choice(Dictionary.EMPTY, capacity, without);
            previous = choice;
        }
        return choice.dictionary;
    }

    /** Returns the compressed size as a fraction of the original. */
    private static double measure(Dictionary dictionary, List<byte[]> values) {
        long stored = 0;
        try (ValueCompressor compressor = dictionary.newCompressor()) {
            for (byte[] value : values) {
                ByteBuffer frame = compressor.compress(value);
                stored += frame == null ? value.length : frame.remaining();
            }
        }
        return (double) stored / totalLength(values);
    }

    private static long totalLength(List<byte[]> values) {
        return values.stream().mapToLong(value -> value.length).sum();
    }
}
