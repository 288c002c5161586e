package io.stave.engine.merge;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.stave.Durability;
import io.stave.MergeReport;
import io.stave.Options;
import io.stave.Stave;
import io.stave.StoreListener;
import io.stave.engine.Engine;
import io.stave.engine.io.RealDirectory;
import io.stave.engine.support.GateDirectory;
import io.stave.engine.support.GateDirectory.FileOp;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class InputDeleterTest {

    @Test
    @Timeout(60)
    void slowDeletionDelaysNoMergeAndTheCloseFinishesIt(@TempDir Path path) throws IOException {
        AtomicInteger merges = new AtomicInteger();
        AtomicInteger inputs = new AtomicInteger();
        Options options = Options.defaults()
                .segmentLength(64 << 10)
                .durability(Durability.OS)
                .listener(new StoreListener() {
                    @Override
                    public void merged(MergeReport report) {
                        inputs.addAndGet(report.inputs().size());
                        merges.incrementAndGet();
                    }
                });
        GateDirectory directory = new GateDirectory(RealDirectory.open(path));
        directory.skipSyncs();
        CompletableFuture<Boolean> released = new CompletableFuture<>();
        AtomicInteger deleted = new AtomicInteger();
        directory.rule((operation, name, position, length) -> {
            String thread = Thread.currentThread().getName();
            if (operation == FileOp.DELETE && GateDirectory.segment(name) && !thread.matches("stave-(seal|merge).*")) {
                released.join();
                deleted.incrementAndGet();
            }
        });
        try (Stave store = Engine.open(directory, options, false)) {
            try {
                while (merges.get() < 4 && !Thread.currentThread().isInterrupted()) {
                    store.put(new byte[] {1}, new byte[1000]);
                }
            } finally {
                released.complete(true);
            }
        }
        assertEquals(inputs.get(), deleted.get());
    }
}
