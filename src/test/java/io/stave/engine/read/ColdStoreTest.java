package io.stave.engine.read;

import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CorruptionException;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Range;
import io.stave.ReadOnlyStave;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.WriteOptions;
import io.stave.engine.Engine;
import io.stave.engine.ReadOnlyEngine;
import io.stave.engine.io.ReadOnlyDirectory;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Point reads of a store on real files whose records are all reported as cold. */
@EnabledOnOs(OS.LINUX)
class ColdStoreTest {

    private static final byte[] KEY = {1};
    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());

    @TempDir
    Path root;

    private Path path;
    private GateDirectory directory;
    private Stave store;
    private byte[] value;
    private long version;
    private Path segment;

    private void open(int valueLength) throws IOException {
        path = root.toRealPath().resolve("store");
        value = new byte[valueLength];
        new Random(1).nextBytes(value);
        try (Stave writer = Stave.open(path, OPTIONS)) {
            Instant later = Instant.now().plusSeconds(100_000);
            version = writer.put(KEY, value, WriteOptions.defaults().expiry(later));
        }
        segment = path.toFile()
                .listFiles((parent, name) -> GateDirectory.segment(name))[0]
                .toPath();
        directory = new GateDirectory(RealDirectory.open(path));
        directory.resident(false);
        store = Engine.open(directory, OPTIONS, THREADED);
    }

    private ReadOnlyStave openReader() throws IOException {
        directory = new GateDirectory(ReadOnlyDirectory.open(path));
        directory.resident(false);
        return ReadOnlyEngine.open(directory, OPTIONS, THREADED);
    }

    @AfterEach
    void closeLeavesNoFileOpen() throws IOException {
        store.close();
        assertEquals(0, descriptors(root.toRealPath()));
    }

    private static int descriptors(Path prefix) {
        int count = 0;
        for (File descriptor : new File("/proc/self/fd").listFiles()) {
            try {
                count += Files.readSymbolicLink(descriptor.toPath()).toString().startsWith(prefix.toString()) ? 1 : 0;
            } catch (IOException e) {
                // It was closed after the listing.
            }
        }
        return count;
    }

    private void assertOneFileRead(Runnable read) {
        Thread caller = Thread.currentThread();
        List<FileOp> operations = new ArrayList<>();
        GateDirectory.Rule rule = directory.rule((operation, name, position, length) -> {
            if (caller.equals(Thread.currentThread()) && segment.endsWith(name)) {
                operations.add(operation);
            }
        });
        read.run();
        directory.remove(rule);
        assertEquals(List.of(FileOp.READ), operations);
    }

    private void assertFirstValue(Range range) {
        try (var entries = range.entries()) {
            assertArrayEquals(value, entries.next().value());
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1000, 10_000})
    void everyKindOfReadIsOneFileReadAndLeavesTheMappingAlone(int length) throws IOException {
        open(length);
        assertOneFileRead(() -> assertArrayEquals(value, store.get(KEY)));
        assertOneFileRead(() -> assertEquals(version, store.getEntry(KEY).version()));
        assertOneFileRead(() -> assertEquals(
                true, store.read(KEY, (view, unused) -> view.isReadOnly() && view.equals(ByteBuffer.wrap(value)))));
        assertOneFileRead(() -> assertTrue(store.contains(KEY)));
        assertOneFileRead(() -> store.openReader(KEY).close());
        assertOneFileRead(() -> assertEquals(Stave.NO_VERSION, store.delete(KEY, version + 1)));
        assertOneFileRead(() -> assertFirstValue(store.prefix(KEY)));
        try (Snapshot snapshot = store.snapshot()) {
            assertOneFileRead(() -> assertArrayEquals(value, snapshot.get(KEY)));
            assertOneFileRead(() -> assertFirstValue(snapshot.prefix(KEY)));
        }
        try (ReadOnlyStave reader = openReader()) {
            assertOneFileRead(() -> assertArrayEquals(value, reader.get(KEY)));
            assertOneFileRead(() -> assertFirstValue(reader.prefix(KEY)));
        }
    }

    @Test
    void longRecordIsLoadedInChunks() throws IOException {
        open(2 * ColdReads.MAX_COPY);
        int before = directory.count(FileOp.READ, GateDirectory::segment);
        assertArrayEquals(value, store.get(KEY));
        assertEquals(before + 3, directory.count(FileOp.READ, GateDirectory::segment));
    }

    @ParameterizedTest
    @ValueSource(ints = {1000, 10_000})
    void fetchedRecordIsVerified(int length) throws IOException {
        open(length);
        try (RandomAccessFile file = new RandomAccessFile(segment.toFile(), "rw")) {
            file.seek(length);
            file.writeLong(0);
        }
        assertThrows(CorruptionException.class, () -> store.get(KEY));
        assertThrows(CorruptionException.class, () -> store.putIfAbsent(KEY, value));
        assertThrows(CorruptionException.class, () -> store.read(KEY, (view, unused) -> view));
    }

    @Test
    void fileStaysOpenUntilItsSegmentIsMergedAway() throws IOException {
        open(1000);
        assertArrayEquals(value, store.get(KEY));
        assertEquals(1, descriptors(segment));
        mergeAway();
        Background.await(() -> descriptors(segment) == 0);
    }

    private void mergeAway() {
        store.put(KEY, new byte[1]);
        store.merge();
        Background.await(() -> !Files.exists(segment));
    }

    @Test
    void readerFallsBackToTheMappingIfTheFileWasDeletedOrReplaced() throws IOException {
        open(1000);
        try (ReadOnlyStave reader = openReader()) {
            mergeAway();
            assertArrayEquals(value, reader.get(KEY));
            Files.write(segment, new byte[10_000]);
            assertArrayEquals(value, reader.get(KEY));
        }
    }

    @Test
    void fileIsFoundAfterTheDirectoryHasMoved() throws IOException {
        open(1000);
        Files.move(path, root.resolve("moved"));
        assertOneFileRead(() -> assertArrayEquals(value, store.get(KEY)));
    }
}
