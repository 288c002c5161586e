package io.stave.engine.backup;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.Codec;
import io.stave.Durability;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.Stave;
import io.stave.engine.support.Background;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Takes a thousand checkpoints next to a writer and background merges, as a stream processor does. */
class FrequentCheckpointsTest {

    private static final int CHECKPOINTS = 1000;
    private static final int KEYS = 2000;
    private static final int WRITES_PER_ROUND = 50;
    private static final int VALUE_BYTES = 500;

    @TempDir
    Path root;

    @Tag("long")
    @Test
    void resourcesStayBoundedAndEachHasExactlyTheEarlierWrites() throws Exception {
        assumeTrue(Files.exists(Path.of("/proc/self/maps")), "needs Linux");
        Path path = root.resolve("store");
        try (Stave store = Stave.open(path, Options.defaults().durability(Durability.OS))) {
            write(store, 0);
            for (int round = 1; round <= CHECKPOINTS; round++) {
                int next = round;
                CompletableFuture<CheckpointReport> pending = store.checkpointAsync(
                        root.resolve("checkpoint"), CheckpointOptions.defaults().verify(false));
                Background<Boolean> writer = Background.start(() -> write(store, next));
                CheckpointReport report = pending.join();
                if (round % 20 == 0) {
                    check(report.directory(), round * WRITES_PER_ROUND);
                    assertTrue(report.segments() < 200, report.segments() + " segments");
                    assertTrue(report.files().stream()
                                    .mapToLong(CheckpointFile::length)
                                    .sum()
                            < 32 << 20);
                    assertTrue(mappings(path) < 300 && descriptors() < 300, mappings(path) + ", " + descriptors());
                }
                writer.join();
                for (Path file : list(report.directory())) {
                    Files.delete(file);
                }
            }
        }
    }

    private static void write(Stave store, int round) {
        for (int i = round * WRITES_PER_ROUND; i < (round + 1) * WRITES_PER_ROUND; i++) {
            store.put(Codec.INTEGER.encode(i % KEYS), value(i));
        }
    }

    private static byte[] value(int write) {
        return ByteBuffer.allocate(VALUE_BYTES).putInt(write).array();
    }

    private static void check(Path checkpoint, int writes) {
        try (ReadOnlyStave reader = Stave.openReadOnly(checkpoint)) {
            assertEquals(Math.min(writes, KEYS), reader.range(null, null).count());
            for (int i = Math.max(0, writes - KEYS); i < writes; i++) {
                assertArrayEquals(value(i), reader.get(Codec.INTEGER.encode(i % KEYS)));
            }
        }
    }

    private static long mappings(Path store) throws IOException {
        return Files.readAllLines(Path.of("/proc/self/maps")).stream()
                .filter(line -> line.contains(store.toString()))
                .count();
    }

    private static int descriptors() throws IOException {
        return list(Path.of("/proc/self/fd")).size();
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.toList();
        }
    }
}
