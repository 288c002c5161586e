package io.stave.engine.merge;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Compression;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StaveReader;
import io.stave.engine.format.compression.Dictionary;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.manifest.ManifestFile;
import io.stave.engine.format.segment.CompressedRecords;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadableFile;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.support.Silence;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeAll;

/** Fixtures for the compression tests. */
abstract class CompressedStores {

    static final Options DEFAULT = Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());
    static final Options ZSTD = DEFAULT.compression(Compression.ZSTD);
    static final Options NONE = DEFAULT.compression(Compression.NONE);

    /** What the store must contain. */
    final TreeMap<String, byte[]> expected = new TreeMap<>();

    @BeforeAll
    static void quiet() {
        Silence.enable();
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    static byte[] noise(long seed, int length) {
        byte[] bytes = new byte[length];
        new Random(seed).nextBytes(bytes);
        return bytes;
    }

    /** A value that compresses only with a dictionary, since all values of a family share 300 random bytes. */
    static byte[] document(int family, int number) {
        byte[] value = noise(family, 320);
        System.arraycopy(noise(~number, 20), 0, value, 150, 20);
        return value;
    }

    void put(Stave store, String key, byte[] value) {
        store.put(bytes(key), value);
        expected.put(key, value);
    }

    void putDocuments(Stave store, int family, int from, int to) {
        for (int i = from; i < to; i++) {
            put(store, "key" + i, document(family, i));
        }
    }

    void assertContents(StaveReader store) {
        for (Map.Entry<String, byte[]> entry : expected.entrySet()) {
            assertArrayEquals(entry.getValue(), store.get(bytes(entry.getKey())), entry.getKey());
        }
        assertEquals(expected.size(), store.stats().keys());
    }

    static List<ListedSegment> compressedSegments(StoreDirectory directory) throws IOException {
        return ManifestFile.read(directory).segments().stream()
                .filter(segment -> segment.compression().isCompressed())
                .toList();
    }

    static Dictionary dictionary(StoreDirectory directory, ListedSegment segment) throws IOException {
        try (ReadableFile file = directory.open(SegmentNames.segment(segment.id()))) {
            return Objects.requireNonNull(CompressedRecords.readDictionary(file, segment.storeId(), segment.id()));
        }
    }
}
