package io.stave.engine.format.segment;

import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreId;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** What decoding a segment's records requires besides its bytes: the checksum seeds and the dictionary. */
public interface SegmentSource {
    StoreId storeId();

    long id();

    /** Returns the dictionary, reading it from the segment's {@code file} on first use, or null if it is lost. */
    @Nullable
    Dictionary dictionary(ReadableFile file) throws IOException;
}
