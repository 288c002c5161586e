package io.stave.engine.format.compression;

import com.github.luben.zstd.ZstdDecompressCtx;
import com.github.luben.zstd.ZstdDictDecompress;
import com.github.luben.zstd.ZstdException;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.zip.DataFormatException;
import org.jspecify.annotations.Nullable;

/**
 * Decompresses frames with one dictionary. Thread-safe and lock-free (I11).
 *
 * <p>Decompression needs a native context, which the garbage collector does not free. Contexts are therefore pooled per
 * process instead of per thread: a caller takes one out of the pool or creates one, and closes it if the pool is full.
 */
final class ZstdDecompressor {

    private static final int SLOTS = 2 * Runtime.getRuntime().availableProcessors();

    /** The distance between used array elements, which keeps each on its own cache line. */
    private static final int STRIDE = 32;

    private static final AtomicReferenceArray<@Nullable Context> POOL = new AtomicReferenceArray<>(SLOTS * STRIDE);

    private final ZstdDictDecompress dictionary;

    private static final class Context {
        final StagingBuffers buffers = StagingBuffers.acquire();
        final ZstdDecompressCtx zstd = new ZstdDecompressCtx().setMagicless(true);

        /** The dictionary that the native context points to. This reference keeps it from being freed. */
        @Nullable
        ZstdDictDecompress loaded;

        int decompressAtOnce(byte[] source, int from, int to, byte[] target) {
            int length = buffers.fill(source, from, to) - from;
            int written = zstd.decompressDirectByteBuffer(buffers.output, 0, target.length, buffers.input, 0, length);
            buffers.output.get(0, target, 0, written);
            return written;
        }

        int decompressAsStream(byte[] source, int from, int to, byte[] target) throws DataFormatException {
            int read = buffers.fill(source, from, to);
            int written = 0;
            for (boolean ended = false; !ended; ) {
                ended = zstd.decompressDirectByteBufferStream(buffers.output.clear(), buffers.input);
                int length = buffers.output.position();
                if (length > target.length - written) {
                    throw new DataFormatException("it has more bytes");
                }
                buffers.output.get(0, target, written, length);
                written += length;
                if (!buffers.input.hasRemaining()) {
                    if (read == to && length == 0 && !ended) {
                        throw new DataFormatException("it is truncated");
                    }
                    read = buffers.fill(source, read, to);
                }
            }
            if (buffers.input.hasRemaining()) {
                throw new DataFormatException("other bytes follow it");
            }
            return written;
        }

        void close() {
            zstd.close();
            buffers.release();
        }
    }

    ZstdDecompressor(byte[] content) {
        this.dictionary = new ZstdDictDecompress(content);
    }

    @SuppressWarnings("ReferenceEquality") // the context points to one particular native copy
    void decompress(byte[] source, int offset, int length, byte[] target) throws DataFormatException {
        int home = Math.floorMod(System.identityHashCode(Thread.currentThread()), SLOTS);
        Context context = take(home);
        boolean reusable = false; // a failure may leave it in the middle of a frame
        try {
            if (context.loaded != dictionary) {
                context.loaded = null;
                context.zstd.loadDict(dictionary);
                context.loaded = dictionary;
            }
            int actual = Math.max(length, target.length) <= StagingBuffers.LENGTH
                    ? context.decompressAtOnce(source, offset, offset + length, target)
                    : context.decompressAsStream(source, offset, offset + length, target);
            reusable = true;
            if (actual != target.length) {
                throw new DataFormatException("it has only " + actual + " bytes");
            }
        } catch (ZstdException e) {
            throw new DataFormatException(e.getMessage());
        } finally {
            if (reusable) {
                giveBack(context, home);
            } else {
                context.close();
            }
        }
    }

    private static Context take(int home) {
        for (int i = 0; i < SLOTS; i++) {
            int index = (home + i) % SLOTS * STRIDE;
            Context pooled = POOL.get(index);
            if (pooled != null && POOL.compareAndSet(index, pooled, null)) {
                return pooled;
            }
        }
        return new Context();
    }

    private static void giveBack(Context context, int home) {
        for (int i = 0; i < SLOTS; i++) {
            if (POOL.compareAndSet((home + i) % SLOTS * STRIDE, null, context)) {
                return;
            }
        }
        context.close();
    }
}
