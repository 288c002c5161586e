package io.stave.engine.merge;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.compression.ValueCompressor;
import io.stave.engine.format.compression.ZstdLibrary;
import io.stave.engine.format.segment.CompressedRecords;
import io.stave.engine.format.segment.RecordCursor;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.RecordKind;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Compresses, decompresses or recompresses values during a merge, when the input and output segments differ in
 * compression or dictionary. Not thread-safe.
 */
final class Recoder implements AutoCloseable {

    /** Longer values stay uncompressed, because merges and reads would need their whole length in heap. */
    private static final int MAX_VALUE_LENGTH = 1 << 20;

    private @Nullable Dictionary dictionary;
    private final @Nullable ValueCompressor compressor;

    /** A value in its new encoding: a frame if it is compressed. Valid until the next call to {@link #recode}. */
    record Value(ByteBuffer bytes, boolean compressed) {

        /** The length of the copy of {@code original} that holds this value. */
        int recordLength(RecordCursor original) {
            int stored = (compressed ? CompressedRecords.PREFIX_LENGTH : 0) + bytes.remaining();
            return RecordFormat.length(original.keyLength(), stored, original.hasExpiry());
        }
    }

    /** {@code dictionary} is that of the output, or null if the output is uncompressed. */
    Recoder(@Nullable Dictionary dictionary) {
        this.dictionary = dictionary;
        this.compressor = dictionary == null || ZstdLibrary.deferred() ? null : dictionary.newCompressor();
    }

    /**
     * Returns the value to write, or null if the record can be copied as it is.
     *
     * @throws io.stave.CorruptionException if the value cannot be decompressed
     */
    @Nullable
    Value recode(RecordCursor record) {
        boolean unchanged = record.compressed()
                ? isOutputDictionary(record.dictionary())
                : compressor == null || record.kind() != RecordKind.PUT || record.valueLength() > MAX_VALUE_LENGTH;
        if (unchanged) {
            return null;
        }
        byte[] value = record.value();
        ByteBuffer frame = compressor == null ? null : compressor.compress(value);
        if (frame != null) {
            return new Value(frame, true);
        }
        return record.compressed() ? new Value(ByteBuffer.wrap(value), false) : null;
    }

    private boolean isOutputDictionary(@Nullable Dictionary input) {
        boolean equal = input != null && input.equals(dictionary);
        if (equal) {
            dictionary = input; // the same instance compares in constant time
        }
        return equal;
    }

    @Override
    public void close() {
        if (compressor != null) {
            compressor.close();
        }
    }
}
