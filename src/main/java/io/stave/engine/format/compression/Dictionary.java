package io.stave.engine.format.compression;

import io.stave.CompressionUnavailableException;
import io.stave.engine.io.Mapping;
import java.lang.ref.WeakReference;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.LongFunction;
import java.util.zip.DataFormatException;
import org.jspecify.annotations.Nullable;

/**
 * An immutable Zstandard dictionary. zstd-jni is loaded only to train, compress or decompress, so that dictionaries can
 * be verified and copied without it.
 *
 * <p>The garbage collector frees the native copy, so a reader can use a dictionary without a lock, even after its
 * segment is gone. Thread-safe.
 */
public final class Dictionary {

    /** The maximum length in bytes. */
    public static final int MAX_LENGTH = 64 * 1024;

    /** Compresses each value on its own. */
    public static final Dictionary EMPTY = new Dictionary(new byte[0]);

    /** Lets segments with equal dictionaries share one instance, which saves memory and CPU cache misses. */
    private static final AtomicReferenceArray<@Nullable WeakReference<Dictionary>> RECENT =
            new AtomicReferenceArray<>(256);

    /** A trained dictionary has a 32-bit id after its magic number. Frames do not refer to it. */
    private static final int ID_OFFSET = 4;

    /** RFC 8878 reserves lower ids, and those from 2^31. */
    private static final int MIN_ID = 1 << 15;

    private final byte[] content;
    private final int hash;
    private volatile @Nullable ZstdDecompressor decompressor;

    private Dictionary(byte[] content) {
        this.content = content;
        this.hash = Arrays.hashCode(content);
    }

    /** Returns a dictionary that takes ownership of {@code content}. Equal content usually yields the same instance. */
    public static Dictionary of(byte[] content) {
        if (content.length == 0) {
            return EMPTY;
        }
        Dictionary created = new Dictionary(content);
        int slot = Math.floorMod(created.hash, RECENT.length());
        WeakReference<Dictionary> reference = RECENT.get(slot);
        Dictionary known = reference == null ? null : reference.get();
        if (known != null && known.equals(created)) {
            return known;
        }
        RECENT.set(slot, new WeakReference<>(created));
        return created;
    }

    /**
     * Trains a dictionary of at most {@code capacity} bytes. Returns {@link #EMPTY} if the samples are unsuitable.
     *
     * @param allocator provides off-heap memory, which is released before this returns
     */
    public static Dictionary train(List<byte[]> samples, int capacity, LongFunction<Mapping> allocator) {
        int[] lengths = samples.stream().mapToInt(sample -> sample.length).toArray();
        int total = Arrays.stream(lengths).sum();
        Mapping memory = allocator.apply((long) total + capacity);
        try {
            ByteBuffer input = memory.buffer().slice(0, total);
            samples.forEach(input::put);
            return of(
                    ValueCompressor.train(input.flip(), lengths, memory.buffer().slice(total, capacity)));
        } finally {
            memory.release();
        }
    }

    /**
     * Loads zstd-jni and its native library, or defers that if the disk is full; see {@link ZstdLibrary}.
     *
     * @param reason why it is needed, for the error message
     * @param store a writer's directory, which need not exist yet, as the last place to unpack the library into
     * @throws CompressionUnavailableException on any other failure
     */
    public static void requireLibrary(String reason, @Nullable Path store) {
        ZstdLibrary.requireOrDefer(reason, store);
    }

    /** The same for a reader, which must not write to its store. */
    public static void requireLibrary(String reason) {
        requireLibrary(reason, null);
    }

    /** Returns a copy of this trained dictionary, whose id names the segment that holds all its samples. */
    public Dictionary withOrigin(long segmentId) {
        byte[] copy = content.clone();
        ByteBuffer.wrap(copy).order(ByteOrder.LITTLE_ENDIAN).putInt(ID_OFFSET, idFor(segmentId));
        return of(copy);
    }

    /** Whether this was made by {@link #withOrigin} for that segment. */
    public boolean hasOrigin(long segmentId) {
        return content.length >= ID_OFFSET + Integer.BYTES
                && ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN).getInt(ID_OFFSET) == idFor(segmentId);
    }

    private static int idFor(long segmentId) {
        return MIN_ID + Math.floorMod(segmentId, 1 << 30);
    }

    public int length() {
        return content.length;
    }

    /** Copies the content to position {@code at}. */
    public void copyTo(ByteBuffer target, int at) {
        target.put(at, content);
    }

    /** Returns a new compressor, which the caller must close. */
    public ValueCompressor newCompressor() {
        return new ValueCompressor(content);
    }

    /**
     * Decompresses a frame into all of {@code target}.
     *
     * @throws DataFormatException if the frame is invalid or has a different length
     */
    public void decompress(byte[] source, int offset, int length, byte[] target) throws DataFormatException {
        ZstdDecompressor known = decompressor;
        if (known == null) {
            ZstdLibrary.require("A value is compressed");
            known = new ZstdDecompressor(content); // a race only creates garbage
            decompressor = known;
        }
        known.decompress(source, offset, length, target);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Dictionary that && hash == that.hash && Arrays.equals(content, that.content);
    }

    @Override
    public int hashCode() {
        return hash;
    }
}
