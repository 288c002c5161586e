package io.stave.engine.format.compression;

import com.github.luben.zstd.ZstdDecompressCtx;
import com.github.luben.zstd.ZstdDictDecompress;
import com.github.luben.zstd.ZstdException;
import com.github.luben.zstd.util.Native;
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
        final ZstdDecompressCtx zstd = new ZstdDecompressCtx().setMagicless(true);

        /** The dictionary that the native context points to. This reference keeps it from being freed. */
        @Nullable
        ZstdDictDecompress loaded;
    }

    ZstdDecompressor(byte[] content) {
        this.dictionary = new ZstdDictDecompress(content);
    }

    /** Throws a {@link LinkageError} if zstd-jni is missing or does not work on this machine. */
    static void loadLibrary() {
        Native.load();
    }

    @SuppressWarnings("ReferenceEquality") // the context points to one particular native copy
    void decompress(byte[] source, int offset, int length, byte[] target) throws DataFormatException {
        int home = Math.floorMod(System.identityHashCode(Thread.currentThread()), SLOTS);
        Context context = take(home);
        try {
            if (context.loaded != dictionary) {
                context.loaded = null;
                context.zstd.loadDict(dictionary);
                context.loaded = dictionary;
            }
            int actual = context.zstd.decompressByteArray(target, 0, target.length, source, offset, length);
            if (actual != target.length) {
                throw new DataFormatException("it has only " + actual + " bytes");
            }
        } catch (ZstdException e) {
            throw new DataFormatException(e.getMessage());
        } finally {
            giveBack(context, home);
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
        context.zstd.close();
    }
}
