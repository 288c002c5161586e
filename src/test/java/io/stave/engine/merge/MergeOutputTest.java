package io.stave.engine.merge;

import static io.stave.engine.io.SyncInterval.MIN_BYTES;
import static io.stave.engine.support.TestSettings.THREADED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.stave.Batch;
import io.stave.MergePolicy;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreFailedException;
import io.stave.engine.Engine;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.agrona.CloseHelper;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MergeOutputTest {

    private static final int VALUE_LENGTH = 256 << 10;
    private static final int KEYS = MIN_BYTES / VALUE_LENGTH + 10;
    private static final Options OPTIONS = Options.defaults().mergePolicy(MergePolicy.manual());

    @Test
    void longOutputIsSyncedBeforeItsEndAndAFailureThereStopsTheStore(@TempDir Path path) throws IOException {
        try (Stave store = Stave.open(path, OPTIONS)) {
            Batch batch = new Batch(); // never spans segments
            for (int i = 0; i <= KEYS; i++) {
                batch.put(new byte[] {(byte) (i % KEYS)}, new byte[VALUE_LENGTH]);
            }
            store.apply(batch);
        }
        GateDirectory directory = new GateDirectory(RealDirectory.open(path));
        AtomicLong written = new AtomicLong();
        AtomicBoolean failed = new AtomicBoolean();
        Stave store = Engine.open(directory, OPTIONS, THREADED);
        directory.rule((operation, name, position, length) -> {
            if (GateDirectory.segment(name) && operation == FileOp.WRITE) {
                written.addAndGet(length);
            } else if (GateDirectory.segment(name) && operation == FileOp.FORCE && !failed.getAndSet(true)) {
                throw new IOException("Input/output error");
            }
        });
        try {
            assertThrows(StoreFailedException.class, store::merge);
            assertEquals(MIN_BYTES, written.doubleValue(), 2.0 * VALUE_LENGTH);
        } finally {
            CloseHelper.quietClose(store);
        }
        try (Stave reopened = Stave.open(path, OPTIONS)) {
            assertEquals(KEYS, reopened.stats().keys());
        }
    }
}
