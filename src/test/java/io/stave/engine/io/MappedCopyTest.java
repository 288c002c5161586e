package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.StoreIOException;
import io.stave.engine.format.blob.BlobOutput;
import io.stave.engine.format.segment.SegmentNames;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A page that cannot be read fails the copy that meets it, also on Java 17, which defers the error (I9). */
@DisabledOnOs(value = OS.WINDOWS, disabledReason = "a mapped file cannot be truncated")
class MappedCopyTest {

    private static final int PAGE = 64 << 10;

    /** The reader's buffer still holds the record, so a copy that is abandoned would pass the checksum. */
    @Test
    void repeatedGetOfARecordInAFailedPageThrows(@TempDir Path path) throws IOException {
        byte[] key = {1};
        try (Stave store = Stave.open(path)) {
            store.put(key, new byte[100]);
        }
        try (ReadOnlyStave store = Stave.openReadOnly(path)) {
            // Compiled code reports a failed page later than the interpreter does.
            assertTrue(IntStream.range(0, 50_000).allMatch(i -> store.get(key) != null));
            Files.write(path.resolve(SegmentNames.segment(1)), new byte[0]);
            assertThrows(StoreIOException.class, () -> store.get(key));
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {2, 15, 88, PAGE})
    void readThatEndsInAFailedPageThrows(int length, @TempDir Path path) throws IOException {
        Files.write(path.resolve("file"), new byte[2 * PAGE]);
        try (StoreDirectory directory = RealDirectory.open(path);
                ReadableFile opened = directory.open("file")) {
            Mapping mapping = opened.map(2 * PAGE);
            try {
                directory.truncate("file", PAGE);
                MappedFile file = new MappedFile("file", mapping);
                for (int offset : new int[] {PAGE - length / 2, PAGE}) {
                    assertThrows(IOException.class, () -> file.read(ByteBuffer.allocate(length), offset));
                    assertThrows(IOException.class, () -> file.read(ByteBuffer.allocateDirect(length), offset));
                    assertThrows(
                            IOException.class,
                            () -> BlobOutput.onHeap(mapping.buffer().slice(offset, length)));
                }
            } finally {
                mapping.release();
            }
        }
    }
}
