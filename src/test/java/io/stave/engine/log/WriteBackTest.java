package io.stave.engine.log;

import static io.stave.engine.io.SyncInterval.MIN_BYTES;
import static io.stave.engine.support.TestSettings.INLINE;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.stave.Batch;
import io.stave.Durability;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.Engine;
import io.stave.engine.io.ForceFailedException;
import io.stave.engine.io.PageCache;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.agrona.CloseHelper;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that unsynced appends reach the disk in pieces. */
class WriteBackTest {

    private static final Options UNSYNCED = Options.defaults().durability(Durability.OS);

    @TempDir
    Path path;

    /** Appends a little more than one interval to one segment. */
    private static void append(Stave store) {
        Batch batch = new Batch();
        for (int i = 0; i < MIN_BYTES >> 16; i++) {
            batch.put(new byte[] {(byte) i}, new byte[1 << 16]);
        }
        store.apply(batch);
    }

    private static List<Long> writtenBack(GateDirectory directory) {
        List<Long> ends = new ArrayList<>();
        directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.WRITE_BACK) {
                ends.add(position + length);
            }
        });
        return ends;
    }

    @Test
    void completedBlocksAreWrittenBack() throws IOException {
        GateDirectory directory = new GateDirectory(RealDirectory.open(path));
        List<Long> ends = writtenBack(directory);
        try (Stave store = Engine.open(directory, UNSYNCED, INLINE)) {
            append(store);
            assertEquals(List.of(2L * PageCache.BLOCK), ends);
        }
    }

    @Test
    void syncedWritesNeedNoWriteBack() throws IOException {
        GateDirectory directory = new GateDirectory(RealDirectory.open(path));
        List<Long> ends = writtenBack(directory);
        try (Stave store = Engine.open(directory, Options.defaults(), INLINE)) {
            append(store);
            assertEquals(List.of(), ends);
        }
    }

    @Test
    void failedWriteBackFailsEveryLaterSync() throws IOException {
        GateDirectory directory = new GateDirectory(RealDirectory.open(path));
        CompletableFuture<Boolean> reached = new CompletableFuture<>();
        directory.rule((operation, name, position, length) -> {
            if (operation == FileOp.WRITE_BACK && reached.complete(true)) {
                throw new ForceFailedException(name, new IOException("Input/output error"));
            }
        });
        Stave store = Engine.open(directory, UNSYNCED, THREADED);
        try {
            append(store);
            assertTrue(reached.join());
            assertThrows(StoreFailedException.class, store::sync);
        } finally {
            CloseHelper.quietClose(store);
        }
    }
}
