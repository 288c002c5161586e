package io.stave.engine.io;

import static io.stave.engine.io.SyncInterval.MIN_BYTES;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class IncrementalSyncFileTest {

    @Test
    void syncsOncePerInterval(@TempDir Path path) throws IOException {
        int piece = MIN_BYTES / 2;
        List<FileOp> operations = new ArrayList<>();
        try (GateDirectory directory = new GateDirectory(RealDirectory.open(path));
                WritableFile file = new IncrementalSyncFile(directory.create("file"), new SyncInterval(() -> 0))) {
            directory.rule((operation, name, position, length) -> operations.add(operation));
            for (long i = 0; i < 5; i++) {
                file.write(ByteBuffer.allocate(piece), i * piece);
            }
            assertEquals("[WRITE, WRITE, FORCE, WRITE, WRITE, FORCE, WRITE]", operations.toString());
        }
    }

    /** The disk's first fsync takes {@code firstMillis} more. */
    @ParameterizedTest
    @CsvSource({
        "1, 1, 0, 4 4 4 4 4 4",
        "20, 1, 0, 4 8 16 32 16 16",
        "100, 1, 0, 4 8 16 32 32 32",
        "1, 8, 0, 4 8 4 4 4 4",
        "1, 1, 50, 4 8 4 4 4 4",
        "1, 2, 50, 4 8 4 4 4 4"
    })
    void intervalGrowsOnlyIfFsyncsAreSlowWhateverTheirSize(
            long latencyMillis, long millisPerMib, long firstMillis, String expectedMib, @TempDir Path path)
            throws IOException {
        AtomicLong nanos = new AtomicLong();
        SyncInterval interval = new SyncInterval(nanos::get);
        List<String> sizes = new ArrayList<>();
        try (GateDirectory directory = new GateDirectory(RealDirectory.open(path));
                WritableFile file = directory.create("file")) {
            directory.rule((operation, name, position, length) -> {
                int mib = interval.bytes() >> 20;
                long millis = latencyMillis + millisPerMib * mib + (sizes.isEmpty() ? firstMillis : 0);
                nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(millis));
                sizes.add(Integer.toString(mib));
            });
            for (int i = 0; i < 6; i++) {
                interval.sync(file);
            }
            assertEquals(expectedMib, String.join(" ", sizes));
        }
    }
}
