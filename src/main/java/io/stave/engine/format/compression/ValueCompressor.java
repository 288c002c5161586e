package io.stave.engine.format.compression;

import com.github.luben.zstd.EndDirective;
import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdCompressCtx;
import com.github.luben.zstd.ZstdDictCompress;
import com.github.luben.zstd.ZstdException;
import java.nio.ByteBuffer;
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

    private final StagingBuffers buffers = StagingBuffers.acquire();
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
    static byte[] train(ByteBuffer samples, int[] lengths, ByteBuffer output) {
        try {
            long length = Zstd.trainFromBufferDirect(samples, lengths, output);
            byte[] content = new byte[Zstd.isError(length) ? 0 : (int) length];
            output.get(0, content);
            return content;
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
        int length = bound <= StagingBuffers.LENGTH ? compressAtOnce(value) : compressAsStream(value);
        // Strictly less, so that even the shortest value saves more than the length that its record adds.
        return length < value.length - value.length / MIN_SAVING_DIVISOR ? ByteBuffer.wrap(frame, 0, length) : null;
    }

    private int compressAtOnce(byte[] value) {
        int end = buffers.fill(value, 0, value.length);
        int length = context.compressDirectByteBuffer(buffers.output, 0, StagingBuffers.LENGTH, buffers.input, 0, end);
        buffers.output.get(0, frame, 0, length);
        return length;
    }

    private int compressAsStream(byte[] value) {
        context.setPledgedSrcSize(value.length); // bounds the window that readers must allocate
        int read = buffers.fill(value, 0, value.length);
        int written = 0;
        while (true) {
            boolean last = read == value.length;
            boolean flushed = context.compressDirectByteBufferStream(
                    buffers.output.clear(), buffers.input, last ? EndDirective.END : EndDirective.CONTINUE);
            buffers.output.get(0, frame, written, buffers.output.position());
            written += buffers.output.position();
            if (last && flushed) {
                return written;
            }
            if (!buffers.input.hasRemaining()) {
                read = buffers.fill(value, read, value.length);
            }
        }
    }

    @Override
    public void close() {
        context.close();
        dictionary.close();
        buffers.release();
    }
}
