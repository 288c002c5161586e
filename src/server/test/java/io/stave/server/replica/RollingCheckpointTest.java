package io.stave.server.replica;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.CorruptionException;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests when the server replaces its checkpoint, and when it keeps it. */
class RollingCheckpointTest {

    private static final byte[] KEY = {1};

    @TempDir
    private Path directory;

    private Path checkpoint;

    @BeforeEach
    void takeFirstCheckpoint() {
        checkpoint = directory.resolve("checkpoint");
        putAndTake("store", "first");
    }

    private void putAndTake(String name, String value) {
        try (Stave store = Stave.open(directory.resolve(name))) {
            store.put(KEY, value.getBytes(ISO_8859_1));
            RollingCheckpoint.take(store, checkpoint);
        }
    }

    private void assertCheckpointHas(String value) {
        try (ReadOnlyStave copy = Stave.openReadOnly(checkpoint)) {
            assertArrayEquals(value.getBytes(ISO_8859_1), copy.get(KEY));
        }
    }

    @Test
    void checkpointOfAReplacedStoreIsRecreated() {
        putAndTake("replacement", "second");
        assertCheckpointHas("second");
    }

    @Test
    void checkpointWithoutManifestIsRecreated() throws IOException {
        Files.delete(checkpoint.resolve("MANIFEST"));
        putAndTake("store", "second");
        assertCheckpointHas("second");
    }

    @Test
    void interruptedUpdateWithoutManifestIsRecreated() throws IOException {
        Files.move(checkpoint.resolve("MANIFEST"), checkpoint.resolve("CHECKPOINT.tmp"));
        putAndTake("store", "second");
        assertCheckpointHas("second");
    }

    @Test
    void checkpointThatHasBecomeAStoreIsKept() {
        Stave.open(checkpoint).close();
        assertThrows(IllegalArgumentException.class, () -> putAndTake("store", "second"));
        assertCheckpointHas("first");
    }

    @Test
    void checkpointOfADamagedStoreIsKept() throws IOException {
        Path path = directory.resolve("store");
        try (Stave store = Stave.open(path)) {
            store.put("live".getBytes(ISO_8859_1), "damage me".getBytes(ISO_8859_1));
        }
        try (Stream<Path> files = Files.list(path)) {
            for (Path segment :
                    files.filter(file -> file.toString().endsWith(".seg")).toList()) {
                String content = Files.readString(segment, ISO_8859_1);
                Files.writeString(segment, content.replace("damage me", "DAMAGE ME"), ISO_8859_1);
            }
        }
        assertThrows(CorruptionException.class, () -> putAndTake("store", "second"));
        assertCheckpointHas("first");
    }
}
