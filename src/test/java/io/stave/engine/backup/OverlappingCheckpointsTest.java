package io.stave.engine.backup;

import static io.stave.engine.backup.CheckpointStores.content;
import static io.stave.engine.backup.CheckpointStores.copyOf;
import static io.stave.engine.backup.CheckpointStores.write;
import static io.stave.engine.support.TestSettings.INLINE;
import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.CheckpointOptions;
import io.stave.CheckpointReport;
import io.stave.Stave;
import io.stave.engine.Engine;
import io.stave.engine.StoreInternals;
import io.stave.engine.format.image.KeydirImage;
import io.stave.engine.format.image.TableFile;
import io.stave.engine.io.SimulatedDirectory;
import io.stave.engine.support.Background;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import io.stave.engine.support.GateDirectory.Gate;
import io.stave.engine.support.QuietLog;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The keydir image advances even if some checkpoint is always unfinished, but never gets ahead of one. */
@ExtendWith(QuietLog.class)
class OverlappingCheckpointsTest {

    private static final List<String> TABLE = List.of(TableFile.name(0));

    private final SimulatedDirectory disk = new SimulatedDirectory();
    private final Stave store = Engine.open(disk, CheckpointStores.OPTIONS, INLINE.withImageKeys(1));

    /** A checkpoint that has fixed its point, and waits to write its files. */
    private final class Unfinished {
        final SimulatedDirectory files = new SimulatedDirectory();
        final GateDirectory target = new GateDirectory(files);
        final Gate gate = target.hold(FileOp.FORCE_NAMES, name -> true);
        final Map<String, String> content = content(store);
        final Background<CheckpointReport> running = Background.run(() -> StoreInternals.checkpoint(
                        store, target, CheckpointOptions.defaults().verify(false)))
                .awaitWaiting();

        /** Returns the tables of the checkpoint. */
        List<String> finish() throws Exception {
            target.open(gate);
            running.join();
            try (Stave opened = CheckpointStores.open(copyOf(files))) {
                assertEquals(content, content(opened));
            }
            return KeydirImage.files(files);
        }
    }

    @AfterEach
    void close() {
        store.close();
        assertEquals(List.of(), disk.leaks());
    }

    private List<String> imageFiles() throws IOException {
        return disk.list().stream().filter(name -> name.contains(".table")).toList();
    }

    @Test
    void tableWaitsOnlyForTheCheckpointsThatBeganBeforeIt() throws Exception {
        write(store, 0, 10);
        Unfinished first = new Unfinished();
        write(store, 10, 10);
        StoreInternals.saveTables(store, table -> table == 0);
        Unfinished second = new Unfinished();

        assertEquals(List.of(), first.finish());
        try {
            assertEquals(TABLE, imageFiles());
        } finally {
            assertEquals(TABLE, second.finish());
        }
    }

    @Test
    void evictionDeletesTheTablesThatWait() throws Exception {
        write(store, 0, 10);
        Unfinished checkpoint = new Unfinished();
        StoreInternals.saveTables(store, table -> table == 0);

        StoreInternals.imageSaver(store).evict();
        List<String> left = imageFiles();
        checkpoint.finish();

        assertEquals(List.of(), left);
        assertEquals(List.of(), imageFiles());
    }
}
