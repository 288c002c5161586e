package io.stave.engine.format.compression;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdDictCompress;
import com.github.luben.zstd.ZstdDictTrainer;
import com.github.luben.zstd.ZstdException;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Compresses values with one dictionary, each into a Zstandard frame without magic number, content size, dictionary id
 * or checksum. The record provides those. Holds native memory until it is closed. Not thread-safe.
 */
public final class ValueCompressor implements AutoCloseable {

    /** Shorter values cannot save more than the framing costs. */
    public static final int MIN_VALUE_LENGTH = 32;

    /** A frame must save 1/N of the value, to justify decompressing it on every read. */
    private static final int MIN_SAVING_DIVISOR = 8;

    private static final int LEVEL = 3;

    private final ZstdDictCompress dictionary;
    private final ZstdCompressCtx context;
    private byte[] frame = new byte[0];

    ValueCompressor(byte[] content) {
        dictionary = new ZstdDictCompress(content, LEVEL);
        context = new ZstdCompressCtx()
                .setLevel(LEVEL)
                .setMagicless(true)
                .setContentSize(false)
                .setDictID(false)
                .setChecksum(false)
                .loadDict(dictionary);
    }

    /** Returns the content of a new dictionary, which is empty if zstd rejects the samples. */
    static byte[] train(List<byte[]> samples, int capacity) {
        // The trainer uses direct buffers. Training on arrays would pin them and stall the garbage collector.
        ZstdDictTrainer trainer = new ZstdDictTrainer(
                samples.stream().mapToInt(sample -> sample.length).sum(), capacity);
        samples.forEach(trainer::addSample);
        try {
            return trainer.trainSamples();
        } catch (ZstdException e) {
            return new byte[0];
        }
    }

    /** Returns the frame for a value, valid until the next call, or null if the value is not worth compressing. */
    public @Nullable ByteBuffer compress(byte[] value) {
        if (value.length < MIN_VALUE_LENGTH) {
            return null;
        }
        int bound = (int) Zstd.compressBound(value.length);
        if (frame.length < bound) {
            frame = new byte[bound];
        }
        int length = context.compressByteArray(frame, 0, frame.length, value, 0, value.length);
        // Strictly less, so that even the shortest value saves more than the length that its record adds.
        return length < value.length - value.length / MIN_SAVING_DIVISOR ? ByteBuffer.wrap(frame, 0, length) : null;
    }

    @Override
    public void close() {
        context.close();
        dictionary.close();
    }
}
