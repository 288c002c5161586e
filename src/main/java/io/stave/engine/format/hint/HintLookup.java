package io.stave.engine.format.hint;

import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.io.MappedFile;
import io.stave.engine.io.Mapping;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.keydir.KeyHash;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Point lookups in a sorted hint. The Bloom filter and the fence index are read and verified on first use, and each
 * block before it is searched.
 *
 * <p>The file is mapped, so it needs no file descriptor and stays readable if a merge in another process deletes it.
 * Thread-safe, except for {@link #release}.
 */
public final class HintLookup {

    private final Mapping file;
    private final HintReader reader;
    private final KeyHash hash;

    // Written under the monitor.
    private volatile @Nullable KeyFilter filter;
    private volatile @Nullable SortedHint blocks;

    private HintLookup(Mapping file, HintReader reader, KeyHash hash) {

        this.file = file;
        this.reader = reader;
        this.hash = hash;
    }

    /**
     * Maps the hint of a segment and verifies its header.
     *
     * @throws BadHintException if it is missing, belongs to another segment, or has an unsorted format
     */
    public static HintLookup open(StoreDirectory directory, ListedSegment segment, KeyHash hash)
            throws BadHintException {
        String name = HintFile.name(segment.id());
        Mapping file = map(directory, name);
        try {
            HintReader reader = HintReader.bind(
                    new MappedFile(name, file), segment.storeId(), segment.id(), segment.length(), segment.digest());
            if (!reader.isSorted()) {
                throw reader.bad("its entries are not sorted");
            }
            return new HintLookup(file, reader, hash);
        } catch (BadHintException | RuntimeException | Error e) {
            file.release();
            throw e;
        }
    }

    private static Mapping map(StoreDirectory directory, String name) throws BadHintException {
        try (ReadableFile file = directory.open(name)) {
            long length = file.length();
            if (length == 0 || length > StoreDirectory.MAX_MAPPING) {
                throw new BadHintException(name, "a file of " + length + " bytes cannot be mapped");
            }
            return file.map(length);
        } catch (IOException e) {
            throw new BadHintException(name, "it cannot be mapped", e);
        }
    }

    /** The reader, which exposes the header fields. */
    public HintReader reader() {
        return reader;
    }

    /**
     * Returns the entry for a key, or null if the segment has none.
     *
     * @param probe the filter probe for the high 64 bits of the key's fingerprint
     * @throws BadHintException if a required part of the hint file is corrupt
     */
    public @Nullable HintCursor find(KeyFilter.Probe probe, byte[] key) throws BadHintException {
        KeyFilter known = filter;
        try {
            return (known == null ? readFilter() : known).mayContain(probe) ? search(key) : null;
        } catch (InternalError e) {
            throw new BadHintException(reader.fileName(), "its filter cannot be read", new IOException(e));
        }
    }

    private @Nullable HintCursor search(byte[] key) throws BadHintException {
        SortedHint known = blocks;
        return (known == null ? readIndex() : known).find(key);
    }

    /** The filter is probed in the mapping: copies would take 1.5 bytes per key, and delay the first lookups. */
    private synchronized KeyFilter readFilter() throws BadHintException {
        KeyFilter known = filter;
        if (known == null) {
            reader.verifySecret(hash);
            known = reader.filterIn(file.buffer());
            filter = known;
        }
        return known;
    }

    private synchronized SortedHint readIndex() throws BadHintException {
        SortedHint known = blocks;
        if (known == null) {
            known = SortedHint.open(() -> reader, true);
            if (known == null) {
                throw reader.bad("its entries are not sorted");
            }
            blocks = known;
        }
        return known;
    }

    /** Frees the memory. No lookup may be running or follow. */
    public synchronized void release() {
        SortedHint sorted = blocks;
        if (sorted != null) {
            sorted.close();
        }

        file.release();
    }
}
