package io.stave.engine.io;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A store on the real file system while its files are open or mapped. These cases matter most on Windows. */
class FilesInUseTest {

    private static final Options OPTIONS =
            Options.defaults().segmentLength(4096).mergePolicy(MergePolicy.manual());
    private static final byte[] KEY = {1};

    @TempDir
    Path path;

    @Test
    void writersMergeAndReopenWhileAReaderHasTheStoreMapped() throws IOException {
        overwrite(1);
        try (ReadOnlyStave reader = Stave.openReadOnly(path)) {
            for (int round = 2; round <= 4; round++) {
                overwrite(round);
                assertArrayEquals(value(round - 1), reader.get(KEY));
                reader.refresh();
                assertArrayEquals(value(round), reader.get(KEY));
            }
        }
        overwrite(5);
        try (Stream<Path> files = Files.list(path)) {
            assertEquals(
                    List.of(),
                    files.filter(file -> file.toString().endsWith(".tmp")).toList());
        }
    }

    @Test
    void checkpointIsUpdatedWhileAReaderHasItMapped(@TempDir Path parent) {
        Path checkpoint = parent.resolve("checkpoint");
        try (Stave store = Stave.open(path, OPTIONS)) {
            store.put(KEY, value(1));
            store.checkpoint(checkpoint);
            try (ReadOnlyStave reader = Stave.openReadOnly(checkpoint)) {
                store.put(KEY, value(2));
                store.merge();
                store.checkpoint(checkpoint);
                assertArrayEquals(value(1), reader.get(KEY));
            }
        }
        try (Stave store = Stave.open(checkpoint, OPTIONS)) {
            assertArrayEquals(value(2), store.get(KEY));
        }
    }

    @Test
    void interruptedThreadOpensWritesAndCloses() {
        Thread.currentThread().interrupt();
        try (Stave store = Stave.open(path, OPTIONS)) {
            for (int i = 0; i < 20; i++) {
                store.put(KEY, value(i));
            }
            assertArrayEquals(value(19), store.get(KEY));
        } finally {
            assertTrue(Thread.interrupted());
        }
    }

    private void overwrite(int round) {
        try (Stave store = Stave.open(path, OPTIONS)) {
            for (int i = 0; i < 10; i++) {
                store.put(KEY, value(round));
            }
            int first = store.read(KEY, (view, version) -> view.get(0));
            assertEquals(round, first);
            store.merge();
        }
    }

    private static byte[] value(int round) {
        byte[] value = new byte[1000];
        value[0] = (byte) round;
        return value;
    }
}
