package io.stave.engine.backup;

import static io.stave.engine.backup.CheckpointStores.content;
import static io.stave.engine.backup.CheckpointStores.copyOf;
import static io.stave.engine.backup.CheckpointStores.key;
import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.CheckpointFile;
import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.Durability;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.ReadOnlyStave;
import io.stave.SegmentStats;
import io.stave.Snapshot;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.common.EngineSettings;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** A segment that a checkpoint ends loses the zeros that were written ahead, before it is linked. */
@ExtendWith(QuietLog.class)
class CheckpointZerosTest {

    private static final CheckpointOptions FAST = CheckpointOptions.defaults().verify(false);

    private static final Options OPTIONS =
            Options.defaults().durability(Durability.OS).mergePolicy(MergePolicy.manual());

    private final SimulatedDirectory disk = new SimulatedDirectory();

    private static long zeros(CheckpointReport report) {
        return report.files().stream()
                        .filter(file -> file.name().endsWith(".seg"))
                        .mapToLong(CheckpointFile::length)
                        .sum()
                - report.bytes();
    }

    @Test
    void frequentCheckpointsHaveNoZerosAndReadersContinue(@TempDir Path root) {
        try (Stave store = Stave.open(root.resolve("store"), OPTIONS);
                ReadOnlyStave reader = Stave.openReadOnly(root.resolve("store"))) {
            for (int round = 0; round < 3; round++) {
                for (int i = 0; i < 100; i++) {
                    store.put(key(i), new byte[1000 + round]);
                }
                store.sync();
                reader.refresh();
                try (Snapshot snapshot = store.snapshot()) {
                    assertEquals(0, zeros(store.checkpoint(root.resolve("checkpoint" + round), FAST)));
                    assertArrayEquals(new byte[1000 + round], snapshot.get(key(99)));
                }
                reader.refresh();
                assertArrayEquals(new byte[1000 + round], reader.get(key(99)));
            }
        }
    }

    /** The simulated directory refuses to truncate a mapped range (I9). */
    @Test
    void zerosStayUntilARunningReadHasLeft() throws Exception {
        GateDirectory directory = new GateDirectory(disk);
        try (Stave store = Engine.open(directory, OPTIONS, EngineSettings.DEFAULT)) {
            store.put(key(1), new byte[1000]);
            Gate reading = directory.hold(FileOp.TOUCH, GateDirectory::segment);
            Background<byte[]> read = Background.run(() -> store.get(key(1)));
            reading.awaitArrivals(1);
            CompletableFuture<CheckpointReport> pending =
                    StoreInternals.checkpointAsync(store, new GateDirectory(new SimulatedDirectory()), FAST);
            Background.await(() -> store.stats().segments().get(0).state() == SegmentStats.State.SEALED);
            assertFalse(pending.isDone());
            directory.open(reading);

            assertEquals(1000, read.join().length);
            assertEquals(0, zeros(pending.join()));
        }
        assertEquals(List.of(), disk.leaks());
    }

    @Test
    void checkpointSucceedsWithItsZerosIfTheSegmentCannotBeMappedAgain() {
        GateDirectory directory = new GateDirectory(disk);
        SimulatedDirectory target = new SimulatedDirectory();
        try (Stave store = Engine.open(directory, OPTIONS, INLINE)) {
            store.put(key(1), new byte[1000]);
            var failure = directory.fail(FileOp.MAP, GateDirectory::segment, new IOException("Map failed"));
            StoreInternals.checkpoint(store, target, FAST);
            directory.remove(failure);

            assertTrue(store.health().ready());
            try (Stave opened = Engine.open(copyOf(target), OPTIONS, INLINE)) {
                assertEquals(content(store), content(opened));
            }
        }
    }
}
