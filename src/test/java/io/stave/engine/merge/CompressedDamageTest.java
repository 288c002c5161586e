package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.Stave;
import io.stave.engine.format.manifest.ListedSegment;
import io.stave.engine.format.segment.RecordFormat;
import io.stave.engine.format.segment.SegmentHeader;
import io.stave.engine.format.segment.SegmentNames;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.StoreDirectory;
import io.stave.engine.repair.Repair;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests damage to the dictionary and to the values of a compressed segment (I4, I15). */
class CompressedDamageTest extends CompressedStores {

    @TempDir
    Path path;

    private ListedSegment segment;
    private Path file;
    private byte[] content;

    /** The offset of the first put, {@code key0}, which follows the dictionary. */
    private int firstPut;

    @BeforeEach
    void create() throws IOException {
        try (Stave store = Stave.open(path, ZSTD)) {
            putDocuments(store, 1, 0, 300);
            put(store, "tiny", new byte[3]);
            store.merge();
        }
        try (StoreDirectory directory = ReadOnlyDirectory.open(path)) {
            segment = compressedSegments(directory).get(0);
            assertTrue(dictionary(directory, segment).length() > 0);
        }
        file = path.resolve(SegmentNames.segment(segment.id()));
        content = Files.readAllBytes(file);
        firstPut = SegmentHeader.LENGTH + (int) segment.compression().dictionaryBytes() / 2;
    }

    private void repairAndCheck() throws IOException {
        assertFalse(Repair.run(path, plan -> {}).isEmpty());
        assertTrue(Repair.plan(path).isEmpty());
        try (Stave store = Stave.open(path, DEFAULT)) {
            assertContents(store);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void oneIntactCopyOfTheDictionaryIsEnough(boolean firstIsDamaged) throws IOException {
        int length = firstPut - SegmentHeader.LENGTH;
        int from = firstIsDamaged ? SegmentHeader.LENGTH : content.length - length;
        Arrays.fill(content, from, from + length, (byte) 0x5A);
        Files.write(file, content);
        try (Stave store = Stave.open(path, DEFAULT)) {
            assertContents(store);
        }
        repairAndCheck();
    }

    @Test
    void mergeReplacesADamagedCopyOfTheDictionary() throws IOException {
        content[firstPut - 1] ^= 1;
        Files.write(file, content);
        try (Stave store = Stave.open(path, NONE)) {
            assertEquals(List.of(segment.id()), store.merge().inputs());
            assertContents(store);
        }
    }

    @Test
    void repairNeedsNeitherTheHeaderNorTheFirstCopy() throws IOException {
        Arrays.fill(content, 0, firstPut, (byte) 0);
        Files.write(file, content);
        repairAndCheck();
    }

    @Test
    void losingBothCopiesLosesOnlyTheCompressedValues() throws IOException {
        content[firstPut - 1] ^= 1;
        content[content.length - 1] ^= 1;
        Files.write(file, content);
        try (Stave store = Stave.open(path, DEFAULT)) {
            CorruptionException e = assertThrows(CorruptionException.class, () -> store.get(bytes("key7")));
            assertTrue(e.getMessage().contains("dictionary"), e::getMessage);
            assertEquals(3, store.get(bytes("tiny")).length);
            store.delete(bytes("key8"));
            assertEquals(List.of(segment.id()), store.merge().damagedSegments());
        }
        assertEquals(300, Repair.plan(path).damages().get(0).records().size());
        expected.keySet().retainAll(List.of("tiny"));
        repairAndCheck();
    }

    /** The document has 320 bytes. Only a checksum that matches lets a wrong length reach the decompressor. */
    @ParameterizedTest
    @ValueSource(ints = {Integer.MAX_VALUE, -1, RecordFormat.MAX_VALUE + 1, 0, 319, 321})
    void wrongUncompressedLengthIsCorruption(int claimed) throws IOException {
        ByteBuffer bytes = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
        int keyLength = RecordFormat.keyLength(bytes, firstPut);
        bytes.putInt(RecordFormat.valueOffset(firstPut, 0, keyLength), claimed);
        assertTrue(firstPutFailure().expected().startsWith("checksum"));

        int length = RecordFormat.length(keyLength, RecordFormat.valueLength(bytes, firstPut), false);
        RecordFormat.writeChecksum(
                bytes, firstPut, length, RecordFormat.mask(segment.storeId(), segment.id(), firstPut));
        assertTrue(firstPutFailure().expected().contains("value of"));
    }

    private CorruptionException firstPutFailure() throws IOException {
        Files.write(file, content);
        try (Stave store = Stave.open(path, DEFAULT)) {
            CorruptionException e = assertThrows(CorruptionException.class, () -> store.get(bytes("key0")));
            assertEquals(firstPut, e.offset());
            assertEquals(320, store.get(bytes("key1")).length);
            return e;
        }
    }
}
